/** The state and the problem that are derived for an app or a job, and the metrics that are made from them. */

import { describe, expect, test } from 'vitest';
import type { App, Rollout } from '../../../src/services/api/records/apps.js';
import type { Instance, TaskFailure } from '../../../src/services/api/records/instances.js';
import type { Job, Run } from '../../../src/services/api/records/jobs.js';
import type { LaunchQueueStatus, QueuedRun } from '../../../src/services/api/records/queues.js';
import type { ReservationStatus } from '../../../src/services/api/records/reservations.js';
import { SecretCatalog } from '../../../src/services/core/model/secret-catalog.js';
import type { ServicesView } from '../../../src/services/core/model/view.js';
import type { JobsView } from '../../../src/services/core/protocol/job-protocol.js';
import { appStatusOf, findJobProblem } from '../../../src/services/core/read/problems.js';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { formatProblemMetrics } from '../../../src/services/http/metrics/problem-metrics.js';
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
  readonly obstacle?: ReservationStatus['obstacle'];
}

function viewOf({
  failedAgoMs,
  failedVersion = VERSION,
  instances,
  obstacle,
  rollout,
  wait,
  wanted = instances.length,
}: Situation) {
  const spec = specOf({ instances: wanted });
  const app: App = { spec, version: VERSION, lastScalingAt: VERSION, lastConfigChangeAt: VERSION, isDeleting: false };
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
  };
  const view = {
    apps: new Map([[spec.id, app]]),
    instancesOf: () => new Map(instances.map((one, at) => [`i${at}`, { id: `i${at}`, ...ready, ...one }])),
    agents: new Map(),
    projects: new Map(),
    backupRefusals: new Map(),
    secrets: new SecretCatalog(),
    usage: new Map([['/web', { cpus: 0.25, mem_mb: 2 }]]),
    versionsOf: () => [app],
    awaySinceOf: () => undefined,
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
    membersOf: () => [],
    activeMembersOf: () => new Map(),
  };
  const view = Object.assign(viewOf(DRAINED).view, { orphans: () => [{ role: 'db' }], failingAgents: () => [] });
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
