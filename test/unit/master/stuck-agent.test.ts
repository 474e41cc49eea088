// An agent that answers pings but completes nothing is paused and listed. An agent whose tasks only wait is not paused.
import { describe, expect, it } from 'vitest';
import { toApiAgent } from '../../../src/daemon/master/core/read/extension.js';
import { findIncidents } from '../../../src/daemon/master/notifications/incidents.js';
import { renderProblems, viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import { TermProblems } from '../../../src/daemon/master/problems/term-problems.js';
import type { Symptom } from '../../../src/wire/gen/mesoctl-problems.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { launchWaitLabel } from '../../../src/wire/launch-wait.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { offeredPair } from './support/scenarios.js';

const BUILT_IN = { id: { value: 'services-0123456789ab' } };
const RUN = 'report.20260102T030405Z.1';
const INSTANCE = 'web.instance-1._app.1';
const FOUR = ['a', 'b', 'c', 'd'];
const SLOW = { message: 'Still launching' };
const DOWNLOADING = { message: 'Downloading image big:1, 1M' };
const waitingFor = (hostPath?: string) => ({ ...SLOW, labels: { labels: [launchWaitLabel({ hostPath })] } });
const disk = (value: number): mesos.Resource => ({ name: 'disk', type: 'SCALAR', scalar: { value } });
const graceOf = (seconds: number) => ({ grace_period: { nanoseconds: seconds * 1e9 } });

function start(info: Partial<mesos.FrameworkInfo> = {}, mesoctl_version: string | null = '0.4.0') {
  const { agent, harness, scheduler } = offeredPair(
    info,
    { allocator: realAllocator() },
    { resources: [...cpusMem(4, 4096), disk(100)] },
  );
  if (mesoctl_version !== null) agent.reregister({ mesoctl_version });
  const { view } = harness.core;
  const term = new TermProblems();
  const now = () => harness.now().unixMs / 1000;
  const advance = (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      harness.advance(1_000);
      agent.pong();
    }
    term.evaluate({ leaseToken: 1, members: [], now: now(), view });
  };
  const launch = (ids: readonly string[], status?: Partial<mesos.TaskStatus>, more: Partial<mesos.TaskInfo> = {}) => {
    advance(1);
    const offers = scheduler.takeOffers().filter(({ id }) => view.offers.has(id.value));
    const agent_id = { value: agent.id };
    const task_infos = ids.map((id) => taskInfo({ agent_id }, id, { resources: cpusMem(0.1, 32), ...more }));
    scheduler.accept(offers, [{ type: 'LAUNCH', launch: { task_infos } }], { refuse_seconds: 0 });
    for (const id of status === undefined ? [] : ids) agent.update(id, status?.state ?? 'TASK_STARTING', status);
  };
  return {
    advance,
    agent,
    launch,
    scheduler,
    term,
    view,
    isOffered: () => view.offers.size > 0,
    problems: () => renderProblems(term.open.values()),
    report: (...updated: Symptom[]) => term.applyReport({ lease_token: 1, reset: true, updated }, now()),
  };
}

describe('an agent that answers pings', () => {
  it.each<[string, string[], Partial<mesos.TaskStatus> | undefined, boolean]>([
    ['does not confirm a launch', ['a'], undefined, false],
    ['has four unexplained launches', FOUR, SLOW, false],
    ['has three unexplained launches', FOUR.slice(1), SLOW, true],
    ['is downloading for four launches', FOUR, DOWNLOADING, true],
    ['reports that four launches wait', FOUR, waitingFor(), true],
    ['reports that four launches wait for a host path', FOUR, waitingFor('/share'), true],
  ])('and %s', (_, ids, status, isStillOffered) => {
    const { advance, isOffered, launch } = start();
    launch(ids, status);
    advance(59);
    expect(isOffered()).toBe(true);
    advance(6);
    expect(isOffered()).toBe(isStillOffered);
  });

  it('is not stuck if it has completed a later launch, until the next launch hangs too', () => {
    const { advance, isOffered, launch } = start();
    launch(FOUR, SLOW);
    launch(['fine'], { state: 'TASK_RUNNING' });
    advance(120);
    expect(isOffered()).toBe(true);
    launch(['e'], SLOW);
    advance(65);
    expect(isOffered()).toBe(false);
  });

  it('is not stuck because of a custom executor that starts slowly', () => {
    const { advance, isOffered, launch } = start();
    const executor = { executor_id: { value: 'e' }, command: { value: 'run' }, resources: cpusMem(0.1, 32) };
    launch(['a'], undefined, { command: undefined, executor });
    advance(120);
    expect(isOffered()).toBe(true);
  });

  it.each([null, '0.2.0+3091195'])('is not stuck if its release, %s, never confirms slow launches', (version) => {
    const { advance, isOffered, launch, problems } = start(BUILT_IN, version);
    launch([RUN]);
    advance(120);
    expect(isOffered()).toBe(true);
    expect(problems().flatMap(({ symptoms = [] }) => symptoms.map(({ code }) => code))).toEqual(['downloading']);
  });

  it.each([
    [4, DOWNLOADING, true],
    [3, SLOW, true],
    [4, SLOW, false],
  ])('and has %i pods whose sidecar waits for a container with %j', (pods, status, isStillOffered) => {
    const { advance, agent, isOffered, scheduler, view } = start();
    advance(1);
    const offers = scheduler.takeOffers().filter(({ id }) => view.offers.has(id.value));
    const names = FOUR.slice(0, pods);
    const task = (id: string) => taskInfo({ agent_id: { value: agent.id } }, id, { resources: cpusMem(0.1, 32) });
    const groups = names.map((name): mesos.Offer_Operation => {
      const resources = [...cpusMem(0.1, 32), disk(10)];
      const executor = { executor_id: { value: name }, type: 'DEFAULT', resources } as const;
      const tasks = [task(`${name}-main`), task(`${name}-sidecar`)];
      return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
    });
    scheduler.accept(offers, groups, { refuse_seconds: 0 });
    expect(scheduler.updates.map(({ message }) => message)).toEqual([]);
    for (const name of names) {
      agent.update(`${name}-main`, 'TASK_STARTING', status);
      agent.update(`${name}-sidecar`, 'TASK_STARTING');
    }
    advance(120);
    expect(isOffered()).toBe(isStillOffered);
  });
});

