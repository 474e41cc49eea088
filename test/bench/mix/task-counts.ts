/** Counts tasks where they run, at the agents, so that measuring costs the masters nothing and does not rely on them. */
import type { EmulatedTask } from '../../../src/daemon/emulator/emulated-agent.js';
import { unitIdFromTaskId } from '../../../src/services/records/run-id.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { COMPETITOR } from './competitor.js';

/** Returns the name of a task's app, job or framework. */
export function ownerOf({ id }: EmulatedTask): string {
  return id.slice(0, id.indexOf('.'));
}

export class TaskCounts {
  readonly started = { apps: 0, batch: 0, competitor: 0 };
  /** The instances that each app should have. Apps that cannot get all of theirs are absent. */
  readonly wanted = new Map<string, number>();
  /** The launches beyond an app's instances, which a rollout also causes, or of a batch task that runs or has finished. */
  readonly surplus: EmulatedTask[] = [];
  readonly #active = new Map<string, number>();
  readonly #failures = new Map<string, number>();
  readonly #running = new Map<string, Set<EmulatedTask>>();
  /** The newest attempt of each batch task. */
  readonly #attempts = new Map<string, EmulatedTask>();

  onTaskState(task: EmulatedTask): void {
    const owner = ownerOf(task);
    const isBatch = owner.startsWith('job');
    if (task.state === 'TASK_RUNNING') {
      this.#running.set(owner, (this.#running.get(owner) ?? new Set<EmulatedTask>()).add(task));
      if (owner === COMPETITOR) this.started.competitor += 1;
      else this.started[isBatch ? 'batch' : 'apps'] += 1;
      return;
    }
    if (task.state === 'TASK_FAILED') this.#failures.set(owner, this.failuresOf(owner) + 1);
    const active = (this.#active.get(owner) ?? 0) + (isTerminal(task.state) ? -1 : 1);
    this.#active.set(owner, active);
    if (isTerminal(task.state)) this.#running.get(owner)?.delete(task);
    else if (isBatch ? this.#noteAttempt(task) : active > (this.wanted.get(owner) ?? active)) this.surplus.push(task);
  }

  runningOf(owner: string): number {
    return this.#running.get(owner)?.size ?? 0;
  }

  failuresOf(owner: string): number {
    return this.#failures.get(owner) ?? 0;
  }

  tasksOf(owner: string): EmulatedTask[] {
    return [...(this.#running.get(owner) ?? [])];
  }

  runningTasks(): EmulatedTask[] {
    return [...this.#running.values()].flatMap((tasks) => [...tasks]);
  }

  /** Counts the running instances of some apps, each up to its given number. */
  countUpTo(wanted: ReadonlyMap<string, number>): number {
    let count = 0;
    for (const [name, instances] of wanted) count += Math.min(instances, this.runningOf(name));
    return count;
  }

  /** Returns whether the previous attempt is still active or has finished. */
  #noteAttempt(task: EmulatedTask): boolean {
    const key = unitIdFromTaskId(task.id);
    const state = this.#attempts.get(key)?.state;
    this.#attempts.set(key, task);
    return state !== undefined && (state === 'TASK_FINISHED' || !isTerminal(state));
  }
}
