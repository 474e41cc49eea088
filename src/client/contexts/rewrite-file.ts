/**
 * Atomically replaces a file that other commands may be updating. It uses lock files because Node has no file locking
 * API.
 *
 * A writer creates a claim, an empty file with a unique name next to the target, and proceeds if there is no other
 * claim. It writes the new content to the claim and renames it over the target. Waiting writers delete stale claims. If
 * the owner was only slow, its rename fails and it retries, so a wrong guess about staleness cannot lose an update.
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MesoError } from '../../base/error.js';
import { syncDirectory } from '../../base/system/durable-file.js';
import { systemRandom } from '../../base/system/random.js';

export interface RewriteTimeouts {
  /**
   * Time after which another command's claim is stale; a claim normally lasts milliseconds. It doubles after each
   * removal, in case the disk is slow for all writers.
   */
  readonly claimMs: number;
  readonly totalMs: number;
}

const DEFAULT_TIMEOUTS: RewriteTimeouts = { claimMs: 3_000, totalMs: 60_000 };
const MAX_RETRY_DELAY_MS = 40;
const CLAIM = /^\.(.+)\.[0-9a-f]{16}\.claim$/s;

/**
 * Atomically and durably replaces the file with the result of `makeText`, with mode 0600. `makeText` may read the file,
 * and is called again after a concurrent change. Throws OVERLOADED on timeout, and propagates errors of `makeText` and
 * the file system.
 */
export async function rewriteFile(path: string, makeText: () => string, timeouts = DEFAULT_TIMEOUTS): Promise<void> {
  const others = new OtherClaims(path, timeouts.claimMs);
  const deadlineMs = performance.now() + timeouts.totalMs;
  do {
    if ((await others.areGone()) && (await tryOnce(path, makeText))) return;
    // Jitter keeps two writers from colliding again.
    await sleep(systemRandom.next() * MAX_RETRY_DELAY_MS);
  } while (performance.now() < deadlineMs);
  throw new MesoError(
    'OVERLOADED',
    `timed out after ${timeouts.totalMs / 1000}s waiting for other processes to finish writing ${path}`,
    {
      suggestions: ['retry the command'],
    },
  );
}

class OtherClaims {
  readonly #path: string;
  readonly #seenSinceMs = new Map<string, number>();
  #staleAfterMs: number;

  constructor(path: string, initialStaleAfterMs: number) {
    this.#path = path;
    this.#staleAfterMs = initialStaleAfterMs;
  }

  /** Deletes stale claims and returns whether none remain. */
  async areGone(): Promise<boolean> {
    const claims = await claimsOf(this.#path);
    const nowMs = performance.now();
    for (const claim of claims) if (!this.#seenSinceMs.has(claim)) this.#seenSinceMs.set(claim, nowMs);
    const stale = claims.filter((claim) => nowMs - (this.#seenSinceMs.get(claim) ?? nowMs) >= this.#staleAfterMs);
    for (const claim of stale) await rm(claim, { force: true });
    if (stale.length > 0) this.#staleAfterMs *= 2;
    return stale.length === claims.length;
  }
}

async function claimsOf(path: string): Promise<readonly string[]> {
  const names = await readdir(dirname(path));
  return names.filter((name) => CLAIM.exec(name)?.[1] === basename(path)).map((name) => join(dirname(path), name));
}

/** Attempts one update. Returns false, having changed nothing, if another writer interfered. */
async function tryOnce(path: string, makeText: () => string): Promise<boolean> {
  const claim = join(dirname(path), `.${basename(path)}.${randomBytes(8).toString('hex')}.claim`);
  const file = await open(claim, 'wx', 0o600);
  try {
    if ((await claimsOf(path)).some((other) => other !== claim)) return false;
    const before = await versionOf(path);
    await file.writeFile(makeText());
    await keepOwner(path, file);
    await file.datasync();
    await file.close();
    // Text editors ignore claims, so check that the file is unchanged.
    if ((await versionOf(path)) !== before || !(await renameIfThere(claim, path))) return false;
    await syncDirectory(dirname(path));
    return true;
  } finally {
    await file.close();
    await rm(claim, { force: true });
  }
}

async function versionOf(path: string): Promise<string> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found === undefined ? '' : `${found.ino}/${found.size}/${found.mtimeNs}`;
}

/** Preserves the file's owner when running as root, for example under `sudo`. */
async function keepOwner(path: string, file: FileHandle): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const before = await stat(path).catch(() => undefined);
  if (before !== undefined && before.uid !== 0) await file.chown(before.uid, before.gid);
}

async function renameIfThere(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}
