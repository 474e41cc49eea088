/** The state and the problem that are derived for an app or a job, and the metrics that are made from them. */

import { describe, expect, test } from 'vitest';
import { SecretCatalog } from '../../../src/services/core/model/secret-catalog.js';
import { TrafficStore } from '../../../src/services/core/model/traffic-store.js';
import type { ServicesView } from '../../../src/services/core/model/view.js';
import type { JobsView } from '../../../src/services/core/protocol/job-protocol.js';
import { appStatusOf, findJobProblem, findProjectProblem } from '../../../src/services/core/read/problems.js';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { formatProblemMetrics } from '../../../src/services/http/metrics/problem-metrics.js';
import type { App, Rollout } from '../../../src/services/records/apps.js';
import type { Instance, TaskFailure } from '../../../src/services/records/instances.js';
import type { Job, Run } from '../../../src/services/records/jobs.js';
import type { LaunchQueueStatus, QueuedRun } from '../../../src/services/records/queues.js';
import type { ReservationStatus } from '../../../src/services/records/reservations.js';
import { BACKUP_PLAN_VARIABLE } from '../../../src/wire/backup-task.js';
import { specOf, VERSION } from '../apps/fixtures.js';

const NOW = Date.parse(VERSION) + 2 * 3_600_000;
const OLD = '2026-12-01T00:00:00.000Z';
const PLACE = { agentId: 'S1', host: 'node-1', values: {}, ports: [], launchedAt: 0 };
const WAITING = { phase: 'waiting', isReady: false } as const;
const STARTING = { phase: 'starting', isReady: false } as const;

interface Situation {
  readonly wanted?: number;
  readonly instances: readonly Partial<Instance>[];
  readonly rollout?: Partial<Rollout>;
  readonly wait?: Partial<LaunchQueueStatus>;
  readonly failedAgoMs?: number;
  readonly failedVersion?: string;
  readonly failure?: Partial<TaskFailure>;
  readonly isUnproven?: boolean;
  readonly keys?: object;
  readonly obstacle?: ReservationStatus['obstacle'];
}

function viewOf({
  failedAgoMs,
  failedVersion = VERSION,
  failure: details,
  instances,
  isUnproven,
  keys,
  obstacle,
  rollout,
  wait,
  wanted = instances.length,
}: Situation) {
  const spec = specOf({ instances: wanted, ...keys });
  const app: App = {
    spec,
    version: VERSION,
    lastScalingAt: VERSION,
    lastConfigChangeAt: VERSION,
    isDeleting: false,
    isUnproven,
  };
  const ready = {
    configId: VERSION,
    phase: 'running',
    phaseSince: NOW - 5_000,
    isReady: true,
    health: [],
    place: PLACE,
  };
  const failure: Partial<TaskFailure> = {
    taskId: 't',
    state: 'TASK_FAILED',
    message: 'exit 3',
    version: failedVersion,
    at: NOW - (failedAgoMs ?? 0),
    ...details,
  };
  const view = {
    apps: new Map([[spec.id, app]]),
    instancesOf: () => new Map(instances.map((one, at) => [`i${at}`, { id: `i${at}`, ...ready, ...one }])),
    agents: new Map(),
    deployments: new Map(),
    projects: new Map(),
    backupRefusals: new Map(),
    backupGaps: new Map(),
    networkReservations: () => [],
    traffic: new TrafficStore(),
    hostPathHomesOf: () => undefined,
    orphanedCopyOf: () => undefined,
    secrets: new SecretCatalog(),
    usage: new Map([['/web', { cpus: 0.25, mem_mb: 2, inactive_file_mb: 1 }]]),
    versionsOf: () => [app],
    awaySinceOf: () => undefined,
    unreadySinceOf: () => undefined,
    rolloutOf: () => rollout && { to: VERSION, instancesBefore: 0, progressAt: NOW - 1_000, ...rollout },
    lockOf: () => undefined,
    waitOf: () => wait && { count: 1, since: NOW - 1_000, delayLeftMs: 0, offers: { rejects: [] }, ...wait },
    lastFailureOf: () => (failedAgoMs === undefined ? undefined : failure),
    reservationsOf: () =>
      obstacle === undefined ? [] : [{ appId: spec.id, instanceId: 'i0', place: PLACE, obstacle }],
  } as unknown as ServicesView;
  return { app, view };
}

