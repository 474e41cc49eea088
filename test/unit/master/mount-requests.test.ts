// The master's rules for volumes with a class.
import { describe, expect, it, vi } from 'vitest';
import { listOperations } from '../../../src/daemon/master/core/read/v1.js';
import { createSchedulerApi } from '../../../src/daemon/master/http/v1/scheduler-api.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import * as mesos from '../../../src/wire/gen/mesos.js';
import { buildMountOperation, type MountRequest, mountRequestsOf } from '../../../src/wire/network-volumes.js';
import { validateMountRequests } from '../../../src/wire/validation/mount-requests.js';
import { csiContainer } from '../../harness/csi-messages.js';
import { reserve } from '../offers/operation-messages.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, Harness, resource } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const reserved: mesos.Resource = { ...resource('disk', 1), reservations: [{ type: 'DYNAMIC', role: 'eng' }] };
const volumeOf = (id: string): mesos.Resource => ({
  ...reserved,
  disk: { persistence: { id }, volume: { container_path: 'data', mode: 'RW' } },
});
const request: MountRequest = {
  id: 'a',
  plugin: 'disks',
  providerId: 'v',
  fsType: 'xfs',
  size: 64,
  epoch: 1,
  publishContext: { password: 'hunter2' },
};
const operation = buildMountOperation([volumeOf('a')], [request]);
const mount = { role: 'eng', id: 'a', plugin: 'disks', provider_id: 'v', epoch: 1 };

function setUp({ id = 'services-0123456789ab', features = ['network-volumes', 'csi/disks'] } = {}) {
  const harness = new Harness({ allocator: realAllocator() });
  const agent = harness.agent({ resources: [...cpusMem(4, 4096), resource('disk', 100)] });
  agent.features = features;
  agent.register();
  const capabilities = [{ type: 'MULTI_ROLE' as const }, { type: 'RESERVATION_REFINEMENT' as const }];
  const scheduler = harness.scheduler({ id: { value: id }, roles: ['eng'], capabilities });
  scheduler.subscribe();
  harness.settle();
  const offer = scheduler.takeOffer();
  const accept = (one: mesos.Offer_Operation) => {
    scheduler.accept([offer], [reserve(reserved), { ...one, id: { value: 'op' } }]);
    return {
      sent: agent.received('apply_operation').slice(1),
      error: scheduler.events.flatMap(({ update_operation_status: update }) => update?.status.message ?? []).at(-1),
    };
  };
  return { accept, agent, harness, offer, scheduler };
}

describe('a CREATE with mount requests', () => {
  it('reaches the agent unchanged, and GET_OPERATIONS omits the requests', () => {
    const { accept, harness } = setUp();
    const decoded = decodeProtobuf(mesos.Offer_Operation, encodeProtobuf(mesos.Offer_Operation, operation));
    const { sent } = accept(decoded as mesos.Offer_Operation);
    expect(sent.map(({ info }) => mountRequestsOf(info))).toEqual([[request]]);
    const listed = listOperations(harness.core.view);
    expect(listed).toHaveLength(2);
    expect(JSON.stringify(listed)).not.toContain('hunter2');
  });

  it.each([
    ['only the built-in scheduler', { id: 'other' }, operation],
    ['cannot mount volumes with a class', { features: [] }, operation],
    ['only a CREATE', {}, { ...operation, ...reserve(reserved) }],
    ['exactly one mount request', {}, buildMountOperation([volumeOf('a')], [])],
  ])('is refused with "%s"', (message, options, given) => {
    expect(setUp(options).accept(given)).toEqual({ sent: [], error: expect.stringContaining(message) });
  });

  it.each([
    ['services/scheduler/1', true],
    ['other/scheduler/1', false],
    [undefined, false],
  ])('passes the scheduler API with the lease %s: %s', (lease, passes) => {
    const accept = { operations: [operation] };
    for (const fields of [{ accept }, { accept: {}, more_accepts: [accept] }]) {
      const post = vi.fn();
      const context = { post, leader: () => ({}), pending: { add: () => 1 }, store: { isCurrentLease: () => true } };
      const exchange = { header: (name: string) => (name === 'mesoctl-lease' ? lease : undefined) };
      const call = { type: 'ACCEPT', ...fields };
      const result = createSchedulerApi(context as never).answer({ call, exchange } as never);
      expect(result).toEqual(passes ? undefined : expect.objectContaining({ code: 'forbidden' }));
      expect(post).toHaveBeenCalledTimes(passes ? 1 : 0);
    }
  });

  it('is confirmed to a subscriber together with the report that preceded the confirmation', () => {
    const { accept, agent, harness } = setUp();
    const { events } = harness.watch({ kinds: ['AGENTS'], volume_identities: true });
    accept(operation);
    agent.frame({ volume_identities: { sequence: 1, mounts: [mount] } });
    agent.carryOut();
    const agents = events.flatMap(({ agents_updated }) => agents_updated?.agents ?? []);
    const confirmed = agents.filter(({ has_pending_operations }) => has_pending_operations !== true);
    expect(confirmed.map(({ volume_identities }) => volume_identities?.mounts)).toEqual([[mount]]);
  });
});

describe('mount requests', () => {
  const second = { ...request, id: 'b', providerId: 'w' };
  const validate = (text: string) => validateMountRequests(text, [volumeOf('a'), volumeOf('b')]);

  it('may have unknown keys', () => {
    expect(validate(JSON.stringify([request, { ...second, later: 1 }]))).toBeUndefined();
  });

  it.each([
    [{ id: 'a' }, 'exactly one'],
    [{ id: 'c' }, 'exactly one'],
    [{ providerId: 'v' }, 'the same volume'],
    [{ providerId: '' }, "'providerId'"],
    [{ providerId: 'a\nb' }, "'providerId'"],
    [{ plugin: '../x' }, "'plugin'"],
    [{ fsType: 'xfs -o' }, "'fsType'"],
    [{ size: 0 }, "'size'"],
    [{ epoch: undefined }, "'epoch'"],
    [{ lastEpoch: null }, "'lastEpoch'"],
    [{ isAdopted: 'yes' }, "'isAdopted'"],
    [{ volumeContext: { a: 1 } }, "'volumeContext'"],
  ])('must not have %j', (fields, message) => {
    expect(validate(JSON.stringify([request, { ...second, ...fields }]))).toContain(message);
  });

  it.each(['', '{}', '[null]', `[${' '.repeat(1 << 20)}]`])('must be a short list of objects (%#)', (text) => {
    expect(validate(text)).toMatch(/not a JSON list|invalid 'id'|exceed/);
  });
});

it.each([
  [{}, 0],
  [{ provider_id: 'w' }, 1],
  [{ plugin: 'other' }, 1],
])("checks a task's CSI volume against another agent's mount with %j", (fields, launches) => {
  const { agent, harness, offer, scheduler } = setUp({ id: 'other' });
  const holder = harness.agent().register();
  holder.frame({ volume_identities: { sequence: 1, mounts: [{ ...mount, ...fields }] } });
  scheduler.launch(offer, taskInfo(offer, 't', { container: csiContainer() }));
  expect(agent.received('run_tasks')).toHaveLength(launches);
  if (launches === 0) expect(scheduler.lastUpdate.message).toContain('belongs to a storage class');
});
