/** The allocator's interface for the rules that apply while batch work waits (DESIGN.md, "Sharing with batch work"). */
import type { Resources } from '../resources/resources.js';

export interface SharedTask {
  readonly frameworkId: string;
  readonly agentId: string;
  /** A replacement usually has the same name. */
  readonly name: string;
  /** Whether the task is known to be long-running. */
  readonly isService?: boolean | undefined;
  /** The role-tagged resources, including those of an executor that starts or exits with the task. */
  readonly resources: Resources;
}

/** `killed` is by the task's own framework. A task that is `removed` by preemption or with its agent has no place. */
export type TaskOutcome = 'failed' | 'killed' | 'finished' | 'removed';

export interface AllocatorSharing {
  /** Whether the caller must start another run within a second. That run needs no agents. */
  readonly needsRun: boolean;
  /** Records whether batch runs wait for the framework's offers in the role. */
  setHasRuns(frameworkId: string, role: string, hasRuns: boolean): void;
  /** Records that the framework's tasks or executors have taken (1) or released (-1) role-tagged resources. */
  countUse(frameworkId: string, resources: Resources, sign: 1 | -1): void;
  /** Returns what a turn has collected on the agent, including the part that is on offer. */
  turnOn(agentId: string): Resources;
  /** Records a task that was launched, or that an agent has reported. */
  onTaskAdded(task: SharedTask, nowMs: number): void;
  /** Records the end of a task before `countUse` does. `ranMs` is the time since its launch. */
  onTaskEnded(task: SharedTask, end: { readonly outcome: TaskOutcome; readonly ranMs: number }, nowMs: number): void;
}
