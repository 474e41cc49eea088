/**
 * Replaces the contents of a volume so that a crash leaves either the old or the new files. The new tree is built in a
 * staging directory on the same file system, where its name records the progress (DESIGN.md). The caller must hold the
 * volume's lock.
 */

import { createHash } from 'node:crypto';
import type { Dirent, OpenDirOptions, Stats } from 'node:fs';
import { chmod, lstat, mkdir, opendir, readFile, rename, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeDurably } from '../../../base/system/durable-file.js';
import { joinPathBytes } from '../../sandbox/opened-node.js';
import { removeTree } from '../../sandbox/remove-tree.js';
import { describeSystemError } from '../../util/system-error.js';
import { exists, LOST_AND_FOUND, syncDirectory, withDirectory } from '../directory-io.js';
import type { MountedDisk } from '../network/mounted-disk.js';
import { type Volume, volumeDirectory, volumeKey, volumesDirectory } from '../volume.js';

/** Name of the staging directory on a MOUNT disk, which has no space outside the volume. */
export const STAGING_NAME = '.mesoctl-import';
const PRIVATE_MODE = 0o700;
const RAW_NAMES = { encoding: 'buffer' } as unknown as OpenDirOptions;

/** An import could be neither completed nor cleaned up. A later recovery tries again. */
export class IncompleteImportError extends Error {}

/** Records a complete import in the volume's identity. Resolves to false if it could not, as on a full disk. */
type RecordImport = (committedAtMs: number) => Promise<boolean>;

export class ImportStaging {
  /** Top-level names in the volume's directory that are not its data. */
  readonly reservedNames: readonly string[];
  /** The volume's directory. Only the operator's path of a MOUNT disk may be a symbolic link. */
  readonly volumeDir: string;
  readonly #stagingDir: string;
  readonly #recordImport: RecordImport;
  readonly #disk: MountedDisk | undefined;

  /** `disk` is set for a network volume. */
  constructor(workDir: string, volume: Volume, recordImport: RecordImport, disk?: MountedDisk) {
    this.#disk = disk;
    this.#recordImport = recordImport;
    const isMount = disk === undefined && volume.backingDisk.kind === 'mount';
    const name = isMount ? STAGING_NAME : `imports/${createHash('sha256').update(volumeKey(volume)).digest('hex')}`;
    this.reservedNames = isMount ? [STAGING_NAME, LOST_AND_FOUND] : [];
    this.volumeDir = disk?.dataDir ?? `${volumeDirectory(workDir, volume)}${isMount ? '/.' : ''}`;
    this.#stagingDir = disk ? `${disk.root}/import` : `${volumesDirectory(workDir, volume.backingDisk)}/${name}`;
  }

  async isVolumeEmpty(): Promise<boolean> {
    for await (const { name } of await opendir(this.volumeDir)) if (!this.reservedNames.includes(name)) return false;
    return true;
  }

  /** Whether an import has left its staging directory behind. */
  async needsRecovery(): Promise<boolean> {
    return (await exists(this.#stagingDir)) && isPrivate(await lstat(this.#stagingDir));
  }

  /** Whether the volume may hold only part of the old or the new files. */
  async isPartlyReplaced(): Promise<boolean> {
    if (!(await this.needsRecovery())) return false;
    return (await exists(`${this.#stagingDir}/committed`)) || (await exists(`${this.#stagingDir}/installing`));
  }

  /** Replaces the volume's contents with the tree that `fill` writes and syncs. If `fill` rejects, the volume is unchanged. */
  async replace<T>(fill: (directory: string) => Promise<T>): Promise<T> {
    const parent = dirname(this.#stagingDir);
    await mkdir(parent, { recursive: true, mode: PRIVATE_MODE });
    await mkdir(this.#stagingDir, { mode: PRIVATE_MODE });
    try {
      return await this.#withStaging(async (staging) => {
        for (const name of ['unpacking', 'old', 'attributes']) await mkdir(`${staging}/${name}`);
        await applyAttributes(`${staging}/unpacking`, await lstat(this.volumeDir));
        const result = await fill(`${staging}/unpacking`);
        // Moving the entries out changes the tree's modification time, so an empty directory preserves it.
        await applyAttributes(`${staging}/attributes`, await lstat(`${staging}/unpacking`));
        await writeDurably(`${staging}/committed-at`, String(Date.now()));
        await rename(`${staging}/unpacking`, `${staging}/committed`);
        return result;
      });
    } finally {
      await this.recover();
    }
  }

  /** Completes a committed import and discards any other. Idempotent. Throws IncompleteImportError. */
  async recover(): Promise<void> {
    // The storage may have begun to hang during the transfer.
    await this.#disk?.probe().catch((cause: unknown) => {
      throw new IncompleteImportError(`cannot access the volume: ${describeSystemError(cause)}`, { cause });
    });
    if (!(await this.needsRecovery())) return;
    try {
      const installed = await this.#withStaging((staging) => this.#install(staging));
      await this.discard();
      if (installed === undefined) return;
      // Deleting the old files may have made space for the identity file.
      if (!installed.isRecorded) await this.#recordImport(installed.committedAtMs);
      // On a MOUNT disk, deleting the staging directory has changed the modification time.
      await applyAttributes(this.volumeDir, installed.attributes);
    } catch (cause) {
      throw new IncompleteImportError(
        `cannot finish the import staged in ${this.#stagingDir}: ${describeSystemError(cause)}. Fix the cause and restart the agent`,
        { cause },
      );
    }
  }

