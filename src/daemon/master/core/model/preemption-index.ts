/**
 * What claims need to know about the tasks that hold resources. A task has entries only if it has one of the labels of
 * wire/claims.ts, the id of an app task, a time limit or a preemptible role.
 */
import type { Resources } from '../../../../offers/resources/resources.js';
import { parentRole } from '../../../../offers/resources/roles.js';
import type { AgentFeatures } from '../../../../wire/agent-features.js';
import {
  BORROWS_LABEL,
  EXPECTED_SECONDS_LABEL,
  GANG_LABEL,
  LONG_RUNNING_LABEL,
  MAX_TIME_LIMIT_SECONDS,
  PREEMPTIBLE_LABEL,
  PRIORITY,
  PRIORITY_LABEL,
} from '../../../../wire/claims.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import { DEFAULT_ROLE } from '../../../../wire/validation/roles.js';
import type { ExecutorRecord } from './agent-allocation.js';
import type { Revisioned } from './paged.js';
import type { TaskRecord } from './task.js';

/** Matches the tasks of apps and pods. Those that Marathon or an earlier release has launched have no labels for claims. */
const APP_TASK_ID = /\.instance-[0-9a-f-]{36}\./;

/** The preemptible tasks of one role and priority. */
interface PriorityClass {
  readonly role: string;
  readonly priority: number;
  readonly tasks: TaskGroups;
}

/** Tasks grouped by a key, such as their agent's id. Empty groups are deleted. */
class TaskGroups extends Map<string, Set<TaskRecord>> {
  add(key: string, task: TaskRecord): void {
    this.set(key, (this.get(key) ?? new Set<TaskRecord>()).add(task));
  }

  remove(key: string, task: TaskRecord): void {
    const tasks = this.get(key);
    if (tasks?.delete(task) === true && tasks.size === 0) this.delete(key);
  }
}

export class PreemptionIndex {
  /** The roles that an operator has marked. After a change, the caller adds all tasks again. */
  preemptibleRoles: ReadonlySet<string> = new Set();
  /** Long-running tasks by agent id. */
  readonly longRunning = new TaskGroups();
  /** The cached resources of each agent's long-running tasks and their executors, valid for one agent revision. */
  readonly longRunningSums = new WeakMap<Revisioned, Revisioned & { readonly sum: Resources }>();
  /** When each task is expected to have terminated, in Unix ms. */
  readonly deadlines = new Map<TaskRecord, number>();
  /** Each executor's estimated start time, in Unix ms: the earliest launch of its tasks that `listUses` has seen. */
  readonly executorStarts = new WeakMap<ExecutorRecord, number>();
  /** The victims that still hold resources. The value is set for the tasks that this leader has preempted. */
  readonly terminating = new Map<TaskRecord | ExecutorRecord, link.Preemption | undefined>();
  /**
   * The tasks that may use lent resources (see `isBorrower`). Insert a task into this set before passing it to `add()`.
   */
  readonly borrowers = new Set<TaskRecord>();
  /** The tasks for which their own framework has sent KILL. */
  readonly killedByFramework = new WeakSet<TaskRecord>();
  isRecallScheduled = false;
  isDisplacedCheckScheduled = false;
  readonly #classes = new Map<string, PriorityClass>();
  readonly #classOf = new Map<TaskRecord, PriorityClass>();
  readonly #gangs = new TaskGroups();
  readonly #gangOf = new Map<TaskRecord, string>();

