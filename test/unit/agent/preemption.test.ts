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
  const agent = startGroup({ command: { value: 'executor' } });
  const containerId = agent.lastLaunch();
  agent.post({ kind: 'executor-call', id: 1, call: { framework_id, executor_id, type: 'SUBSCRIBE', subscribe: {} } });
  agent.post({ kind: 'container-resized', containerId, failure: undefined });
  preempt(agent, 't1');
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
