import { describe, expect, it } from 'vitest';
import { applyRunStatus, newRun, placeRun } from '../../../../src/services/jobs/run.js';
import { toRunTasks } from '../../../../src/services/plan/to-resource.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';

const place = { agentId: 'S1', host: 'a1', values: {}, ports: [], launchedAt: 5 };
const placed = placeRun(newRun({ id: 'report.20260101T010000Z', spec: jobSpec([]), dueAt: 0, startBy: 10 }), place);
const status = (state: mesos.TaskState, reason?: mesos.TaskStatus_Reason): mesos.TaskStatus => {
  return { task_id: { value: placed.taskId }, state, reason };
};

describe('the container id of a run', () => {
  const update = { ...status('TASK_RUNNING'), container_status: { container_id: { value: 'c1' } } };

  it('is reported with the agent while the task runs', () => {
    expect(toRunTasks(applyRunStatus(placed, update, 20))).toMatchObject([{ agent_id: 'S1', container_id: 'c1' }]);
  });

  it.each([0, 1])('is not stored once the task has failed, with %i retries', (retries) => {
    const spec = { ...placed.spec, run: { ...placed.spec.run, retries } };
    const running = applyRunStatus({ ...placed, spec }, update, 20);
    expect(applyRunStatus(running, status('TASK_FAILED'), 30).containerId).toBeUndefined();
  });
});

describe('a run without retries', () => {
  it.each<[mesos.TaskState, mesos.TaskStatus_Reason | undefined, string, string]>([
    ['TASK_DROPPED', undefined, 'waiting', 'failed'],
    ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED', 'failed', 'failed'],
    ['TASK_LOST', 'REASON_INVALID_OFFERS', 'waiting', 'failed'],
    ['TASK_GONE', 'REASON_RECONCILIATION', 'waiting', 'failed'],
    ['TASK_GONE', 'REASON_AGENT_REREGISTERED', 'failed', 'failed'],
    ['TASK_GONE_BY_OPERATOR', 'REASON_RECONCILIATION', 'failed', 'failed'],
    ['TASK_UNKNOWN', 'REASON_RECONCILIATION', 'failed', 'failed'],
    ['TASK_KILLED', undefined, 'failed', 'failed'],
    ['TASK_FINISHED', 'REASON_RECONCILIATION', 'succeeded', 'succeeded'],
  ])('on %s (%s) is %s if the agent never confirmed the task, and otherwise %s', (state, reason, before, after) => {
    const seen = applyRunStatus(placed, status('TASK_STARTING'), 20);
    expect([placed, seen].map((run) => applyRunStatus(run, status(state, reason), 30).state)).toEqual([before, after]);
  });

  it('relaunches a dropped task under a new id without using an attempt', () => {
    const again = applyRunStatus(placed, status('TASK_DROPPED'), 30);
    expect([placed.taskId, again.taskId, again.attempt]).toEqual([
      'report.20260101T010000Z.1',
      'report.20260101T010000Z.2',
      1,
    ]);
  });

  it("does not take TASK_STAGING or TASK_UNREACHABLE as the agent's confirmation of the task", () => {
    expect(applyRunStatus(placed, status('TASK_STAGING'), 20)).toBe(placed);
    expect(applyRunStatus(placed, status('TASK_UNREACHABLE'), 20)).toEqual({ ...placed, isAgentLost: true });
  });
});
