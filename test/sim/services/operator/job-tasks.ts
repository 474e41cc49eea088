/** The tasks of a job whose command never exits, so that only the job's timeout ends them. */
import { runIdFromTaskId } from '../../../../src/services/records/run-id.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { jobSpec } from '../job-simulation.js';
import type { ServicesSimulation } from '../services-simulation.js';
import { Violation } from './reference-model.js';

const JOB_TIMEOUT_SECONDS = 25;
/** Far below the 30 s after which the scheduler retries a KILL anyway. */
const KILL_DELAY_MS = 3_000;

export class JobTasks {
  /** Running tasks, by task id. */
  readonly #running = new Map<string, { readonly agent: string; readonly timeoutAtMs: number }>();
  /** When each agent last connected to the master. A disconnected agent has no entry. */
  readonly #connectedAtMs = new Map<string, number>();

  constructor(private readonly world: ServicesSimulation) {}

  startRun(): void {
    const spec = jobSpec([], { timeoutSeconds: JOB_TIMEOUT_SECONDS });
    this.world.submitJobChange({ type: 'put-job', spec });
    this.world.submitJobChange({ type: 'run-job', jobId: spec.id });
  }

  setConnected(agent: string, isConnected: boolean): void {
    if (!isConnected) this.#connectedAtMs.delete(agent);
    else if (!this.#connectedAtMs.has(agent)) this.#connectedAtMs.set(agent, this.world.elapsedMs);
  }

  owns({ task_id }: mesos.TaskInfo): boolean {
    return runIdFromTaskId(task_id.value) !== undefined;
  }

  /** Call it after the master has handled the launch. */
  start({ agent_id, task_id: { value: id } }: mesos.TaskInfo): void {
    const { cluster, elapsedMs } = this.world;
    if (!cluster.tasks.has(id)) return;
    this.#running.set(id, { agent: agent_id.value, timeoutAtMs: elapsedMs + JOB_TIMEOUT_SECONDS * 1000 });
    cluster.update(id, 'TASK_RUNNING');
  }

  /** The master drops the KILL if the task's agent is disconnected. */
  kill(taskId: string): void {
    const task = this.#running.get(taskId);
    if (task === undefined || !this.#connectedAtMs.has(task.agent)) return;
    this.#running.delete(taskId);
    this.world.cluster.update(taskId, 'TASK_KILLED');
  }

  checkTimeouts(): void {
    for (const [id, { agent, timeoutAtMs }] of this.#running) {
      const dueMs = Math.max(timeoutAtMs, this.#connectedAtMs.get(agent) ?? Number.POSITIVE_INFINITY);
      if (this.world.elapsedMs > dueMs + KILL_DELAY_MS)
        throw new Violation('job timeout', `${id} still runs after its timeout, although ${agent} is connected`);
    }
  }
}
