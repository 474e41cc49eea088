/**
 * Replaces a file that other commands may replace at the same moment, with nothing but files: Node has no lock of the system.
 *
 * Who wants to write puts a claim beside the file, an empty file whose name is never used again, and goes on if there is no other one then.
 * The claim gets the new text and is renamed to the file. One that stays is removed by those who wait: if its maker was only slow, its
 * rename fails and it begins again. So no guess about who is alive can lose a change.
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MesoError } from '../../base/error.js';
import { syncDirectory } from '../../base/system/durable-file.js';
import { systemRandom } from '../../base/system/random.js';

export interface Patience {
  /** With one claim of another command, which takes milliseconds. Doubles with each that is removed: the disk may be slow for all. */
  readonly claimMs: number;
  readonly totalMs: number;
}

const PATIENCE: Patience = { claimMs: 3_000, totalMs: 60_000 };
const LONGEST_PAUSE_MS = 40;
const CLAIM = /^\.(.+)\.[0-9a-f]{16}\.claim$/s;

/**
 * The file gets what `makeText` returns, which may read it, and is called again if somebody came in between. It is for its owner alone, whole
 * at any moment, and on the disk when this resolves. Throws OVERLOADED, what `makeText` throws, or an error of the system.
 */
export async function rewriteFile(path: string, makeText: () => string, patience = PATIENCE): Promise<void> {
  const others = new OtherClaims(path, patience.claimMs);
  const deadlineMs = performance.now() + patience.totalMs;
  do {
    if ((await others.areGone()) && (await tryOnce(path, makeText))) return;
    // By chance, so that two who have met do not meet again.
    await sleep(systemRandom.next() * LONGEST_PAUSE_MS);
  } while (performance.now() < deadlineMs);
  throw new MesoError('OVERLOADED', `${path} is being changed by others for ${patience.totalMs / 1000}s`, {
    suggestions: ['the same again'],
  });
}

class OtherClaims {
  readonly #path: string;
  readonly #seenSinceMs = new Map<string, number>();
  #patienceMs: number;

  constructor(path: string, patienceMs: number) {
    this.#path = path;
    this.#patienceMs = patienceMs;
  }

  /** Removes those that have stayed too long. */
  async areGone(): Promise<boolean> {
    const claims = await claimsOf(this.#path);
    const nowMs = performance.now();
    for (const claim of claims) if (!this.#seenSinceMs.has(claim)) this.#seenSinceMs.set(claim, nowMs);
    const stale = claims.filter((claim) => nowMs - (this.#seenSinceMs.get(claim) ?? nowMs) >= this.#patienceMs);
    for (const claim of stale) await rm(claim, { force: true });
    if (stale.length > 0) this.#patienceMs *= 2;
    return stale.length === claims.length;
  }
}

async function claimsOf(path: string): Promise<readonly string[]> {
  const names = await readdir(dirname(path));
  return names.filter((name) => CLAIM.exec(name)?.[1] === basename(path)).map((name) => join(dirname(path), name));
}

/** false: somebody came in between, and nothing has changed. */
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
    // An editor knows nothing of claims.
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

/** Root may have come by `sudo`. */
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
