/** The emulator accounts for every task, whichever updates the masters send. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { planEmulation } from '../../../src/cli/tools/emulate/emulation-plan.js';
import { EmulatedTaskTracker } from '../../../src/daemon/emulator/task-tracker.js';
import { Workload } from '../../../src/daemon/emulator/workload.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

/** Creates a tracker with one task, launched on agent a1 at 100 ms. */
function start() {
  const workload = new Workload(planEmulation({ words: [], masterArgs: [], tasks: 1 }, 9999, seededRandom(1)).workload);
  const book = new EmulatedTaskTracker(workload);
  const task_id = { value: 't' };
  book.onLaunch('t', { value: 'a1' }, 100);
  const fromAgent = (state: mesos.TaskState, value = 'a1') =>
    book.onUpdate({ task_id, state, agent_id: { value }, uuid: new Uint8Array(16) }, 300);
  const fromMaster = (state: mesos.TaskState) => book.onUpdate({ task_id, state }, 300);
  const audit = (state?: mesos.TaskState) => {
    book.audit(new Map(state && [['t', state]]), 5_100);
    return workload.tally();
  };
  return { audit, fromAgent, fromMaster, workload };
}

describe('EmulatedTaskTracker', () => {
  it('counts a task once despite duplicate updates', () => {
    const { audit, fromAgent, fromMaster, workload } = start();
    expect(fromMaster('TASK_RUNNING')).toBe('started');
    for (const state of ['TASK_RUNNING', 'TASK_RUNNING', 'TASK_FINISHED', 'TASK_FINISHED'] as const) fromAgent(state);
    expect(audit('TASK_FINISHED')).toMatchObject({ started: 1, finished: 1, running: 0, lost: 0, twice: 0 });
    expect([workload.launchTimes.quantile(1), workload.doneMs, workload.inFlightCount]).toEqual([200, 300, 0]);
  });

  it('counts TASK_LOST as dropped before the task starts, and as lost afterwards', () => {
    const [early, late] = [start(), start()];
    late.fromAgent('TASK_STARTING');
    expect([early, late].map(({ fromMaster }) => fromMaster('TASK_LOST'))).toEqual(['dropped', 'started']);
    expect([early.audit(), late.audit()]).toMatchObject([
      { dropped: 1, lost: 0 },
      { dropped: 0, lost: 1, running: 0 },
    ]);
  });

  it('counts a task as lost if no agent has it in the final audit', () => {
    const { audit, fromAgent } = start();
    fromAgent('TASK_RUNNING');
    expect(audit()).toMatchObject({ lost: 1, running: 0 });
  });

  it('counts a duplicate run if a dropped task reports TASK_RUNNING', () => {
    const { audit, fromAgent, fromMaster } = start();
    fromMaster('TASK_LOST');
    for (const state of ['TASK_RUNNING', 'TASK_RUNNING', 'TASK_FINISHED'] as const) fromAgent(state);
    expect(audit()).toMatchObject({ dropped: 1, twice: 1 });
  });

  it('counts a duplicate run if the audit finds a dropped task running', () => {
    const { audit, fromMaster } = start();
    fromMaster('TASK_LOST');
    expect(audit('TASK_RUNNING').twice).toBe(1);
  });

  it('counts a duplicate run if a second agent reports the task', () => {
    const { audit, fromAgent } = start();
    fromAgent('TASK_RUNNING');
    fromAgent('TASK_RUNNING', 'a2');
    expect(audit('TASK_RUNNING')).toMatchObject({ started: 1, twice: 1 });
  });

  it('reports an unanswered launch with its age', () => {
    expect(start().audit('TASK_RUNNING')).toMatchObject({ twice: 0, unanswered: { count: 1, longestMs: 5_000 } });
  });
});