  /** Deletes the staging directory in any state. */
  async discard(): Promise<void> {
    const removal = await removeTree(this.#stagingDir);
    if (removal.state === 'failed') throw removal.error;
  }

  /** Returns undefined if nothing was committed. `attributes` are the new ones of the volume's directory. */
  async #install(staging: string) {
    if (await exists(`${staging}/committed`)) {
      await syncDirectory(staging);
      const hasLostAndFound = await exists(`${staging}/committed/${LOST_AND_FOUND}`);
      const retained = this.reservedNames.filter((name) => name !== LOST_AND_FOUND || !hasLostAndFound);
      await moveEntries(this.volumeDir, `${staging}/old`, retained);
      await rename(`${staging}/committed`, `${staging}/installing`);
    }
    if (!(await exists(`${staging}/installing`))) return undefined;
    await syncDirectory(staging);
    await moveEntries(`${staging}/installing`, this.volumeDir, []);
    const attributes = await lstat(`${staging}/attributes`);
    await applyAttributes(this.volumeDir, attributes);
    // An agent of an earlier release has recorded no time.
    const committedAtMs = Number(await readFile(`${staging}/committed-at`, 'utf8').catch(() => '')) || 0;
    const isRecorded = await this.#recordImport(committedAtMs);
    await rmdir(`${staging}/installing`);
    await syncDirectory(staging);
    return { attributes, committedAtMs, isRecorded };
  }

  /** Pins the staging directory, because the owner of a MOUNT disk could substitute another. */
  #withStaging<T>(use: (staging: string) => Promise<T>): Promise<T> {
    return withDirectory(this.#stagingDir, async (staging, handle) => {
      if (!isPrivate(await handle.stat())) throw new Error(`${this.#stagingDir} does not belong to the agent`);
      return use(staging);
    });
  }
}

function isPrivate(stats: Stats): boolean {
  return stats.isDirectory() && stats.uid === process.geteuid?.() && (stats.mode & 0o777) === PRIVATE_MODE;
}

/** Durably moves the entries of one directory into another. */
function moveEntries(fromDir: string, toDir: string, except: readonly string[]): Promise<void> {
  const isRoot = process.geteuid?.() === 0;
  return withDirectory(fromDir, (from, source) =>
    withDirectory(toDir, async (to, target) => {
      if (!isRoot) await makeWritable(`${from}/.`);
      for await (const entry of await opendir(from, RAW_NAMES)) {
        const { name } = entry as unknown as Dirent<Buffer>;
        if (except.includes(name.toString())) continue;
        // Moving a directory rewrites its `..` entry.
        if (!isRoot && entry.isDirectory()) await makeWritable(joinPathBytes(from, name));
        await rename(joinPathBytes(from, name), joinPathBytes(to, name));
      }
      await target.sync();
      await source.sync();
    }),
  );
}

async function makeWritable(path: string | Buffer): Promise<void> {
  const { mode } = await lstat(path);
  if ((mode & 0o200) === 0) await chmod(path, mode | 0o200);
}

/** Durably sets a directory's owner, mode and modification time. Without root, the agent keeps its own access. */
function applyAttributes(path: string, { gid, mode, mtimeMs, uid }: Stats): Promise<void> {
  const agentUid = process.geteuid?.();
  return withDirectory(path, async (_, directory) => {
    if (agentUid === 0) await directory.chown(uid, gid);
    // A MOUNT disk can be writable for an agent that does not own it.
    else if ((await directory.stat()).uid !== agentUid) return;
    await directory.chmod((mode & 0o7777) | (agentUid === 0 ? 0 : PRIVATE_MODE));
    await directory.utimes(mtimeMs / 1000, mtimeMs / 1000);
    await directory.sync();
  });
}
