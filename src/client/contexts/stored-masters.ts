/** Per-context cache of the masters that a cluster has reported, stored next to the configuration file. */
import { dirname, join } from 'node:path';
import { isRejection } from '../../base/rejection.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { type Address, formatAddress, parseAddress } from '../../net/address.js';
import { readLearnedMasters } from '../../net/learned-masters.js';
import { configPath } from './choose-cluster.js';
import type { ClusterContext } from './contexts.js';

export type ContextNameAndMasters = Pick<ClusterContext, 'masters' | 'name'>;

export interface StoredMasters {
  /** Addresses of the discovered masters, as HOST:PORT. */
  readonly learned: readonly string[];
  /** Time when the next refresh of the list is due, in Unix milliseconds. */
  readonly refreshAtMs: number;
}

export function storedMastersPath({ name }: ContextNameAndMasters, env: NodeJS.ProcessEnv): string {
  return join(dirname(configPath(env)), `${name}.masters.json`);
}

/** Reads a context's cached masters. A missing or corrupt file is treated as empty; the next command replaces it. */
export function readStoredMasters(context: ContextNameAndMasters, env: NodeJS.ProcessEnv): StoredMasters {
  try {
    const stored = JSON.parse(readTextFileSync(storedMastersPath(context, env)));
    const learned = readLearnedMasters(stored, context.masters.map(formatAddress));
    return { learned, refreshAtMs: Number(stored.refresh_at_ms) || 0 };
  } catch {
    return { learned: [], refreshAtMs: 0 };
  }
}

export function serializeStoredMasters(
  { masters }: ContextNameAndMasters,
  { learned, refreshAtMs }: StoredMasters,
): string {
  return `${JSON.stringify({ configured: masters.map(formatAddress), learned, refresh_at_ms: refreshAtMs })}\n`;
}

/** Returns the configured masters of a context, followed by the learned ones. */
export function listKnownMasters(context: ContextNameAndMasters, env: NodeJS.ProcessEnv): readonly Address[] {
  const configured = new Set(context.masters.map(formatAddress));
  const others = readStoredMasters(context, env).learned.filter((address) => !configured.has(address));
  const parsed = others.map((address) => parseAddress(address));
  return [...context.masters, ...parsed.flatMap((address) => (isRejection(address) ? [] : [address]))];
}