function statusOf(situation: Situation) {
  const { app, view } = viewOf(situation);
  return appStatusOf(view, app, NOW);
}

const DRAINED: Situation = { instances: [WAITING], wait: {}, obstacle: 'draining' };
const UPDATE = { from: OLD, instancesBefore: 1 };

describe('an app', () => {
  test('is degraded since its check last passed, and not because a version failed that no longer runs', () => {
    const health = [{ isAlive: false, consecutiveFailures: 1, lastSuccessAt: NOW - 2_000 }];
    const { problem } = statusOf({ instances: [{}, { isReady: false, health }], failedAgoMs: 0, failedVersion: OLD });
    const cause = 'an instance is running, and has not passed its checks yet';
    expect(problem).toMatchObject({ code: 'degraded', cause, since: NOW - 2_000 });
  });

  test.each([
    [{ secret: 'backup' }, ['/pg'], 'backup-missing'],
    [{ secret: 'backup' }, [], undefined],
    [undefined, ['/pg'], undefined],
  ])('with the backup %j and the unmounted image volumes %j has the problem %s', (backup, unbackedVolumes, code) => {
    const { app, view } = viewOf({ instances: [{ place: { ...PLACE, unbackedVolumes } }] });
    expect(appStatusOf(view, { ...app, spec: { ...app.spec, backup } }, NOW).problem?.code).toBe(code);
  });

  test('is down at once when the agent of its persistent volume is drained', () => {
    expect(statusOf(DRAINED).problem).toEqual({
      kind: 'app',
      id: '/web',
      code: 'down',
      severity: 'bad',
      summary: 'is down: 0 of 1 instance ready',
      cause: 'its volumes are on node-1, which is drained or deactivated',
      since: NOW - 5_000,
    });
  });

  test.each<[string, Situation, string, string | undefined]>([
    ['all instances are ready', { instances: [{}], failedAgoMs: 61_000 }, 'running', undefined],
    [
      'it is short after a deployment',
      { instances: [{}, STARTING], rollout: { state: 'done' } },
      'degraded',
      'degraded',
    ],
    ['an operator has paused it', { instances: [{}], rollout: { state: 'paused' } }, 'deploying', undefined],
    [
      'its scaling was refused',
      { instances: [{}], rollout: { state: 'blocked', reason: 'x' } },
      'outdated',
      'outdated',
    ],
    [
      'its update failed',
      { instances: [{ configId: OLD }], rollout: { state: 'failed', reason: 'x' } },
      'outdated',
      'deployment-failed',
    ],
    ['it is scaled to zero', { instances: [], failedAgoMs: 0 }, 'suspended', undefined],
    ['it has just been created', { instances: [STARTING], rollout: { state: 'rolling' } }, 'deploying', undefined],
    [
      'its first task has failed',
      { instances: [STARTING], rollout: { state: 'rolling' }, failedAgoMs: 0 },
      'deploying',
      'down',
    ],
    [
      'it fits nowhere',
      { instances: [WAITING], rollout: { state: 'rolling' }, wait: { since: 0 } },
      'deploying',
      'down',
    ],
    [
      'an update has stopped its only instance',
      { instances: [STARTING], rollout: { ...UPDATE, state: 'rolling' } },
      'deploying',
      'down',
    ],
    ['one agent is unreachable', { instances: [{}, { phase: 'unreachable' }] }, 'degraded', 'degraded'],
    ['one instance keeps crashing', { instances: [{}, WAITING], wait: { delayLeftMs: 20_000 } }, 'failing', 'failing'],
    ['it is up between two crashes', { instances: [{}], failedAgoMs: 2_000 }, 'running', 'restarted'],
    [
      'a cancelled deployment left an old instance',
      { instances: [{ configId: OLD }], rollout: { ...UPDATE, state: 'cancelled' } },
      'outdated',
      'outdated',
    ],
    [
      'its dependency failed to deploy',
      { instances: [{ configId: OLD }], rollout: { ...UPDATE, state: 'blocked', reason: 'x' } },
      'outdated',
      'outdated',
    ],
    [
      'it waits for its dependency',
      { instances: [{ configId: OLD }], rollout: { ...UPDATE, state: 'blocked' } },
      'deploying',
      undefined,
    ],
    [
      'its deployment is paused by a failure',
      { instances: [{ configId: OLD }], rollout: { ...UPDATE, state: 'paused', reason: 'x' } },
      'deploying',
      'deployment-failed',
    ],
    [
      'its deployment makes no progress',
      { instances: [{ configId: OLD }], rollout: { ...UPDATE, state: 'rolling', progressAt: 0 } },
      'deploying',
      'stalled',
    ],
    [
      'a replacement finds no agent',
      { wanted: 1, instances: [{}, WAITING], wait: { since: 0 } },
      'waiting',
      'unplaced',
    ],
    [
      'it was just rolled back',
      { instances: [{}], rollout: { ...UPDATE, state: 'returned' } },
      'running',
      'rolled-back',
    ],
    [
      'it was rolled back long ago',
      { instances: [{}], rollout: { ...UPDATE, state: 'returned', progressAt: 0 } },
      'running',
      undefined,
    ],
  ])('has the right state and problem when %s', (_, situation, state, code) => {
    const status = statusOf(situation);
    expect([status.state, status.problem?.code]).toEqual([state, code]);
    if (code !== undefined) expect(status.problem?.summary).toMatch(/\w/);
  });
});

