/** Clones volumes that are in use, while their containers are paused. See DESIGN.md. */
import { constants, copyFile, mkdir, mkdtemp, readdir, readFile, stat, statfs, writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent } from '../../../base/assert.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { formatDuration } from '../../../base/text/duration.js';
import { formatBytes } from '../../../base/text/format.js';
import { shareOf } from '../../../security/rules/shares.js';
import { MAX_PAUSE_MS, TRANSFER_IDLE_TIMEOUT_MS } from '../../../wire/volume-transfer.js';
import { PauseExpiredError, thaw, whileFrozen } from '../../cgroups/freezer.js';
import { measureDirectory } from '../../disk/disk-meter.js';
import { removeTree } from '../../sandbox/remove-tree.js';
import { type Volume, type VolumeDisk, volumesDirectory } from '../volume.js';
import type { VolumeLocks } from '../volume-locks.js';
import type { CloneOptions, CloneSize } from './clone-volume.js';
import type { PackOptions } from './pack-volume.js';
import { type ArchiveSink, runClone, runExport } from './transfer-process.js';
import { importSpaceAt, type TransferRequest, type VolumeTransfers } from './volume-transfers.js';

interface VolumeClonesOptions {
  readonly workDir: string;
  readonly locks: VolumeLocks;
  readonly transfers: Pick<VolumeTransfers, 'packOptionsOf'>;
  readonly logger: Logger;
  /** Returns the containers that can write to the volumes. `isSteady` is false while one starts or stops. */
  containersOf(volumes: readonly Volume[]): readonly { readonly id: string; readonly isSteady: boolean }[];
  cgroupOf(containerId: string): string | undefined;
}

interface CloneRequest extends Pick<TransferRequest, 'runAs' | 'signal'> {
  /** The volumes to clone. All belong to the same role. */
  readonly sources: readonly Pick<TransferRequest, 'user' | 'volume'>[];
  readonly maxPauseMs: number;
}

export interface Clone {
  readonly sizes: readonly CloneSize[];
  readonly pauseMs: number;
  /** For each volume, the bytes that an import could write to its disk before the clone, whatever the volume's size. */
  readonly importSpace?: readonly number[];
  export(index: number, sink: ArchiveSink, signal: AbortSignal): Promise<void>;
}

interface Staging {
  /** The top-level role of the volumes. Clone limits apply to it, so that all roles of a team share them. */
  readonly owner: string;
  readonly parts: { readonly directory: string; device?: number; bytes: number }[];
  isCopied: boolean;
}

const MAX_CLONES = 8;
const POLL_MS = 200;
const SLOT_TIMEOUT_MS = 60 * 60_000;
const STEADY_TIMEOUT_MS = 2 * 60_000;
/** Allowance for a volume's growth between measuring its size and pausing its containers for the copy. */
const GROWTH = { factor: 1.1, bytes: 32 << 20 };

export class VolumeClones {
  readonly #options: VolumeClonesOptions;
  readonly #stagings = new Set<Staging>();
  /** The volumes that are being cloned, by the id of each container that uses them. */
  readonly #copying = new Map<string, readonly Volume[]>();
  /** When each container's last pause ended, as a `performance.now` time. Infinity while the container is paused. */
  readonly #thawedAt = new Map<string, number>();

  constructor(options: VolumeClonesOptions) {
    this.#options = options;
  }

