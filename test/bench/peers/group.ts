/** Common interface through which benchmarks drive a three-member replicated store. */
import type { Exit } from '../../harness/process.mjs';
import type { LoadResult } from './http-load.js';

export interface Killed {
  /** Time of the kill, from `performance.now()`. */
  readonly at: number;
  readonly exited: Promise<Exit>;
  readonly index: number;
}

export interface Group {
  readonly name: string;
  /** Writes once through any running member. Resolves to true if the write is acknowledged within 250 ms. */
  write(): Promise<boolean>;
  /** Runs `clients` loops of sequential writes of about 256 bytes, directly to the leader where that is cheaper. */
  load(clients: number, seconds: number): Promise<LoadResult>;
  killLeader(): Promise<Killed>;
  restart(index: number): void;
  /** Whether the member is running and knows the leader. */
  isBack(index: number): Promise<boolean>;
  stop(): Promise<void>;
}