function jobOf(isScheduled: boolean): Job {
  return {
    spec: { id: 'report', run: { role: 'b', env: {} }, schedules: [{ enabled: isScheduled }] },
  } as unknown as Job;
}

function runsOf(states: readonly Run['state'][], agoMs: number): Run[] {
  return states.map((state) => ({ state, spec: jobOf(false).spec, dueAt: NOW - agoMs, endedAt: NOW - agoMs }) as Run);
}

const SIZE = { cpus: 1, mem: 32, disk: 0, gpus: 0 };

function problemOf(isScheduled: boolean, runs: readonly Run[], reason: QueuedRun['reason']): string | undefined {
  const find = () => ({ needs: SIZE, reason }) as QueuedRun;
  const queue = { list: () => [], find, findWithoutPosition: find };
  return findJobProblem(jobOf(isScheduled), { queue, runsOf: () => runs }, new SecretCatalog(), NOW)?.code;
}

test.each<[readonly Run['state'][], boolean, number, string | undefined]>([
  [['succeeded', 'failed'], true, 0, undefined],
  [['running', 'skipped', 'timed-out'], true, 86_400_000, 'run-failed'],
  [['failed'], false, 60_000, 'run-failed'],
  [['failed'], false, 86_400_000, undefined],
  [['waiting'], false, 1_000, undefined],
  [['waiting'], false, 60_000, 'unplaced'],
  [['running', 'skipped'], true, 0, 'run-skipped'],
])('a job with the runs %j (scheduled: %s, %i ms old) has the problem %s', (states, isScheduled, agoMs, code) => {
  expect(
    problemOf(isScheduled, runsOf(states, agoMs), { type: 'too-large', agents: 0, suitable: 0, largest: SIZE }),
  ).toBe(code);
});

test.each([
  ['a named', { submission: {} }, 'run-failed'],
  ['an unnamed', { submission: {}, isTemporary: true as const }, undefined],
])('the failure of %s job that job run created (%j) has the problem %s', (_, mark, code) => {
  const jobs = { queue: {} as JobsView['queue'], runsOf: () => runsOf(['failed'], 0) };
  expect(findJobProblem({ ...jobOf(false), ...mark }, jobs, new SecretCatalog(), NOW)?.code).toBe(code);
});

test('a run that waits for its turn or for another run is not a problem', () => {
  const runs = runsOf(['waiting'], 86_400_000);
  expect(problemOf(false, runs, { type: 'behind', ahead: '/web', because: 'app' })).toBeUndefined();
  expect(problemOf(false, runs, { type: 'parent', runIds: [] })).toBeUndefined();
});

