/** Which changes of a persistent volume are refused, depending on the reservation that exists for it. */
import { expect, it } from 'vitest';
import type { AppChange } from '../../../src/services/core/protocol/protocol.js';
import type { ServicesState } from '../../../src/services/core/state/services-state.js';
import { validateResidentAppChange } from '../../../src/services/core/validation/resident-changes.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { appSpec } from '../../sim/services/specs.js';

function withVolume(persistent: object): AppSpec {
  const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { type: 'root', size: 100, ...persistent } }];
  return appSpec('/db', { container: { type: 'MESOS', volumes } } as Partial<AppSpec>);
}

interface Case {
  readonly before?: object;
  readonly after: object;
  readonly reservation?: object;
  /** Whether the master has not reported the reservation's volumes yet. */
  readonly isUnreported?: boolean;
  readonly change?: Partial<AppChange>;
}

function findRefusal({ after, before = {}, change, isUnreported, reservation }: Case): string | undefined {
  const contents = { volumes: new Map([['data', { scalar: { value: 100 } }]]) };
  const state = {
    projects: new Map(),
    apps: new Map([['/db', { spec: withVolume(before), isDeleting: false }]]),
    reservations: { of: () => [{ state: 'created', ...reservation }] },
    inventory: { of: () => (isUnreported ? undefined : { contents }) },
  } as unknown as ServicesState;
  const result = validateResidentAppChange(state, { id: '/db', spec: withVolume(after), basedOn: null, ...change });
  return result?.type === 'refused' ? result.message : undefined;
}

const MOUNT = { type: 'mount', profileName: 'fast' };

it.each<[Case, string]>([
  [{ after: { size: 99 } }, 'cannot shrink'],
  [{ after: { size: 99 }, isUnreported: true }, 'cannot shrink'],
  [{ after: { type: 'path' } }, 'cannot change the disk type'],
  [{ before: MOUNT, after: { ...MOUNT, profileName: 'slow' } }, 'cannot change the disk type'],
  [{ after: {}, reservation: { releasedVolumes: ['data'] } }, 'is still being deleted'],
])('refuses %j', (given, message) => {
  expect(findRefusal(given)).toContain(message);
});

it.each<Case>([
  { after: { size: 99 }, change: { restores: 'v1' } },
  { after: { type: 'path' }, reservation: { state: 'lost' } },
  { before: MOUNT, after: { ...MOUNT, size: 99 } },
  { after: {}, reservation: { state: 'lost', releasedVolumes: ['data'] } },
])('accepts %j', (given) => {
  expect(findRefusal(given)).toBeUndefined();
});
