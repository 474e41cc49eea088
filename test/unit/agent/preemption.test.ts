/** How the agent kills and reports the victims of a claim. */
import { expect, it } from 'vitest';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { CoreHarness, containerCheckpoint, FRAMEWORK_ID, runTasks, taskInfo } from './core-harness.js';

const framework_id = { value: FRAMEWORK_ID };
const executor_id = { value: 'e' };
const PREEMPTED = { state: 'TASK_KILLED', reason: 'REASON_CONTAINER_PREEMPTED', message: 'Preempted for web' };
const graceOf = (ms: number) => ({ kill_policy: { grace_period: { nanoseconds: ms * 1e6 } } });

function preempt(agent: CoreHarness, value: string): void {
  agent.drain();
  agent.frame({
    kill_task: { framework_id, task_id: { value }, preemption: { message: PREEMPTED.message, max_grace_ms: 10_000 } },
  });
}

it.each([
  [4000, 4000],
  [60_000, 10_000],
])('destroys a victim with a grace period of %i ms after %i ms', (ownMs, graceMs) => {
  const agent = new CoreHarness();
  const containerId = agent.start('t', graceOf(ownMs));
  preempt(agent, 't');
  agent.advance(graceMs - 1);
  expect(agent.take('destroy-container')).toEqual([]);
  agent.advance(1);
  expect(agent.take('destroy-container')).toHaveLength(1);
  agent.terminate(containerId, { waitStatus: 9 });
  expect(agent.drain().at(-1)).toMatchObject(PREEMPTED);
});

it('reports a victim as preempted that exited with 0 while the agent was down', () => {
  const agent = new CoreHarness();
  const containerId = agent.start('t');
  preempt(agent, 't');
  const containerStates = new Map([
    [containerId, { state: 'ended', termination: { containerId, waitStatus: 0 } } as const],
  ]);
  expect(agent.restart({ containerStates }).drain().at(-1)).toMatchObject(PREEMPTED);
});

it('keeps the cause of a kill that is under way, and limits its grace period', () => {
  const agent = new CoreHarness();
  const stopped = agent.start('stopped', graceOf(60_000));
  agent.frame({ kill_task: { framework_id, task_id: { value: 'stopped' } } });
  preempt(agent, 'stopped');
  agent.advance(10_000);
  expect(agent.take('destroy-container')).toHaveLength(1);
  agent.terminate(stopped, { waitStatus: 9 });
  expect(agent.drain().map(({ reason, state }) => [state, reason])).toEqual([['TASK_KILLED', undefined]]);
  const late = agent.start('late', { max_completion_time: { nanoseconds: 1e9 } });
  agent.advance(1000);
  preempt(agent, 'late');
  agent.terminate(late, { waitStatus: 9 });
  expect(agent.drain().at(-1)?.reason).toBe('REASON_MAX_COMPLETION_TIME_REACHED');
});

it('reports victims and time limits to a new leader', () => {
  const agent = new CoreHarness();
  agent.start('unlimited');
  agent.start('limited', { max_completion_time: { nanoseconds: 60e9 } });
  agent.start('victim', graceOf(8000));
  preempt(agent, 'victim');
  agent.advance(1000);
  agent.join(2);
  expect(agent.sent.findLast(({ reregister }) => reregister)?.reregister?.task_deadlines).toMatchObject([
    { task_id: { value: 'limited' }, remaining_ms: 59_000, preempted: false },
    { task_id: { value: 'victim' }, remaining_ms: 7000, preempted: true },
  ]);
});

/** Starts the tasks t1 and t2 as a group. */
function startGroup(kind: Partial<mesos.ExecutorInfo>): CoreHarness {
  const agent = new CoreHarness();
  const executor = { executor_id, framework_id, ...kind };
  const tasks = ['t1', 't2'].map((id) => taskInfo(id, { executor, ...(kind.command && { command: undefined }) }));
  agent.frame(runTasks(tasks, { executor, launch_executor: true, group: true }));
  for (const { containerId } of agent.launches) {
    agent.post({ kind: 'container-starting', checkpoint: containerCheckpoint(containerId) });
    agent.post({ kind: 'container-launched', containerId, pid: 100 });
  }
  return agent;
}