test('the metrics name the apps and jobs with problems, but only those that the caller may see', async () => {
  const jobs = {
    jobs: new Map([['report', jobOf(true)]]),
    runsOf: () => runsOf(['missed'], 0),
    findRun: () => undefined,
    queue: { list: () => [], find: () => undefined, findWithoutPosition: () => undefined },
    stalls: new Map<string, string>(),
    membersOf: () => [],
    activeMembersOf: () => new Map(),
  };
  const view = Object.assign(viewOf(DRAINED).view, {
    orphans: () => [{ role: 'db' }],
    leftBehindVolumes: () => [],
    failingAgents: () => [],
  });
  const samplesFor = async (maySee: (spec: { readonly role: string }) => boolean) =>
    (await formatProblemMetrics(view, { jobs, maySee }, NOW)).match(/^mesoctl.*/gm);
  expect(await samplesFor(() => true)).toEqual([
    'mesoctl_services_problems{kind="app"} 1',
    'mesoctl_services_problems{kind="job"} 1',
    'mesoctl_services_problems{kind="volume"} 1',
    'mesoctl_services_problems{kind="agent"} 0',
    'mesoctl_services_app_problem{app="/web",role="*",problem="down"} 1',
    'mesoctl_services_job_problem{job_id="report",role="b",problem="run-failed"} 1',
    'mesoctl_services_app_instances_wanted{app="/web",role="*"} 1',
    'mesoctl_services_app_instances_ready{app="/web",role="*"} 0',
    'mesoctl_services_app_cpu_cores{app="/web",role="*"} 0.25',
    'mesoctl_services_app_memory_bytes{app="/web",role="*"} 2097152',
    'mesoctl_services_app_memory_working_set_bytes{app="/web",role="*"} 1048576',
  ]);
  expect((await samplesFor(({ role }) => role === 'b'))?.join()).not.toContain('/web');
  expect(await samplesFor(({ role }) => role === 'b')).toContain('mesoctl_services_problems{kind="volume"} 0');
});

test.each<[string, Situation, object | undefined]>([
  [
    'an update has stopped its only instance',
    { instances: [STARTING], rollout: { ...UPDATE, state: 'rolling' } },
    undefined,
  ],
  ['an instance is moving', { instances: [{}, STARTING] }, undefined],
  [
    'it was rolled back on request',
    { instances: [{}], rollout: { state: 'returned', failure: { code: 'cancelled' } } },
    undefined,
  ],
  ['an instance does not start', { instances: [{}, { ...STARTING, phaseSince: NOW - 61_000 }] }, { code: 'degraded' }],
  [
    'its task has failed',
    { instances: [STARTING], failedAgoMs: 0 },
    { severity: 'CRITICAL', task_id: 't', deployment: undefined },
  ],
  ['its volume is on a drained agent', DRAINED, { severity: 'WARNING', planned: true }],
  [
    'the agent of its volume is away',
    { ...DRAINED, obstacle: 'away' },
    {
      agent_ids: ['S1'],
      planned: undefined,
      advice: { commands: ['mesoctl why app web', 'mesoctl agent show node-1'] },
    },
  ],
])('the symptom of an app when %s', (_, situation, expected) => {
  const [symptom] = generateSymptoms(viewOf(situation).view, {} as JobsView, NOW);
  expect({ symptom }).toMatchObject({ symptom: expected });
});

test.each([
  [[], 'WARNING'],
  [[{ enabled: true }], 'CRITICAL'],
])('the failed run of a job with the schedules %j is a symptom of severity %s', (schedules, severity) => {
  const jobs = {
    jobs: new Map([['report', { spec: { ...jobOf(true).spec, schedules } }]]),
    runsOf: () => runsOf(['failed'], 0).map((run) => ({ ...run, jobId: 'report' })),
    queue: { find: () => undefined },
  } as unknown as JobsView;
  const [, symptom] = generateSymptoms(viewOf({ instances: [{}] }).view, jobs, NOW);
  expect(symptom).toMatchObject({ code: 'run-failed', severity });
});

test.each<[readonly Run['state'][], string]>([
  [['failed'], 'mesoctl job retry report'],
  [['running', 'failed'], 'mesoctl job show report.failed'],
  [['waiting', 'failed'], 'mesoctl job show report.failed'],
])('the symptom of an array with the runs %j ends with the advice %s', (states, command) => {
  const jobs = {
    jobs: new Map([['report', jobOf(false)]]),
    runsOf: () =>
      runsOf(states, 0).map((run) => ({ ...run, id: `report.${run.state}`, jobId: 'report', failedIndex: 1 })),
    queue: { find: () => undefined },
  } as unknown as JobsView;
  const [, symptom] = generateSymptoms(viewOf({ instances: [{}] }).view, jobs, NOW);
  expect(symptom?.advice?.commands?.at(-1)).toBe(command);
});

