/** How `agent drain` waits for apps, with a scripted scheduler. Each progress report takes ten seconds of a fake clock. */
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { type ChangeAgentOptions, changeAgentState } from '../../../src/cli/cluster/agent/change-agent.js';
import type { EvacuatedRun, EvacuatedTask } from '../../../src/services/api/reports.js';
import type { EvacuationOptions } from '../../../src/views/operations/agents/evacuation.js';
import { schemaErrors } from '../../harness/schemas.js';
import { agentOf, FakeCluster } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

const MOVABLE: EvacuatedTask = { id: '/web', state: 'movable' };
const MOVING: EvacuatedTask = { id: '/web', state: 'moving', cause: '2 of 2 offers had too few cpus' };
const DATABASE: EvacuatedTask = { id: '/db', state: 'staying', reason: 'persistent-volumes' };
const stopping = (killInMs: number): EvacuatedTask => ({ id: '/web', state: 'stopping', killInMs });

type Report = readonly EvacuatedTask[] | MesoError | 'reactivate' | 'interrupt';

/** The last report repeats. `log` has the calls to the master and the scheduler, with a dot for each report. */
function setUp(...reports: Report[]) {
  const agent = { ...agentOf(1, { usage: { agent_id: agentOf(1).agent_id, tasks: 2 } }) };
  const cluster = new FakeCluster({ agents: [agent] });
  const console = new FakeConsole();
  const log: string[] = [];
  let now = 0;
  cluster.call = async ({ type = '' }) => {
    log.push(type);
    agent.state = 'DEACTIVATED';
    return {};
  };
  const scheduler = {
    evacuate: async (_: string, action: string) => void log.push(action),
    async evacuation() {
      const report = (reports.length > 1 ? reports.shift() : reports[0]) ?? [];
      log.push('.');
      now += 10_000;
      if (report instanceof MesoError) throw report;
      if (report === 'reactivate') agent.state = 'ACTIVE';
      if (report === 'interrupt') process.listeners('SIGINT').at(-1)?.('SIGINT');
      return { tasks: typeof report === 'string' ? [MOVING] : report };
    },
  };
  const run = (flags: Partial<ChangeAgentOptions> = {}, more: Partial<EvacuationOptions> = {}) => {
    const evacuation = {
      deadlineMs: 600_000,
      maxGraceMs: undefined,
      pollMs: 0,
      findScheduler: async () => scheduler,
      ...more,
    };
    return changeAgentState(
      { kind: 'drain', maxGraceMs: undefined, markGone: false, evacuation },
      { reference: 'node-1', dryRun: false, json: false, yes: true, noInput: true, confirm: undefined, ...flags },
      { client: cluster, console, timeoutMs: 60_000, nowMs: () => now },
    );
  };
  return { agent, cluster, console, run, calls: () => log.join(' ') };
}

it('drains once the instances have exited and the runs have finished, across a failover', async () => {
  const failover = new MesoError('NO_LEADER', 'no scheduler');
  const { calls, run } = setUp([MOVABLE], [MOVING], failover, [stopping(-1)], [{ state: 'job' }], []);
  expect(await run()).toBe(0);
  expect(calls()).toBe('. DEACTIVATE_AGENT move . . . . . . DRAIN_AGENT');
});

it('explains the wait, and withdraws the instance from load balancers when the deadline expires', async () => {
  const { calls, console, run } = setUp([MOVABLE], [MOVING], [MOVING], [stopping(5_000)], [stopping(-1)]);
  expect(await run({ json: true }, { deadlineMs: 20_000 })).toBe(0);
  expect(calls()).toBe('. DEACTIVATE_AGENT move . . withdraw . . DRAIN_AGENT');
  expect(console.stderr).toContain(
    'web has no ready replacement: 2 of 2 offers had too few cpus\nmesoctl: warning: --deadline 20s has expired',
  );
  expect(JSON.parse(console.stdout)).toMatchObject({ change: 'drain', tasks: 2, deadline_expired: true });
  expect(schemaErrors('agent-drain', JSON.parse(console.stdout))).toEqual([]);
});

it('waits neither for an instance that stays, nor for an exit beyond --max-grace', async () => {
  const { calls, run } = setUp([DATABASE, stopping(-2_000)]);
  await run({}, { maxGraceMs: 1_000 });
  expect(calls()).toBe('. DEACTIVATE_AGENT . withdraw . DRAIN_AGENT');
});

it('prints the plan and changes nothing in a dry run, or if the master would refuse the drain', async () => {
  const { calls, cluster, console, run } = setUp([MOVABLE, DATABASE]);
  await run({ dryRun: true });
  expect(console.stderr).toBe(
    'The drain waits up to 10m for 1 instance to move.\ndb cannot move: its persistent volumes are on this agent\n',
  );
  cluster.validateCall = () => Promise.reject(new MesoError('BAD_INPUT', 'in the maintenance schedule'));
  await expect(run()).rejects.toMatchObject({ code: 'REFUSED' });
  expect(calls()).toBe('. .');
});

const taskOfRun = (job: string, more: Omit<EvacuatedRun, 'id'>): EvacuatedTask => ({
  id: job,
  state: 'job',
  run: { id: `${job}.20270104T221343Z-nff3hr`, ...more },
});

