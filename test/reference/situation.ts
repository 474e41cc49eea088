/** The inputs from which random events are generated. */
import type { TrackedAllocation } from '../golden/allocator/interpreter.js';

/** The cluster state at the time an event is generated. */
export interface Situation {
  readonly agents: ReadonlySet<string>;
  readonly frameworks: ReadonlyMap<string, readonly string[]>;
  readonly holdings: readonly Readonly<TrackedAllocation>[];
  /** The ids of agents with scheduled maintenance. */
  readonly underMaintenance: readonly string[];
  /** The ids of all existing volumes, to avoid creating duplicates. */
  readonly volumes: ReadonlySet<string>;
}

export type Numbers = readonly [first: number, second: number, third: number];
/** Generates an event's command lines. Returns none if the event does not apply to the current state. */
export type Event = (numbers: Numbers, situation: Situation) => readonly string[];
