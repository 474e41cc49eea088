/** Remembers a framework's kills, because the master drops a KILL while it does not know the task to be live. */
import type * as mesos from '../wire/gen/mesos.js';
import { isTerminal } from '../wire/task-state.js';

/** A kill of a task that has long ended is also answered with TASK_LOST, so these entries need a limit. */
const MAX_LOST = 10_000;

/** The kills whose tasks may still run. That includes lost tasks, whose agents can return. */
export class PendingKills {
  readonly #policies = new Map<string, mesos.KillPolicy | undefined>();
  readonly #lost = new Set<string>();

  /** The ids of the tasks that were last reported as lost or unknown, oldest first. */
  get lost(): ReadonlySet<string> {
    return this.#lost;
  }

  add(taskId: string, policy: mesos.KillPolicy | undefined): void {
    this.#lost.delete(taskId);
    this.#policies.set(taskId, policy);
  }

  forget(taskId: string): void {
    this.#lost.delete(taskId);
    this.#policies.delete(taskId);
  }

  policyOf(taskId: string): mesos.KillPolicy | undefined {
    return this.#policies.get(taskId);
  }

  /**
   * Returns whether to repeat the task's KILL. The master reports a task that it has found again with an update of its
   * own, which has no uuid. The executor's updates are no reason to repeat a kill, because an executor may answer each
   * KILL with one.
   */
  onUpdate({ state, task_id: { value: id }, uuid }: mesos.TaskStatus, wasUnreconciled: boolean): boolean {
    if (!this.#policies.has(id)) return false;
    this.#lost.delete(id);
    if (state === 'TASK_LOST' || state === 'TASK_UNKNOWN') {
      const [oldest = id] = this.#lost.add(id);
      if (this.#lost.size > MAX_LOST) this.forget(oldest);
    } else if (isTerminal(state)) this.forget(id);
    else return state !== 'TASK_UNREACHABLE' && (wasUnreconciled || uuid === undefined);
    return false;
  }
}