  /**
   * Indexes a task, or updates its entries. `currentPriority` overrides its label. `isMarked` is true if the operator has
   * marked its framework's tasks as long-running.
   */
  add(task: TaskRecord, currentPriority = this.#classOf.get(task)?.priority, isMarked = false): void {
    this.#removeFromClass(task);
    const { labels } = task;
    const longRunning = findLabel(labels, LONG_RUNNING_LABEL);
    if (longRunning === undefined ? isMarked || APP_TASK_ID.test(task.id) : longRunning === 'true')
      this.longRunning.add(task.agentId, task);
    if (labels === undefined && this.preemptibleRoles.size === 0) return;
    const role = task.resources.allocationRole ?? DEFAULT_ROLE;
    this.#addEstimate(task, Number(findLabel(labels, EXPECTED_SECONDS_LABEL)));
    const gangName = findLabel(labels, GANG_LABEL);
    if (gangName) {
      // The key includes the role so that a task cannot join the gang of another team that uses the same framework. It
      // includes the borrower flag so that an ordinary gang member cannot shield borrowers from preemption.
      const gang = `${task.frameworkId} ${role} ${this.borrowers.has(task)} ${gangName}`;
      this.#gangs.add(gang, task);
      this.#gangOf.set(task, gang);
    }
    if (findLabel(labels, PREEMPTIBLE_LABEL) !== 'true' && !this.#isMarked(role)) return;
    const priority = currentPriority ?? parsePriority(findLabel(labels, PRIORITY_LABEL));
    const key = `${role} ${priority}`;
    const priorityClass = this.#classes.get(key) ?? { role, priority, tasks: new TaskGroups() };
    priorityClass.tasks.add(task.agentId, task);
    this.#classes.set(key, priorityClass);
    this.#classOf.set(task, priorityClass);
  }

  remove(task: TaskRecord): void {
    this.#removeFromClass(task);
    this.longRunning.remove(task.agentId, task);
    this.deadlines.delete(task);
    this.terminating.delete(task);
    this.#gangs.remove(this.#gangOf.get(task) ?? '', task);
    this.#gangOf.delete(task);
  }

  /** Postpones the task's deadline, if it has one and is not being preempted, until `seconds` after its launch. */
  extend(task: TaskRecord, seconds: number, now: number): void {
    const deadline = this.deadlines.get(task);
    if (deadline === undefined || this.terminating.has(task)) return;
    this.deadlines.set(task, Math.max(deadline, (task.launchedAtUnixMs ?? now) + seconds * 1000));
  }

  classes(): readonly PriorityClass[] {
    return [...this.#classes.values()];
  }

  /** Returns undefined if the task is not preemptible. */
  classOf(task: TaskRecord): PriorityClass | undefined {
    return this.#classOf.get(task);
  }

  gangOf(task: TaskRecord): ReadonlySet<TaskRecord> | undefined {
    return this.#gangs.get(this.#gangOf.get(task) ?? '');
  }

  #addEstimate(task: TaskRecord, seconds: number): void {
    if (!(seconds > 0 && seconds < MAX_TIME_LIMIT_SECONDS) || task.launchedAtUnixMs === undefined) return;
    if (!this.deadlines.has(task)) this.deadlines.set(task, task.launchedAtUnixMs + seconds * 1000);
  }

  #isMarked(role: string | undefined): boolean {
    return role !== undefined && (this.preemptibleRoles.has(role) || this.#isMarked(parentRole(role)));
  }

  #removeFromClass(task: TaskRecord): void {
    const priorityClass = this.#classOf.get(task);
    if (priorityClass === undefined) return;
    const { priority, role, tasks } = priorityClass;
    this.#classOf.delete(task);
    tasks.remove(task.agentId, task);
    if (tasks.size === 0) this.#classes.delete(`${role} ${priority}`);
  }
}

/**
 * Whether the task may use lent resources. It must be labelled as borrowing and as preemptible, have no executor id and
 * no persistent volumes, and run on an agent that supports preemption.
 */
export function isBorrower(
  { executorId, labels, resources }: Pick<TaskRecord, 'executorId' | 'labels' | 'resources'>,
  agent: { readonly features: AgentFeatures },
): boolean {
  return (
    findLabel(labels, BORROWS_LABEL) === 'true' &&
    findLabel(labels, PREEMPTIBLE_LABEL) === 'true' &&
    executorId === undefined &&
    agent.features.preemption === true &&
    resources.persistentVolumes().isEmpty
  );
}

function findLabel(labels: TaskRecord['labels'], name: string): string | undefined {
  return labels?.find(({ key }) => key === name)?.value;
}

function parsePriority(text: string | undefined): number {
  const value = Number(text);
  return Number.isInteger(value) && value >= PRIORITY.min && value <= PRIORITY.max ? value : PRIORITY.default;
}
