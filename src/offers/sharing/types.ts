/** The allocator's interface for the rules that apply while batch work waits (DESIGN.md, "Sharing with batch work"). */
import type { Resources } from '../resources/resources.js';

export interface SharedTask {
  readonly frameworkId: string;
  readonly agentId: string;
  /** A replacement usually has the same name. */
  readonly name: string;
  /** True if an agent has reported the task, which is then not a launch. */
  readonly isReported?: boolean | undefined;
  /** Whether the task is known to be long-running. */
  readonly isService?: boolean | undefined;
  /** The role-tagged resources, including those of an executor that starts or exits with the task. */
  readonly resources: Resources;
}

/** `killed` is by the task's own framework. A task that is `preempted`, or `removed` with its agent, has no place. */
export type TaskOutcome = 'failed' | 'killed' | 'finished' | 'removed' | 'preempted';

/** `removed` includes drains. A new leader presumes `unknown` losses, because it has no record of earlier ones. */
export type LossCause = Exclude<TaskOutcome, 'preempted'> | 'unknown';

export interface Loss {
  readonly name: string;
  readonly agentId: string;
  readonly cause: LossCause;
  /** The untagged resources that the task had, with those of its executor. */
  readonly resources: Resources;
  readonly atMs: number;
  /**
   * Whether the framework may well not want it back once it has no place: it was killed, as in a scale-down, it finished
   * while it was too young to be told from a batch task, or it is only presumed.
   */
  readonly isDoubtful: boolean;
}

/** Whether a framework has an outstanding offer in the role on the agent. */
export type OfferLookup = (frameworkId: string, role: string, agentId: string) => boolean;

export interface TurnState {
  readonly fairShare: number;
  /** Whether the framework has its fair share, and no guarantee has room for another of its tasks. */
  readonly isAboveShare: boolean;
  /** The earliest start of the next turn if the framework wants offers. Undefined while it has a turn. */
  readonly nextTurnInMs: number | undefined;
}

/** What the rules of sharing mean for a framework in one role. Shares are dominant shares. */
export interface SharingState extends TurnState {
  readonly role: string;
  /** Unless this is true, nothing is kept except after a preemption. */
  readonly isBatchWaiting: boolean;
  /** The share of its tasks and executors. */
  readonly usedShare: number;
  /** The lost tasks that are not replaced yet, without the presumed ones. Their resources are untagged. */
  readonly lost: readonly {
    readonly name: string;
    readonly agentId: string;
    readonly cause: Exclude<LossCause, 'unknown'>;
    readonly resources: Resources;
    readonly ageMs: number;
    readonly hasPlace: boolean;
  }[];
  /** Its places and turns. A `replacement` is a turn for a lost task. `secured` includes what is on offer. */
  readonly kept: readonly {
    readonly agentId: string;
    readonly kind: 'place' | 'replacement' | 'turn';
    readonly secured: Resources;
    readonly isOffered: boolean;
  }[];
}

/** The tasks of one framework and role that a drain or the loss of an agent has ended, and that are not replaced yet. */
export interface DisplacedTasks {
  readonly frameworkId: string;
  readonly role: string;
  readonly pinnedAgentIds: readonly string[];
  /**
   * The caller subtracts each preemption. Each task adds one, and so does each replacement, because it may have taken the
   * room that was made for a larger task. There are never more than tasks.
   */
  preemptionsLeft: number;
  /** Returns the tasks for which `isDue` holds, at most as many as may have turns, and those with the most CPUs first. */
  listDue(nowMs: number): readonly Loss[];
  /** Whether the task has been missing for long enough, and its framework wants offers and has no claims. */
  isDue(loss: Loss, nowMs: number): boolean;
  /** Returns what a replacement needs, as the piece of a claim: any ports, and reserved or unreserved resources. */
  pieceOf(loss: Loss): Resources;
  /** Returns the names of what the agent would lack for `size` if tasks released `freed`. Places do not count as free. */
  listLacking(agentId: string, size: Resources, freed: Resources): readonly string[];
  /** Gives the framework a turn on the agent that lasts at least `PIN_MS`. Returns whether a limit keeps it below `size`. */
  pin(agentId: string, size: Resources, nowMs: number): boolean;
}

export interface AllocatorSharing {
  /** Whether runs or claims wait. */
  readonly isBatchWaiting: boolean;
  /** Whether `listDisplaced` may return anything. */
  readonly hasDisplaced: boolean;
  listDisplaced(nowMs: number): readonly DisplacedTasks[];
  /** Whether a turn on the agent collects resources for displaced tasks. */
  isPinned(agentId: string): boolean;
  /** Whether the caller must start another run within a second. That run needs no agents. */
  readonly needsRun: boolean;
  /** Sets how the allocator finds a framework's offer, which it rescinds before it makes another one from a keep. */
  findOffersWith(lookup: OfferLookup): void;
  /** Returns the state of each of the framework's roles. This takes time linear in the number of its losses and keeps. */
  describe(frameworkId: string, nowMs: number): readonly SharingState[];
  /** Records the first subscription of a framework that an earlier leader has served. */
  onRecovered(frameworkId: string, nowMs: number): void;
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
