import { expect, test } from 'vitest';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { AgentWatcher, type AgentWatcherOptions } from '../../../src/services/shell/agent-watcher.js';
import type * as maintenance from '../../../src/wire/gen/maintenance.js';
import type * as extension from '../../../src/wire/gen/mesoctl-api.js';
import { silentLogger, until } from '../http/fixture.js';

const agent = (id: string, over: Partial<extension.Agent> = {}): extension.Agent => ({
  agent_id: { value: id },
  state: 'ACTIVE',
  hostname: `Host-${id}`,
  ip: '10.0.0.1',
  ...over,
});
const event = (type: extension.Event_Type, more: Partial<extension.Event> = {}): extension.Event => ({
  type,
  time: 0,
  ...more,
});

const HOUR_MS = 3_600_000;
const window = (hostname: string, startMs: number, lastsMs: number): maintenance.Window => ({
  machine_ids: [{ hostname }],
  unavailability: {
    start: { nanoseconds: Math.round(startMs) * 1e6 },
    duration: { nanoseconds: lastsMs * 1e6 },
  },
});

test('AgentWatcher posts the agent snapshot, agent changes and maintenance windows to the core', async () => {
  const told: Extract<ServicesEvent, { readonly kind: 'agents' }>[] = [];
  const ending = new AbortController();
  const at = Date.now() + HOUR_MS;
  const windows = [window('host-a', at, HOUR_MS), window('host-b', Date.now() - 2 * HOUR_MS, HOUR_MS)];
  const operator: AgentWatcherOptions['operator'] = {
    async *watchInBatches() {
      yield [
        event('SUBSCRIBED'),
        event('SNAPSHOT', { snapshot: { agents: [agent('a', { containerizers: ['mesos', 'docker'] })] } }),
      ];
      yield [event('SNAPSHOT', { snapshot: { agents: [agent('b', { state: 'DRAINING' })] } }), event('SNAPSHOT_END')];
      const domain = { fault_domain: { region: { name: 'eu' }, zone: { name: 'eu-1' } } };
      yield [event('AGENTS_UPDATED', { agents_updated: { reason: 'REGISTERED', agents: [agent('c', { domain })] } })];
      yield [event('AGENT_REMOVED', { agent_removed: { agent_id: { value: 'b' }, reason: 'GONE' } })];
      await new Promise((resolve) => ending.signal.addEventListener('abort', resolve));
    },
    call: async () => ({ type: 'GET_MAINTENANCE_SCHEDULE', get_maintenance_schedule: { schedule: { windows } } }),
  };
  const running = new AgentWatcher({
    operator,
    logger: silentLogger,
    signal: ending.signal,
    post: (one) => one.kind === 'agents' && told.push(one),
  }).run();
  const facts = () => new Map(told.flatMap(({ changed }) => changed.map((one) => [one.id, one])));
  await until(
    'the expected events',
    () => facts().get('a')?.unavailableAt !== undefined && told.some(({ gone }) => gone.length > 0),
  );
  ending.abort();
  await running;
  expect(told[0]).toMatchObject({
    isWhole: true,
    changed: [
      { id: 'a', features: { docker: true } },
      { id: 'b', features: { docker: false }, isDraining: true },
    ],
  });
  expect(facts().get('a')?.unavailableAt).toBeCloseTo(at, -1);
  expect(facts().get('b')?.unavailableAt).toBeUndefined();
  expect(facts().get('c')).toMatchObject({ host: 'Host-c', region: 'eu', zone: 'eu-1', isDraining: false });
  expect(told.flatMap(({ gone }) => gone)).toEqual(['b']);
});

test('AgentWatcher posts the quotas to the core', async () => {
  const posted: ServicesEvent[] = [];
  const stop = new AbortController();
  const configs = [{ role: 'lab', limits: { gpus: { value: 4 } } }];
  const operator: AgentWatcherOptions['operator'] = {
    async *watchInBatches() {
      await until('the quotas', () => posted.length > 0);
      yield [];
    },
    call: async ({ type }) =>
      type === 'GET_QUOTA' ? { type, get_quota: { status: { configs } } } : { type: 'GET_MAINTENANCE_SCHEDULE' },
  };
  await new AgentWatcher({ operator, logger: silentLogger, signal: stop.signal, post: (it) => posted.push(it) }).run();
  stop.abort();
  expect(posted).toEqual([{ kind: 'quotas', quotas: configs }]);
});

test('AgentWatcher keeps the changes that arrive during a snapshot', async () => {
  const posted: ServicesEvent[] = [];
  const stop = new AbortController();
  const operator: AgentWatcherOptions['operator'] = {
    async *watchInBatches() {
      const agents = [agent('a', { supports_secrets: true }), agent('new')];
      yield [
        event('SUBSCRIBED'),
        event('SNAPSHOT', { snapshot: { agents: [agent('a', { state: 'RECOVERED' }), agent('gone')] } }),
        event('AGENTS_UPDATED', { agents_updated: { reason: 'REGISTERED', agents } }),
        event('AGENT_REMOVED', { agent_removed: { agent_id: { value: 'gone' }, reason: 'GONE' } }),
        event('SNAPSHOT_END'),
      ];
    },
    call: async () => ({ type: 'GET_MAINTENANCE_SCHEDULE' }),
  };
  await new AgentWatcher({ operator, logger: silentLogger, signal: stop.signal, post: (it) => posted.push(it) }).run();
  stop.abort();
  expect(posted.at(-1)).toMatchObject({
    isWhole: true,
    changed: [{ id: 'a', isAway: undefined, features: { secrets: true } }, { id: 'new' }],
  });
});

test.for([
  ['the name of a machine', { machine_name: 'n1' }, { machineName: 'n1' }],
  ['no machine name that another agent advertises', { machine_name: 'n2' }, { machineName: undefined }],
  [
    'since when an agent has missed its pings, in ms',
    { silent_since: 100 },
    { silentSince: 100_000, isAway: undefined },
  ],
] as const)('AgentWatcher posts %s', async ([, fields, expected]) => {
  const posted: ServicesEvent[] = [];
  const stop = new AbortController();
  const agents = [agent('a', { hostname: '10.0.0.1', ...fields }), agent('b', { hostname: 'n2' })];
  const operator: AgentWatcherOptions['operator'] = {
    async *watchInBatches() {
      yield [event('SUBSCRIBED'), event('SNAPSHOT', { snapshot: { agents } }), event('SNAPSHOT_END')];
    },
    call: async () => ({ type: 'GET_MAINTENANCE_SCHEDULE' }),
  };
  await new AgentWatcher({ operator, logger: silentLogger, signal: stop.signal, post: (it) => posted.push(it) }).run();
  stop.abort();
  expect(posted.at(-1)).toMatchObject({ changed: [{ id: 'a', ...expected }, { id: 'b' }] });
});