it('names each run that it would kill before its time limit, and the deadline that would let them finish', async () => {
  const { console, run } = setUp([
    taskOfRun('short', { account: 'ana', limitInMs: 600_000 }),
    taskOfRun('sweep', { account: 'ben', limitInMs: 900_000, isPreemptible: true }),
    taskOfRun('sweep', { account: 'ben', limitInMs: 1_200_000, isPreemptible: true }),
    taskOfRun('run-1', { account: 'ana', label: 'train', limitInMs: 5.5 * 3_600_000 }),
  ]);
  await run({ dryRun: true });
  expect(console.stderr.split('\n').slice(1)).toEqual([
    'mesoctl: warning: after 10m, the drain kills 2 runs unless they have finished. To wait for their time limits, pass --deadline 6h',
    'run-1/nff3hr (train) of ana has up to 5h30m left',
    'sweep/nff3hr of ben has up to 20m left, and would return to the queue',
    '',
  ]);
});

it('names a run without a time limit before it drains', async () => {
  const { console, run } = setUp([taskOfRun('notebook', {})], []);
  await run();
  expect(console.stderr).toContain('pass a later --deadline\nnotebook/nff3hr has no time limit\n');
});

const WITH_VOLUMES = { id: '/db', state: 'movable', networkMove: 'instance' } as const;
const VOLUME = { id: '/shop:data', state: 'movable', networkMove: 'volume' } as const;

it('plans the move of instances with their network volumes', async () => {
  const { console, run } = setUp([WITH_VOLUMES, VOLUME]);
  await run({ dryRun: true });
  expect(console.stderr.split('\n')).toEqual([
    'The drain waits up to 10m for 1 instance to move and 1 volume to move.',
    'db moves with its volumes, with a short outage',
    'shop:data is on network storage, and moves to another agent',
    '',
  ]);
});

it.each([
  [['csi/csi.test'], '. DEACTIVATE_AGENT move . . . DRAIN_AGENT'],
  [[], 'DRAIN_AGENT'],
])('waits for the volume of a stopped service if an idle agent has the features %j', async (features, expected) => {
  const { agent, calls, console, run } = setUp([VOLUME], [{ ...VOLUME, state: 'moving', cause: 'no room' }], []);
  Object.assign(agent, { features, usage: { ...agent.usage, tasks: 0 } });
  expect(await run()).toBe(0);
  expect(calls()).toBe(expected);
  expect(console.stderr.includes('shop:data has not moved yet: no room')).toBe(features.length > 0);
});

const MEMBER = { id: '/shop/db', state: 'movable', isMember: true } as const;
const BLOCKED_MEMBER: EvacuatedTask = { ...MEMBER, missingMember: 'db-2 on node-3' };

it('asks until the scheduler has stopped the members, and then drains', async () => {
  const { calls, console, run } = setUp([BLOCKED_MEMBER], [MEMBER], [stopping(-1)], []);
  expect(await run()).toBe(0);
  expect(calls()).toBe('. DEACTIVATE_AGENT move . move . . . DRAIN_AGENT');
  expect(console.stderr).toContain(
    'The drain waits up to 10m for 1 instance to stop.\nshop/db cannot stop a member while db-2 on node-3 is not ready\n',
  );
});

it.each([
  ['a member is missing', [BLOCKED_MEMBER]],
  ['the scheduler fails', new MesoError('NO_LEADER', 'no scheduler')],
])('fails at the deadline without killing a member if %s', async (_, later) => {
  const { calls, run } = setUp([BLOCKED_MEMBER], later);
  await expect(run({}, { deadlineMs: 20_000 })).rejects.toMatchObject({
    code: 'REFUSED',
    message: expect.stringContaining('not drained within 20s: shop/db cannot stop a member while db-2 on node-3'),
  });
  expect(calls()).toBe('. DEACTIVATE_AGENT move . move .');
});

it('kills no member for a user who may not deactivate agents', async () => {
  const { cluster, run } = setUp([MEMBER]);
  cluster.call = async ({ type }) => {
    if (type === 'DEACTIVATE_AGENT') throw new MesoError('NOT_ALLOWED', 'not allowed');
    return {};
  };
  await expect(run()).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
});

it.each([true, false])('warns of an app that is left below its minimum, with dryRun: %s', async (dryRun) => {
  const { console, run } = setUp([{ ...DATABASE, shortfall: { ready: 1, wanted: 3 } }]);
  expect(await run({ dryRun })).toBe(0);
  expect(console.stderr).toContain('warning: the drain would leave db with 1 of 3 instances ready');
});

it('does not drain an agent that was reactivated', async () => {
  const { calls, run } = setUp([MOVABLE], 'reactivate');
  await expect(run()).rejects.toMatchObject({ code: 'REFUSED', message: expect.stringContaining('reactivated') });
  expect(calls()).not.toContain('DRAIN');
});

it('does not drain after Ctrl-C, and says how to continue', async () => {
  const { calls, console, run } = setUp([MOVABLE], 'interrupt');
  expect(await run()).toBe(130);
  expect(calls()).not.toContain('DRAIN');
  expect(console.stderr).toContain('Repeat the command to finish, or cancel with: mesoctl agent reactivate');
});

it('drains at once without services, and with a warning if the scheduler cannot move apps', async () => {
  const { calls, console, run } = setUp(new MesoError('REFUSED', 'an earlier release'));
  await run({}, { findScheduler: async () => undefined });
  expect(console.stderr).not.toContain('warning');
  await run();
  expect(console.stderr).toContain('cannot move apps first, so the drain kills their instances: an earlier release');
  expect(calls()).toBe('DRAIN_AGENT . DRAIN_AGENT');
});