/** Returns the symptom of an app with one ready instance, to which the parts are applied. */
function appSymptomOf(...parts: Partial<Situation>[]) {
  const [symptom] = generateSymptoms(viewOf(Object.assign({ instances: [{}] }, ...parts)).view, {} as JobsView, NOW);
  return symptom;
}

const inState = (state: Rollout['state'], ms = 0, more = {}) => ({
  rollout: { ...UPDATE, state, progressAt: NOW - ms, ...more },
});
const SHORT = { instances: [{}, STARTING] };
const ROLLS_BACK = { keys: { rollout: { onFailure: 'rollback' } } };

describe('the time limits of an app', () => {
  type Case = [string | undefined, string | undefined, number, (ms: number) => Partial<Situation>];

  test.each<Case>([
    [undefined, 'degraded', 60_000, (ms) => ({ ...SHORT, ...inState('rolling', ms) })],
    [undefined, 'degraded', 10_000, (ms) => ({ ...SHORT, ...inState('rolling'), wait: { since: NOW - ms } })],
    [
      undefined,
      'degraded',
      1_000,
      (ms) => ({ ...SHORT, ...inState('rolling', ms), failedAgoMs: 1_000, failedVersion: OLD }),
    ],
    [undefined, 'down', 60_000, (ms) => ({ instances: [STARTING], ...inState('rolling', ms, { instancesBefore: 0 }) })],
    [undefined, 'stalled', 300_000, (ms) => inState('rolling', ms)],
    [undefined, 'stalled', 300_000, (ms) => inState('returning', ms)],
    [undefined, 'unplaced', 10_000, (ms) => ({ wait: { since: NOW - ms } })],
    [undefined, 'failing', 10_001, (ms) => ({ wait: { since: 0, delayLeftMs: ms } })],
    ['restarted', undefined, 60_000, (ms) => ({ failedAgoMs: ms })],
    ['rolled-back', undefined, 3_600_000, (ms) => inState('returned', ms)],
  ])('change its problem from %s to %s at %i ms', (before, after, limit, at) => {
    const codes = [limit - 1, limit].map((ms) => statusOf({ instances: [{}], ...at(ms) }).problem?.code);
    expect(codes).toEqual([before, after]);
  });

  const task = { state: 'TASK_STARTING', addresses: [] } as const;
  test.each<[string, number, (ms: number) => Partial<Situation>]>([
    ['a start', 60_000, (ms) => ({ instances: [{ ...STARTING, phaseSince: NOW - ms }], ...inState('done') })],
    ['a download', 300_000, (ms) => ({ instances: [{ ...STARTING, phaseSince: NOW - ms, task }] })],
    ['a dependency', 300_000, (ms) => ({ ...SHORT, ...inState('blocked', ms) })],
  ])('make %s a symptom at %i ms', (_, limit, at) => {
    expect([limit - 1, limit].map((ms) => appSymptomOf(at(ms)) !== undefined)).toEqual([false, true]);
  });
});