const terminalOf = (agent: CoreHarness) => agent.drain().filter(({ state }) => state !== 'TASK_KILLING');

it('preempts all tasks of a group', () => {
  const agent = startGroup({ type: 'DEFAULT' });
  preempt(agent, 't1');
  for (const { containerId } of agent.launches) agent.terminate(containerId, { waitStatus: 0 });
  expect(terminalOf(agent)).toMatchObject([PREEMPTED, PREEMPTED]);
});

it("overrides a custom executor's TASK_FINISHED, and destroys the executor if it ignores a kill", () => {
  const agent = preemptCustomExecutor();
  const containerId = agent.lastLaunch();
  const status = {
    task_id: { value: 't1' },
    state: 'TASK_FINISHED',
    source: 'SOURCE_EXECUTOR',
    uuid: new Uint8Array(16),
  } as const;
  agent.post({ kind: 'executor-call', id: 2, call: { framework_id, executor_id, type: 'UPDATE', update: { status } } });
  expect(terminalOf(agent)).toMatchObject([{ ...PREEMPTED, uuid: status.uuid }]);
  agent.advance(10_000);
  expect(agent.take('destroy-container')).not.toEqual([]);
  agent.terminate(containerId, { waitStatus: 9 });
  expect(terminalOf(agent)).toMatchObject([PREEMPTED]);
});

function subscribe(agent: CoreHarness): void {
  agent.post({ kind: 'executor-call', id: 1, call: { framework_id, executor_id, type: 'SUBSCRIBE', subscribe: {} } });
}

let updates = 0;

function report(agent: CoreHarness, state: mesos.TaskState, tasks = ['t1', 't2']): void {
  for (const value of tasks) {
    const uuid = new Uint8Array(16).fill(++updates);
    const update = { status: { task_id: { value }, state, source: 'SOURCE_EXECUTOR', uuid } } as const;
    agent.post({ kind: 'executor-call', id: 2, call: { framework_id, executor_id, type: 'UPDATE', update } });
  }
}

const takeEvents = (agent: CoreHarness) => agent.take('send-to-executor').map(({ event }) => event.type);

function preemptCustomExecutor(): CoreHarness {
  const agent = startGroup({ command: { value: 'executor' } });
  subscribe(agent);
  agent.post({ kind: 'container-resized', containerId: agent.lastLaunch(), failure: undefined });
  report(agent, 'TASK_RUNNING');
  preempt(agent, 't1');
  return agent;
}

it.each([
  [1000, 5000],
  [9000, 1000],
])('gives a custom executor that kills its last task after %i ms another %i ms to shut down', (killMs, shutdownMs) => {
  const agent = preemptCustomExecutor();
  report(agent, 'TASK_KILLED', ['t1']);
  agent.advance(killMs);
  expect(takeEvents(agent)).not.toContain('SHUTDOWN');
  report(agent, 'TASK_KILLED', ['t2']);
  expect(takeEvents(agent)).toContain('SHUTDOWN');
  agent.advance(shutdownMs - 1);
  expect(agent.take('destroy-container')).toEqual([]);
  agent.advance(1);
  expect(agent.take('destroy-container')).toHaveLength(1);
});

it('lets a preempted custom executor continue its kills after an agent restart', () => {
  const before = preemptCustomExecutor();
  const agent = before.restart({ containerStates: new Map([[before.lastLaunch(), { state: 'running', pid: 100 }]]) });
  subscribe(agent);
  expect(takeEvents(agent)).toEqual(['SUBSCRIBED', 'KILL', 'KILL']);
  agent.advance(10_000);
  expect(agent.take('destroy-container')).toHaveLength(1);
});

it('shuts a preempted custom executor down at once if its framework is removed', () => {
  const agent = preemptCustomExecutor();
  takeEvents(agent);
  agent.frame({ shutdown_framework: { framework_id } });
  expect(takeEvents(agent)).toEqual(['SHUTDOWN']);
});

it('does not forward a TASK_FINISHED that follows an acknowledged TASK_KILLED', () => {
  const agent = preemptCustomExecutor();
  report(agent, 'TASK_KILLED');
  expect(agent.drain()).toMatchObject([PREEMPTED, PREEMPTED]);
  report(agent, 'TASK_FINISHED');
  expect(agent.drain()).toEqual([]);
});
