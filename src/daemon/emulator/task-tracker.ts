/** Tracks the tasks of one emulated framework and reports each outcome to the workload exactly once. Pure. */
import type * as mesos from '../../wire/gen/mesos.js';
import { isTerminal } from '../../wire/task-state.js';
import type { Workload } from './workload.js';

interface Launch {
  readonly agent_id: mesos.AgentID;
  readonly atMs: number;
  /** Whether the agent has reported TASK_STARTING. */
  hasBegun: boolean;
}

/** States of one framework's tasks according to the agents, by task id. */
export type AgentTaskStates = ReadonlyMap<string, mesos.TaskState>;

export class EmulatedTaskTracker {
  readonly #workload: Workload;
  /** Unconfirmed launches by task id, oldest first. */
  readonly #launches = new Map<string, Launch>();
  readonly #running = new Map<string, mesos.AgentID>();
  readonly #twice = new Set<string>();

  constructor(workload: Workload) {
    this.#workload = workload;
  }

  onLaunch(id: string, agent_id: mesos.AgentID, nowMs: number): void {
    this.#launches.set(id, { agent_id, atMs: nowMs, hasBegun: false });
    this.#workload.onLaunch(nowMs);
  }

  /** Applies a status update. Returns the outcome if the update resolves a pending launch. */
  onUpdate(status: mesos.TaskStatus, nowMs: number): 'started' | 'dropped' | undefined {
    const { agent_id, state, task_id, uuid } = status;
    const id = task_id.value;
    const launch = this.#launches.get(id);
    const outcome = launch && this.#resolveLaunch(id, launch, state, nowMs);
    // An update without a UUID comes from the master, not from an agent.
    if (state === 'TASK_RUNNING' && uuid !== undefined && this.#running.get(id)?.value !== agent_id?.value)
      this.#ranTwice(id);
    if (isTerminal(state) && this.#running.delete(id)) this.#workload.onEnd(status);
    return outcome;
  }

  /** Returns unconfirmed launches from before `ms`, oldest first. */
  launchedBefore(ms: number, limit: number): { task_id: mesos.TaskID; agent_id: mesos.AgentID }[] {
    const tasks = [];
    for (const [value, { agent_id, atMs }] of this.#launches) {
      if (atMs >= ms || tasks.length === limit) break;
      tasks.push({ task_id: { value }, agent_id });
    }
    return tasks;
  }

  /**
   * Compares with the agents' tasks at the end of the run. A running task that no agent has is lost, because agents
   * keep a task until its terminal update is acknowledged.
   */
  audit(held: AgentTaskStates, nowMs: number): void {
    for (const id of this.#running.keys())
      if (!held.has(id) && this.#running.delete(id)) this.#workload.onEnd({ state: 'TASK_LOST' });
    for (const [id, state] of held)
      if (!isTerminal(state) && !this.#running.has(id) && !this.#launches.has(id)) this.#ranTwice(id);
    for (const { atMs } of this.#launches.values()) this.#workload.unansweredTimes.add(nowMs - atMs);
  }

  #resolveLaunch(id: string, launch: Launch, state: mesos.TaskState, nowMs: number): 'started' | 'dropped' | undefined {
    launch.hasBegun ||= state === 'TASK_STARTING';
    if (state !== 'TASK_RUNNING' && !isTerminal(state)) return undefined;
    const hasRun = state === 'TASK_RUNNING' || state === 'TASK_FINISHED';
    this.#launches.delete(id);
    if (hasRun) this.#workload.launchTimes.add(nowMs - launch.atMs);
    else if (!launch.hasBegun) {
      this.#workload.onDropped();
      return 'dropped';
    }
    this.#workload.onStarted(nowMs);
    this.#running.set(id, launch.agent_id);
    return 'started';
  }

  #ranTwice(id: string): void {
    if (!this.#twice.has(id)) this.#workload.twice += 1;
    this.#twice.add(id);
  }
}