describe('a stuck agent', () => {
  it('is one critical problem with its runs and apps, which their role sees', () => {
    const { advance, agent, launch, problems, report, term, view } = start(BUILT_IN);
    launch([RUN, INSTANCE]);
    const down = (id: string): Symptom => {
      const evidence = { agent_ids: [agent.id], task_id: 't', role: '*' };
      return { id, subject: { kind: 'app', id }, code: 'down', severity: 'CRITICAL', title: id, since: 0, ...evidence };
    };
    report(down('/web'), down('/unhealthy'));
    advance(65);
    const [stuck, other] = problems();
    expect(stuck).toMatchObject({ cause: 'LAUNCHES', severity: 'CRITICAL', impact: '1 app and 1 job' });
    expect([stuck?.symptoms?.length, other?.id]).toEqual([3, '/unhealthy']);
    expect(renderProblems(term.open.values(), viewerOfRole('*'))[0]?.reason).toMatch(/neither launches nor kills/);
    expect(toApiAgent(view, agent.id)).toMatchObject({ state: 'DEACTIVATED', stuck: true });
  });

  it.each(['TASK_RUNNING', 'TASK_KILLED'] as const)('stays paused during a kill, and is offered after %s', (state) => {
    const { advance, agent, isOffered, launch, problems, scheduler } = start();
    launch(['a', 'b']);
    advance(65);
    for (const id of ['a', 'b']) scheduler.kill(id);
    advance(600);
    expect(isOffered()).toBe(false);
    agent.update('a', state);
    advance(6);
    expect(isOffered()).toBe(true);
    expect(problems().map(({ cause }) => cause)).not.toContain('LAUNCHES');
  });
});

describe('tasks of the built-in scheduler that have not started after a minute', () => {
  it.each<[string, Partial<mesos.TaskStatus>, string[], number]>([
    [RUN, waitingFor(), ['job report has 1 task not started for over 60s'], 1],
    [RUN, DOWNLOADING, ['job report has 1 task not started for over 60s'], 0],
    [RUN, waitingFor('/share'), ['the host path /share does not respond'], 1],
    [INSTANCE, waitingFor(), [], 0],
    [INSTANCE, waitingFor('/share'), ['the host path /share does not respond'], 1],
  ])('%s with %j is listed as %j, with %i notifications', (id, status, titles, notifications) => {
    const { advance, launch, problems } = start(BUILT_IN);
    launch([id], status);
    advance(59);
    expect(problems()).toEqual([]);
    advance(1);
    expect(problems().map(({ title }) => title)).toEqual(titles);
    const records = problems().map((problem) => ({ time: 0, until: 600, states: [{ problem, time: 0, until: 600 }] }));
    expect(findIncidents(records, 0)).toHaveLength(notifications);
  });
});

describe('a task that does not stop', () => {
  it.each([
    ['the kill', graceOf(600), undefined],
    ['the task', undefined, graceOf(600)],
  ])('is listed a minute after the grace period of %s, and its agent is still offered', (_, ofKill, kill_policy) => {
    const { advance, agent, isOffered, launch, problems, scheduler } = start();
    launch(['a'], { state: 'TASK_RUNNING' }, { kill_policy });
    scheduler.kill('a', undefined, ofKill);
    advance(659);
    expect(problems()).toEqual([]);
    scheduler.kill('a', undefined, ofKill);
    advance(1);
    expect([problems().map(({ symptoms }) => symptoms?.[0]?.code), isOffered()]).toEqual([['not-stopped'], true]);
    agent.update('a', 'TASK_KILLED');
    advance(1);
    expect(problems()).toEqual([]);
  });
});

it.each([
  ['MESOS', ['not-stopped']],
  ['DOCKER', []],
] as const)('a %s task without a grace period of its own that does not stop has the symptoms %j', (type, codes) => {
  const { advance, launch, problems, scheduler } = start();
  const docker = type === 'DOCKER' ? { image: 'db' } : undefined;
  launch(['a'], { state: 'TASK_RUNNING' }, { container: { type, docker } });
  scheduler.kill('a');
  advance(120);
  expect(problems().map(({ symptoms }) => symptoms?.[0]?.code)).toEqual(codes);
});

it('abandoned containers are hidden from an account that is restricted to a role', () => {
  const { advance, agent, problems, term, view } = start();
  Object.assign(view.agents.get(agent.id) ?? {}, { abandonedWorkDirs: [{ path: '/old', containers: 2 }] });
  advance(1);
  advance(20);
  expect(problems()).toHaveLength(1);
  expect(renderProblems(term.open.values(), viewerOfRole('*'))).toEqual([]);
});
