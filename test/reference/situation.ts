/** What an event of a random sequence is made from. */
import type { Holding } from '../golden/allocator/interpreter.js';

/** What is there when an event is chosen. */
export interface Situation {
  readonly agents: ReadonlySet<string>;
  readonly frameworks: ReadonlyMap<string, readonly string[]>;
  readonly holdings: readonly Readonly<Holding>[];
  /** Agents. */
  readonly underMaintenance: readonly string[];
  /** Ids of the volumes on all agents: none is made twice. */
  readonly volumes: ReadonlySet<string>;
}

export type Numbers = readonly [first: number, second: number, third: number];
/** The command lines of an event; none: there is nothing to do it with. */
export type Event = (numbers: Numbers, situation: Situation) => readonly string[];