describe('the evidence in the symptom of an app', () => {
  const failed = (failure: Partial<TaskFailure> = {}) => ({ failedAgoMs: 0, failure: { agentId: 'S2', ...failure } });
  const advises = (command: string) => ({ advice: { commands: ['mesoctl why app web', `mesoctl app ${command}`] } });
  const replaced = { instances: [{ phase: 'replaced' }], wait: { since: 0, count: 2 } } as const;
  const overQuota = { wait: { since: 0, quotaLimit: '' } };
  const streak = { instances: [{ ...STARTING, failures: { count: 1, taskId: 't', message: '' } as never }] };
  const loop = (code = 'crash-loop') => ({ instances: [{}, { failures: { code, count: 3, message: '' } as never }] });
  const endsWith = (command: string) => ({
    advice: { commands: [...advises('logs web --previous').advice.commands, `mesoctl app ${command}`] },
  });
  const paused = inState('paused', 0, { reason: 'x', deploymentId: 'd1' });

  test.each<[string, object | undefined, ...Partial<Situation>[]]>([
    ['a crash', { failed_agent_id: 'S2', failed_at_launch: false, ...advises('logs web --previous') }, failed()],
    ['an old streak', { failed_agent_id: 'S2' }, streak, failed({ at: 0, taskId: 'other' })],
    ['a streak', advises('logs web --previous'), streak],
    ['a loop of a proven version', { code: 'failing', ...advises('logs web --previous') }, loop()],
    ['a loop of a new version', endsWith('set web -- COMMAND'), loop(), { isUnproven: true }],
    ['a final failure', endsWith('restart web'), loop('run-failed')],
    ['an instance that awaits its checks', undefined, { instances: [{ isReady: false }] }],
    ['a lost instance', { agent_ids: ['S1'] }, { instances: [{ phase: 'unreachable' }] }],
    ['only ready instances', { agent_ids: [], reason: 'exit 3', title: 'app /web had a task failure' }, failed()],
    [
      'a new version without a task',
      { deployment: undefined },
      replaced,
      inState('rolling', 0, { deploymentId: 'd1' }),
      { isUnproven: true },
    ],
    ['a user', { role: 'shop', user: 'www', uses_bridge: false }, failed(), { keys: { role: 'shop', user: 'www' } }],
    ['recovery from a lost task', undefined, failed({ state: 'TASK_GONE' })],
    ['recovery from a drain', undefined, failed({ cause: 'drain' })],
    ['recovery from a failed launch', undefined, failed({ cause: 'launch' })],
    ['a failed launch', { failed_at_launch: true, waiting: undefined }, SHORT, failed({ cause: 'launch' })],
    ['a stopped Docker Engine', { failed_at_launch: true }, SHORT, failed({ cause: 'docker-engine' })],
    ['a new version', { title: expect.stringMatching(/after a deployment$/) }, failed(), { isUnproven: true }],
    [
      'a paused deployment',
      { deployment: 'd1', title: expect.stringMatching(/paused$/), ...advises('abort web') },
      paused,
    ],
    [
      'an automatic rollback',
      { advice: { text: expect.stringMatching(/runs again/) } },
      inState('returned'),
      ROLLS_BACK,
    ],
    ['a manual rollback', undefined, inState('returned')],
    ['an abort', undefined, inState('returned', 0, { failure: { code: 'cancelled' } }), ROLLS_BACK],
    ['a dependency', { severity: 'WARNING' }, { instances: [STARTING] }, inState('blocked', 300_000)],
    ['a lost agent', { agent_ids: ['S1', 'S2'], waiting_count: 2, task_id: undefined }, replaced, failed({ at: 0 })],
    ['a quota', { agent_ids: [], waiting: { mem: 128 } }, replaced, overQuota],
    ['maintenance', { planned: true }, { instances: [WAITING, {}], obstacle: 'maintenance' }],
    ['more than maintenance', { planned: undefined }, { instances: [WAITING, WAITING, {}], obstacle: 'maintenance' }],
  ])('with %s', (_, expected, ...parts) => {
    const symptom = appSymptomOf(...parts);
    expect({ symptom: symptom && { waiting: undefined, ...symptom } }).toMatchObject({ symptom: expected });
  });
});

