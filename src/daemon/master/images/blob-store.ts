/**
 * Stores one master's image blobs as files named by digest. Each file is verified and synced before it is renamed to
 * its digest.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { syncDirectory } from '../../../base/system/durable-file.js';
import type { Logger } from '../../../base/system/logger.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { formatBytes } from '../../../base/text/format.js';
import { hashFile } from '../../../runtime/provision/layers/threaded-hasher.js';
import { isDigest } from '../../../runtime/provision/reference.js';
import { readDiskSpace } from '../../../runtime/sandbox/disk-space.js';
import type { SizedBlob } from '../../../wire/cluster-images.js';

/** How long an uploaded blob is retained while no committed image references it. */
export const UNCOMMITTED_MS = 60 * 60_000;
/**
 * How long a blob is retained after the last image that uses it is deleted. A concurrent push may be about to reuse the
 * blob.
 */
const RELEASED_MS = 30_000;
const MIN_FREE_DISK_FRACTION = 0.1;
/** The bytes written between syncs. A larger backlog would delay the syncs of the Raft log. */
const SYNC_EVERY_BYTES = 32 << 20;

export type BlobSource = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export class BlobStore {
  /** Maps a digest to the monotonic time until which the blob is retained even if no image references it. */
  readonly #retainedUntilMs = new Map<string, number>();
  /** The names of the temporary files that are being written. */
  readonly #writing = new Set<string>();
  /**
   * Serializes listings and deletions. If a caller retains a blob and then finds it in `list()`, no sweep in progress
   * can still delete that blob.
   */
  readonly #directoryLock = new Semaphore(1);
  readonly #hashers = new Semaphore(2);
  /** Limits concurrent verifications. It is separate from `#hashers`, so that they do not delay uploads. */
  readonly #verifiers = new Semaphore(2);
  readonly #verifications = new Map<string, Promise<boolean>>();
  /** When each blob last matched its digest, and the change time that its file had then. */
  readonly #verified = new Map<string, { readonly atMs: number; readonly ctimeMs: number | undefined }>();

  constructor(
    private readonly directory: string,
    private readonly clock: Clock,
    private readonly logger: Logger,
    private readonly readSpace = readDiskSpace,
  ) {}

  list(): Promise<ReadonlySet<string>> {
    return this.#directoryLock.run(async () => new Set(await this.#names()));
  }

  /** Opens a blob for reading. Resolves to undefined if the blob is missing. */
  async open(digest: string): Promise<FileHandle | undefined> {
    return isDigest(digest) ? open(join(this.directory, digest)).catch(ignoreMissing) : undefined;
  }

  /** Returns whether the blob is intact, and deletes a corrupt one. An unchanged file is hashed at most once in `maxAgeMs`. */
  verify(digest: string, maxAgeMs = UNCOMMITTED_MS): Promise<boolean> {
    const running =
      this.#verifications.get(digest) ??
      this.#verify(digest, maxAgeMs).finally(() => this.#verifications.delete(digest));
    this.#verifications.set(digest, running);
    return running;
  }

  retain(digest: string): void {
    this.#retainedUntilMs.set(digest, this.clock.now().monotonicMs + UNCOMMITTED_MS);
  }

  release(digest: string): void {
    const untilMs = this.clock.now().monotonicMs + RELEASED_MS;
    this.#retainedUntilMs.set(digest, Math.min(untilMs, this.#retainedUntilMs.get(digest) ?? untilMs));
  }

  /** Throws a DISK error if storing `bytes` more would leave less than 10% of the disk free. */
  async requireSpace(bytes: number): Promise<void> {
    const { free, total } = (await this.readSpace(this.directory).catch(() => this.readSpace(dirname(this.directory))))
      .bytes;
    if (free - bytes >= total * MIN_FREE_DISK_FRACTION) return;
    throw new MesoError(
      'DISK',
      `storing ${formatBytes(bytes)} would leave less than 10% of the master's disk free (${formatBytes(free)} of ${formatBytes(total)} now). Free disk space first`,
    );
  }

  /**
   * Stores a blob. Throws BAD_INPUT if the content does not match `blob`, and DISK if disk space is low. Errors from
   * `source` propagate.
   */
  async write(blob: SizedBlob, source: BlobSource): Promise<void> {
    const name = `${randomUUID()}.part`;
    const path = join(this.directory, name);
    this.#writing.add(name);
    try {
      const created = await mkdir(this.directory, { recursive: true, mode: 0o700 });
      if (created !== undefined) await syncDirectory(dirname(this.directory));
      const file = await open(path, 'ax', 0o600);
      await this.#fill(file, blob.size, source).finally(() => file.close());
      const digest = await this.#hashers.run(() => hashFile(path, blob.size));
      if (digest !== blob.digest) throw new MesoError('BAD_INPUT', `its content has the digest ${digest}`);
      this.retain(digest);
      await this.#directoryLock.run(async () => {
        await rename(path, join(this.directory, digest));
        await syncDirectory(this.directory);
        this.#verified.set(digest, {
          atMs: this.clock.now().monotonicMs,
          ctimeMs: (await this.#stat(digest))?.ctimeMs,
        });
      });
    } finally {
      this.#writing.delete(name);
      await rm(path, { force: true });
    }
  }

  /** Deletes the unused blobs that are no longer retained, and the temporary files of an earlier process. */
  sweep(isUsed: (digest: string) => boolean): Promise<void> {
    return this.#directoryLock.run(async () => {
      const names = new Set([...(await this.#names()), ...this.#retainedUntilMs.keys()]);
      for (const name of names) {
        const untilMs = this.#retainedUntilMs.get(name);
        if (isUsed(name)) this.release(name);
        // Retain a blob that is seen for the first time: after a restart, this master may not know its image yet.
        else if (untilMs === undefined && isDigest(name)) this.retain(name);
        else if (untilMs === undefined ? this.#isAbandoned(name) : untilMs <= this.clock.now().monotonicMs) {
          this.#retainedUntilMs.delete(name);
          this.#verified.delete(name);
          await rm(join(this.directory, name), { force: true });
        }
      }
    });
  }

  async #verify(digest: string, maxAgeMs: number): Promise<boolean> {
    const path = join(this.directory, digest);
    const file = await this.#directoryLock.run(() => this.#stat(digest));
    if (file === undefined) return false;
    const last = this.#verified.get(digest);
    if (last?.ctimeMs === file.ctimeMs && this.clock.now().monotonicMs - last.atMs < maxAgeMs) return true;
    const found = await this.#verifiers
      .run(() => hashFile(path, file.size))
      .catch((error: NodeJS.ErrnoException) => (error.code === 'EIO' ? error.code : ignoreMissing(error)));
    if (found === digest) {
      this.#verified.set(digest, { atMs: this.clock.now().monotonicMs, ctimeMs: file.ctimeMs });
      return true;
    }
    await this.#directoryLock.run(async () => {
      // Do not delete the file if an upload has replaced it since it was hashed.
      if ((await this.#stat(digest))?.ctimeMs !== file.ctimeMs) return;
      this.logger.warn({ path, found }, 'deleting a corrupt image layer; check this disk');
      await rm(path);
    });
    return false;
  }

  #stat(digest: string) {
    return stat(join(this.directory, digest)).catch(ignoreMissing);
  }

  #isAbandoned(name: string): boolean {
    return name.endsWith('.part') && !this.#writing.has(name);
  }

  async #fill(file: FileHandle, size: number, source: BlobSource): Promise<void> {
    let [written, synced] = [0, 0];
    await this.requireSpace(size);
    for await (const chunk of source) {
      written += chunk.length;
      if (written > size) throw new MesoError('BAD_INPUT', `it exceeds its declared size of ${size} bytes`);
      await file.appendFile(chunk);
      if (written - synced < SYNC_EVERY_BYTES) continue;
      synced = written;
      await file.datasync();
      await this.requireSpace(size - written);
    }
    if (written < size) throw new MesoError('BAD_INPUT', `it is truncated after ${written} of ${size} bytes`);
    await file.datasync();
  }

  async #names(): Promise<readonly string[]> {
    return (await readdir(this.directory).catch(ignoreMissing)) ?? [];
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
