/** What an agent and the process that fetches for one task say to each other. */
import type { FetchItem } from './fetch-plan.js';

export interface FetchJob {
  readonly items: readonly (FetchItem & { readonly cache?: CachePlace | undefined })[];
  readonly sandboxDir: string;
  /** Whom the files belong to, and who reads and writes them; undefined: as the agent. */
  readonly user: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] } | undefined;
  readonly stallTimeoutMs: number;
}

/** A file of the cache: to be taken from there, or to be put there. */
export interface CachePlace {
  readonly path: string;
  readonly isFilled: boolean;
  /** Permission bits of a cached local file. The file in the cache is always private to the agent. */
  readonly mode?: number | undefined;
}

export type FetchOrder =
  | { readonly kind: 'fetch'; readonly job: FetchJob }
  /** To `may-cache` and `no-room`. */
  | { readonly kind: 'answer'; readonly isYes: boolean };

export type FetchReport =
  /** The first: it waits for its job. */
  | { readonly kind: 'ready' }
  /** Sent again and again, also where nothing moves. */
  | { readonly kind: 'progress'; readonly progress: FetchProgress }
  /** The file is there; is there room for it in the cache? */
  | { readonly kind: 'may-cache'; readonly path: string; readonly bytes: number }
  | { readonly kind: 'cached'; readonly path: string; readonly mode?: number | undefined }
  /** The disk is full; could room be made? */
  | { readonly kind: 'no-room' }
  /** For the log of the agent. */
  | { readonly kind: 'note'; readonly text: string }
  | { readonly kind: 'done' }
  | { readonly kind: 'failed'; readonly message: string };

export interface FetchProgress {
  readonly uri: string;
  /** Files that are there already, and how many there will be. */
  readonly done: number;
  readonly count: number;
  readonly bytes: number;
  /** Where the source tells it. */
  readonly totalBytes?: number | undefined;
}
