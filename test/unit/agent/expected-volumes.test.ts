import { expect, it } from 'vitest';
import { expectedVolumes } from '../../../src/daemon/agent/shell/expected-volumes.js';
import type * as checkpoint from '../../../src/wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const volume = (id: string): mesos.Resource => ({
  name: 'disk',
  type: 'SCALAR',
  scalar: { value: 64 },
  reservations: [{ type: 'DYNAMIC', role: 'eng' }],
  disk: { persistence: { id }, volume: { container_path: 'data', mode: 'RW' } },
});

const destroy = (id: string, state: mesos.OperationState): checkpoint.Operation => ({
  uuid: new Uint8Array(16),
  info: { type: 'DESTROY', destroy: { volumes: [{ ...volume(id), allocation_info: { role: 'eng' } }] } },
  status: { state },
});

it('expected volumes exclude one with a pending DESTROY and include a recreated one', () => {
  const operations = [destroy('going', 'OPERATION_PENDING'), destroy('again', 'OPERATION_FINISHED')];
  const resources = ['here', 'going', 'again'].map(volume);
  expect(expectedVolumes({ operations, resources }).map(({ id }) => id)).toEqual(['here', 'again']);
});
