/** The masters that an emulation runs against, as it sees them. */
import type { Access } from '../../client/access.js';
import type { HeldToken } from '../security/join-token.js';

export interface Masters {
  /** HOST:PORT of each. */
  readonly addresses: readonly string[];
  /** undefined: their cluster is open. */
  readonly credentials?: Credentials | undefined;
  /** undefined: they are somebody else's, and are left as they were found. */
  readonly own?: MasterProcesses | undefined;
}

/** Of a secured cluster. */
export interface Credentials {
  readonly joinToken: HeldToken;
  readonly operator: Access;
  readonly frameworks: { readonly principal: string; readonly access: Access };
}

/** `kill`: its connections close. `stop`: it falls silent, as a machine does that has lost its power. */
export type LeaderEnd = 'kill' | 'stop';

export interface MasterProcesses {
  usage(): Usage;
  /** Of the largest, after a whole collection; bytes. Only of masters that were started for it. */
  weighHeap(signal: AbortSignal): Promise<number>;
  /** Waits until all are up, so that its loss leaves a majority. */
  findLeader(signal: AbortSignal): Promise<Leader>;
}

export interface Leader {
  /** MasterInfo.id */
  readonly id: string;
  readonly address: string;
  /** One that is killed starts again at once if the others are no majority. */
  end(how: LeaderEnd): void;
  /** It goes on, or starts again. */
  resume(): void;
}

export interface Usage {
  /** Of all processes so far. */
  readonly cpuSeconds: number;
  /** Resident, of each. */
  readonly memoryBytes: readonly number[];
  /** The most that any has had so far. */
  readonly peakBytes: number;
}