  /** Takes a point-in-time clone of the volumes, passes it to `use`, and deletes it when `use` settles. */
  async with(request: CloneRequest, use: (clone: Clone) => Promise<void>): Promise<void> {
    const { maxPauseMs, runAs, signal, sources } = request;
    if (!(maxPauseMs >= 1 && maxPauseMs <= MAX_PAUSE_MS))
      throw new Error(`the maximum pause must be from 1ms to ${formatDuration(MAX_PAUSE_MS)}`);
    const staging: Staging = { owner: sources[0]?.volume.role.split('/')[0] ?? '', parts: [], isCopied: false };
    await whenClear(
      () => this.#whyNoSlot(staging),
      SLOT_TIMEOUT_MS,
      signal,
      () => this.#stagings.add(staging),
    );
    try {
      const parts: CloneOptions[] = [];
      for (const source of sources)
        parts.push(
          await this.#stage(
            staging,
            source.volume,
            await this.#options.transfers.packOptionsOf({ ...source, runAs }),
            signal,
          ),
        );
      const volumes = sources.map(({ volume }) => volume);
      const importSpace = await Promise.all(parts.map(({ directory }) => importSpaceAt(directory)));
      const copied = await whenClear(
        () => this.#whyNotSteady(volumes),
        STEADY_TIMEOUT_MS,
        signal,
        () =>
          this.#options.locks.hold(volumes, 'clone', (cancelled) =>
            this.#copy(volumes, parts, maxPauseMs, AbortSignal.any([signal, cancelled])),
          ),
      );
      staging.isCopied = true;
      this.#options.logger.info({ volumes: volumes.map(({ id }) => id), pauseMs: copied.pauseMs }, 'cloned volumes');
      await use({
        ...copied,
        importSpace,
        export: (index, sink, stop) =>
          runExport(assertPresent(parts[index], 'the clone must have this volume'), sink, stop).catch(
            (error: unknown) => {
              this.#options.logger.warn(
                { volume: volumes[index]?.id, reason: getErrorMessage(error) },
                'export of a clone failed',
              );
              throw error;
            },
          ),
      });
    } finally {
      for (const { directory } of staging.parts) await removeTree(directory);
      this.#stagings.delete(staging);
    }
  }

  wasPausedSince(containerId: string, sinceMs: number): boolean {
    return (this.#thawedAt.get(containerId) ?? -1) >= sinceMs;
  }

  /**
   * Cancels a running clone of the container's volumes, and resolves once the container is thawed. Returns undefined if
   * no such clone is running.
   */
  interrupt(containerId: string): Promise<void> | undefined {
    const volumes = this.#copying.get(containerId);
    return volumes && this.#options.locks.cancel(volumes, new Error('a task was stopped during the pause'));
  }

  forget(containerId: string): void {
    this.#thawedAt.delete(containerId);
  }

  /** Thaws the containers of the previous agent process, and deletes its clones in the background. */
  async recover(disks: readonly VolumeDisk[]): Promise<void> {
    for (const root of new Set(disks.map((disk) => this.#rootOf(disk))))
      for (const name of await readdir(root).catch(() => [])) {
        const cgroups = await readFile(`${root}/${name}/clone.frozen`, 'utf8').catch(() => '');
        await thaw(cgroups.split('\n').filter(Boolean));
        void removeTree(`${root}/${name}`);
      }
  }

  /**
   * Returns the directory for clones of a disk's volumes. Clones of a MOUNT disk are stored on the root disk, because a
   * task can access the whole MOUNT disk.
   */
  #rootOf(disk: VolumeDisk): string {
    return `${volumesDirectory(this.#options.workDir, disk.kind === 'mount' ? { kind: 'root' } : disk)}/clones`;
  }

  #whyNoSlot({ owner }: Staging): string | undefined {
    const own = [...this.#stagings].filter((other) => other.owner === owner).length;
    return own < shareOf(MAX_CLONES, this.#stagings.size - own)
      ? undefined
      : `role ${owner} has its share of the agent's ${MAX_CLONES} clones`;
  }

  #whyNotSteady(volumes: readonly Volume[]): string | undefined {
    const containers = this.#options.containersOf(volumes);
    if (this.#options.locks.isAnyLocked(volumes) || containers.some(({ id }) => this.#copying.has(id)))
      return 'another transfer of these volumes is running';
    return containers.every(({ isSteady }) => isSteady) ? undefined : 'a task is starting or stopping';
  }

  /** Creates the staging directory of one volume, and reserves its space within the owner's share. */
  async #stage(staging: Staging, volume: Volume, source: PackOptions, signal: AbortSignal): Promise<CloneOptions> {
    const root = this.#rootOf(volume.backingDisk);
    await mkdir(root, { recursive: true });
    const part: Staging['parts'][number] = { directory: await mkdtemp(`${root}/`), bytes: 0 };
    staging.parts.push(part);
    part.device = (await stat(root)).dev;
    const hasReflinks = part.device === (await stat(source.directory)).dev && (await supportsReflinks(part.directory));
    const used = hasReflinks ? 0 : await measureDirectory(source.directory, TRANSFER_IDLE_TIMEOUT_MS, signal);
    const { bavail, bsize } = await statfs(root);
    const bytesOf = (counts: (other: Staging) => boolean) =>
      [...this.#stagings]
        .filter(counts)
        .flatMap(({ parts }) => parts)
        .reduce((sum, { bytes, device }) => sum + (device === part.device ? bytes : 0), 0);
    const own = bytesOf(({ owner }) => owner === staging.owner);
    const capacity = bavail * bsize + bytesOf(({ isCopied }) => isCopied);
    const available = Math.max(0, shareOf(capacity, bytesOf(() => true) - own) - own);
    if (used > available)
      throw new Error(
        `a copy needs ${formatBytes(used)}, but role ${staging.owner} may use only ${formatBytes(available)} more of the free space in ${root}. Free disk space, or use XFS or Btrfs, which need no copy`,
      );
    part.bytes = used;
    const maxBytes = Math.min(available, used * GROWTH.factor + GROWTH.bytes);
    return { ...source, cloneDir: `${part.directory}/clone`, hasReflinks, maxBytes };
  }

  async #copy(volumes: readonly Volume[], parts: readonly CloneOptions[], limitMs: number, signal: AbortSignal) {
    const ids = this.#options.containersOf(volumes).map(({ id }) => id);
    const cgroups = ids.flatMap((id) => this.#options.cgroupOf(id) ?? []);
    if (cgroups.length < ids.length)
      throw new Error('cannot pause a task: that needs cgroup v2 and the built-in runtime. Stop the app first');
    let pauseMs = 0;
    let paused: Promise<void> | undefined;
    const pause = async (copy: () => Promise<unknown>) => {
      const startMs = performance.now();
      for (const id of ids) this.#thawedAt.set(id, Number.POSITIVE_INFINITY);
      await whileFrozen(cgroups, limitMs, copy).finally(() => {
        for (const id of ids) this.#thawedAt.set(id, performance.now());
      });
      pauseMs = Math.round(performance.now() - startMs);
    };
    for (const id of ids) this.#copying.set(id, volumes);
    try {
      await writeFile(`${parts[0]?.cloneDir}.frozen`, cgroups.join('\n'));
      const sizes = await runClone(parts, signal, (copy) => {
        paused = ids.length === 0 ? undefined : pause(copy);
        return paused ?? copy();
      });
      return { sizes, pauseMs };
    } catch (error) {
      if (!(error instanceof PauseExpiredError)) throw error;
      const faster = parts.every(({ hasReflinks }) => hasReflinks) ? '' : ', or put the volumes on XFS or Btrfs';
      throw new Error(
        `the copy did not finish within ${formatDuration(limitMs)}, so the tasks were resumed. Raise "max_pause" (--max-pause)${faster}`,
      );
    } finally {
      await paused?.catch(() => undefined);
      for (const id of ids) this.#copying.delete(id);
    }
  }
}

/** Polls until `findObstacle` returns undefined, then calls `start` in the same tick. Throws after `timeoutMs`. */
async function whenClear<T>(
  findObstacle: () => string | undefined,
  timeoutMs: number,
  signal: AbortSignal,
  start: () => T | Promise<T>,
): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const obstacle = findObstacle();
    if (obstacle === undefined) return start();
    if (waitedMs >= timeoutMs) throw new Error(`${obstacle}: try again later`);
    await delay(POLL_MS, undefined, { signal });
  }
}

async function supportsReflinks(directory: string): Promise<boolean> {
  await writeFile(`${directory}/probe`, 'probe');
  return copyFile(`${directory}/probe`, `${directory}/probe-copy`, constants.COPYFILE_FICLONE_FORCE).then(
    () => true,
    () => false,
  );
}
