/** Simulates the runs of one job, and addresses their tasks by array index or rank. A single run has index 0. */
import { assertPresent } from '../../../src/base/assert.js';
import type { Run, RunMember } from '../../../src/services/records/jobs.js';
import { splitMemberId, unitIdFromTaskId } from '../../../src/services/records/run-id.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import type { FakeTask } from './cluster.js';
import { JobSimulation, jobSpec } from './job-simulation.js';

export const PREEMPTED = { reason: 'REASON_CONTAINER_PREEMPTED', message: 'Preempted for /web' } as const;

export function indexOfTask(taskId: string): number {
  return splitMemberId(unitIdFromTaskId(taskId)).index ?? 0;
}

export class MemberSimulation extends JobSimulation {
  /** Defines the job, starts a run, and moves the launched tasks to TASK_RUNNING. */
  start(spec: Partial<RunSpec>, account?: string): this {
    this.answerTo({ type: 'put-job', spec: jobSpec([], { mem: 0, ...spec }) });
    this.answerTo({ type: 'run-job', jobId: 'report', account });
    return this.wait(0);
  }

  /** Advances the time by at least the interval between two REVIVEs, and moves the launched tasks to TASK_RUNNING. */
  wait(seconds: number): this {
    this.advance(seconds * 1000 + 20);
    this.begin();
    return this;
  }

  takeOver(): this {
    this.restart();
    return this.wait(0);
  }

  end(index: number, state: mesos.TaskState, more?: Partial<mesos.TaskStatus>): this {
    this.cluster.update(this.taskOf(index).id, state, more);
    return this.wait(0);
  }

  exit(index: number, status: number): this {
    const message = `Command exited with status ${status}`;
    return this.end(index, status === 0 ? 'TASK_FINISHED' : 'TASK_FAILED', { message });
  }

  /** Lets all tasks succeed until no further one is launched. */
  succeed(): this {
    while (this.wait(0).active.length > 0) this.finish('TASK_FINISHED');
    return this;
  }

  taskOf(index: number): FakeTask {
    const task = this.#liveTasks.find(({ id }) => indexOfTask(id) === index);
    return assertPresent(task, `index ${index} must have a task`);
  }

  /** The indexes that have a live task in the cluster. */
  get active(): readonly number[] {
    return this.#liveTasks.map(({ id }) => indexOfTask(id)).sort((a, b) => a - b);
  }

  get newest(): Run {
    return assertPresent(this.runs[0], 'the job must have a run');
  }

  members(fromIndex?: number): readonly RunMember[] {
    return [...this.core.jobs.membersOf(this.newest.id, fromIndex)];
  }

  /** The kinds of the stored records of active runs, members and outcomes. */
  get storedKinds(): readonly string[] {
    return [...this.stored.values()].map(({ kind }) => kind).filter((kind) => /^(run|member|outcomes)$/.test(kind));
  }

  get #liveTasks(): readonly FakeTask[] {
    return [...this.cluster.tasks.values()].filter(({ state }) => !isTerminal(state));
  }
}