describe('the symptom of a job', () => {
  const backup = { run: { env: { [BACKUP_PLAN_VARIABLE]: '{}' } } };
  const ago = (state: string, ms = 0, more = {}) => ({ state, dueAt: NOW - ms, endedAt: NOW - ms, ...more });
  const atQuota = { queued: { role: 'b', needs: { ...SIZE, count: 1 }, reason: { type: 'limit' } } };
  const namesQuota = { reason: expect.stringContaining('quota limit of role b') };
  const overLimit = (isGang: boolean) => ({
    queued: { role: 'b', needs: { ...SIZE, count: 2, isGang }, reason: { type: 'limit', isPermanent: true } },
  });

  test.each<[string, object | undefined, object[], object?]>([
    ['failed within an hour', { code: 'run-failed', role: 'b', task_id: 't' }, [ago('failed', 3_599_999)]],
    ['failed an hour ago', undefined, [ago('failed', 3_600_000)]],
    ['has parents', { severity: 'CRITICAL' }, [ago('failed', 3_600_000)], { dependencies: ['a'], schedules: [] }],
    ['is suspended', undefined, [ago('failed', 3_600_000)], { dependencies: ['a'], suspended: true }],
    ['was drained', { severity: 'WARNING', planned: true }, [ago('skipped'), ago('failed', 0, { cause: 'drain' })]],
    ['lost its agent', { agent_ids: ['S1'] }, [ago('failed', 0, { isAgentLost: true })]],
    ['failed to launch', { failed_agent_id: 'S1', failed_at_launch: true }, [ago('failed', 0, { cause: 'launch' })]],
    ['has just exceeded a limit', undefined, [ago('waiting', 9_999, overLimit(true))]],
    ['has a gang above a limit', { waiting: { cpus: 2, mem: 64 } }, [ago('waiting', 10_000, overLimit(true))]],
    ['has an array above a limit', { waiting: SIZE }, [ago('running'), ago('waiting', 10_000, overLimit(false))]],
    ['no longer overruns', undefined, [ago('skipped')]],
    ['skipped a run for its parent', undefined, [ago('running'), ago('skipped', 0, { blockedBy: [] })]],
    ['has made a backup', undefined, [ago('running'), ago('stopped'), ago('succeeded'), ago('failed')], backup],
    ['skipped a backup', { code: 'backup-stale' }, [ago('skipped'), ago('succeeded')], backup],
    ['has a backup that briefly waits for quota', undefined, [ago('waiting', 299_999, atQuota)], backup],
    ['has a backup that keeps waiting for quota', namesQuota, [ago('waiting', 300_000, atQuota)], backup],
    ['skipped a backup for lack of quota', namesQuota, [ago('skipped'), ago('waiting', 0, atQuota)], backup],
    ['never made a backup', { since: NOW / 1000 - 9, task_id: 't' }, [ago('missed'), ago('failed', 9_000)], backup],
  ])('that %s', (_, expected, given, keys = {}) => {
    const spec = { ...jobOf(false).spec, ...keys };
    const base = { jobId: 'report', taskId: 't', place: PLACE, spec, queued: undefined };
    const runs = given.map((one, at) => ({ ...base, id: String(at), ...one }));
    const queue = { find: (id: string) => runs[Number(id)]?.queued };
    const jobs = { jobs: new Map([['report', { spec }]]), runsOf: () => runs, queue } as unknown as JobsView;
    const [, symptom] = generateSymptoms(viewOf({ instances: [{}] }).view, jobs, NOW);
    expect({ symptom }).toMatchObject({ symptom: expected });
  });
});

test.each([
  ['rolled-back', {}, 'rolled-back'],
  ['rolled-back', { endedAt: NOW - 3_600_000 }, undefined],
  ['rolled-back', { failure: { code: 'cancelled' } }, undefined],
  ['failed', {}, undefined],
  ['failed', { plan: { action: 'rollback' } }, 'rollback-failed'],
  ['failed', { rollbackFailure: { reason: 'x' } }, 'rollback-failed'],
  ['failed', { steps: { '/shop/db': { keptBecause: 'x' } } }, 'rollback-failed'],
  ['rolling-back', { steps: { '/shop/db': { keptBecause: 'x' } } }, undefined],
])('a project whose release is %s with %j has the problem %s', (state, more, code) => {
  const release = { state, plan: {}, steps: {}, failure: { code: 'crash-loop' }, endedAt: NOW - 3_599_999, ...more };
  expect(findProjectProblem([release as never], NOW)?.code).toBe(code);
});

test.each([
  ['waiting', 'succeeded', undefined],
  ['applying', 'succeeded', 'was not fully rolled back in release 3'],
  ['waiting', 'failed', 'was not fully rolled back in release 2'],
])('a rollback that fails at a step that is %s, after one that %s, is reported as: %s', (step, before, summary) => {
  const rollback = (number: number, state: string, progress: string) =>
    ({
      number,
      state,
      plan: { action: 'rollback' },
      failure: {},
      steps: { db: { change: 'update', state: progress } },
    }) as never;
  expect(findProjectProblem([rollback(3, 'failed', step), rollback(2, before, 'applied')], NOW)?.summary).toBe(summary);
});
