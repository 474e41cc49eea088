/** Clones volumes that are in use, with their tasks' backup commands or while their containers are paused. See DESIGN.md. */

import {
  constants,
  copyFile,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  stat,
  statfs,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent } from '../../../base/assert.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { formatDuration } from '../../../base/text/duration.js';
import { formatBytes } from '../../../base/text/format.js';
import { shareOf } from '../../../security/rules/shares.js';
import { BACKUP_COMMAND_LABEL_PREFIX } from '../../../wire/backup-task.js';
import { MAX_PAUSE_MS, TRANSFER_IDLE_TIMEOUT_MS } from '../../../wire/volume-transfer.js';
import { PauseExpiredError, thaw, whileFrozen } from '../../cgroups/freezer.js';
import { measureDirectory } from '../../disk/disk-meter.js';
import { removeTree } from '../../sandbox/remove-tree.js';
import type { AdmittedIdentity } from '../identity/volume-identities.js';
import type { CloneDirectory, MountedDisk } from '../network/mounted-disk.js';
import { usableBytesOf } from '../network-disk.js';
import { type Volume, type VolumeDisk, volumesDirectory } from '../volume.js';
import type { VolumeLocks } from '../volume-locks.js';
import type { CloneOptions, CloneSize } from './clone-volume.js';
import { type BackupCommand, cloneWithCommand, removeCommandOutput } from './command-clone.js';
import type { PackOptions } from './pack-volume.js';
import { type ArchiveSink, runClone, runExport, runPreCopy } from './transfer-process.js';
import { importSpaceAt, type TransferRequest, type VolumeTransfers } from './volume-transfers.js';

interface VolumeClonesOptions {
  readonly workDir: string;
  readonly locks: VolumeLocks;
  readonly transfers: Pick<VolumeTransfers, 'packOptionsOf'>;
  readonly logger: Logger;
  /** Returns the containers that can write to the volumes. `isSteady` is false while one starts or stops. */
  containersOf(volumes: readonly Volume[]): readonly { readonly id: string; readonly isSteady: boolean }[];
  cgroupOf(containerId: string): string | undefined;
  commandOf(volume: Volume): BackupCommand | undefined;
  networkDiskOf?(volume: Volume): MountedDisk | undefined;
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
  /**
   * For each volume of a backup, its identity before and after the backup raised it. The raise follows the copy, so
   * `raised.emptiedAt` covers a volume that was cloned empty.
   */
  readonly identities?: readonly AdmittedIdentity[];
  export(index: number, sink: ArchiveSink, signal: AbortSignal): Promise<void>;
}

interface Staging {
  /** The top-level role of the volumes. Clone limits apply to it, so that all roles of a team share them. */
  readonly owner: string;
  readonly parts: {
    readonly directory: string;
    device?: number;
    bytes: number;
    onVolume?: CloneDirectory | undefined;
  }[];
  /** Aborts if a network volume can no longer hold its clone. */
  readonly cancel: AbortController;
  isCopied: boolean;
}

interface StagedVolume extends CloneOptions {
  readonly volume: Volume;
  /** The volume's disk usage. It is 0 with reflinks, which need no measurement. */
  readonly usedBytes: number;
  readonly needsPreCopy: boolean;
}

/** Runs `work` while the containers of some volumes are paused. */
type Pause = (work: () => Promise<unknown>) => Promise<unknown>;

const MAX_CLONES = 8;
const POLL_MS = 200;
const SLOT_TIMEOUT_MS = 60 * 60_000;
const STEADY_TIMEOUT_MS = 2 * 60_000;
/** Allowance for a volume's growth between measuring its size and pausing its containers for the copy. */
const GROWTH = { factor: 1.1, bytes: 32 << 20 };
/** A smaller volume is copied in one short pause. */
const MIN_PRE_COPY_BYTES = 64 << 20;
/** The `statfs` types of ext4 and XFS, on which a write to a clean mapped page changes the file's ctime. */
const PRE_COPY_FILE_SYSTEMS: readonly number[] = [0xef53, 0x58465342];
/** A pause is not attempted if it is predicted to last this multiple of its limit. A paused copy can be faster. */
const MAX_PREDICTED_PAUSE_FACTOR = 2;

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

  /** Takes a clone of the volumes, passes it to `use`, and deletes it when `use` settles. */
  async with(request: CloneRequest, use: (clone: Clone) => Promise<void>): Promise<void> {
    const { maxPauseMs, runAs, sources } = request;
    const cancel = new AbortController();
    const signal = AbortSignal.any([request.signal, cancel.signal]);
    if (!(maxPauseMs >= 1 && maxPauseMs <= MAX_PAUSE_MS))
      throw new Error(`the maximum pause must be from 1ms to ${formatDuration(MAX_PAUSE_MS)}`);
    const staging: Staging = { owner: sources[0]?.volume.role.split('/')[0] ?? '', parts: [], cancel, isCopied: false };
    await whenClear(
      () => this.#whyNoSlot(staging),
      SLOT_TIMEOUT_MS,
      signal,
      () => this.#stagings.add(staging),
    );
    try {
      const volumes = sources.map(({ volume }) => volume);
      const authorized: (readonly [Volume, PackOptions])[] = [];
      for (const source of sources)
        authorized.push([source.volume, await this.#options.transfers.packOptionsOf({ ...source, runAs })]);
      const commands = await this.#whenSteady(volumes, signal, () =>
        volumes.map((one) => this.#options.commandOf(one)),
      );
      const parts: StagedVolume[] = [];
      for (const [index, [volume, source]] of authorized.entries())
        parts.push(await this.#stage(staging, { ...source, volume }, commands[index] !== undefined, signal));
      const importSpace = await Promise.all(parts.map(({ directory }) => importSpaceAt(directory)));
      const copied = await this.#copyAll(parts, commands, { ...request, signal });
      staging.isCopied = true;
      this.#options.logger.info({ volumes: volumes.map(({ id }) => id), pauseMs: copied.pauseMs }, 'cloned volumes');
      await use({
        ...copied,
        importSpace,
        export: (index, sink, stop) =>
          runExport(
            assertPresent(parts[index], 'the clone must have this volume'),
            sink,
            AbortSignal.any([stop, cancel.signal]),
          ).catch((error: unknown) => {
            this.#options.logger.warn(
              { volume: volumes[index]?.id, reason: getErrorMessage(error) },
              'export of a clone failed',
            );
            throw error;
          }),
      });
    } finally {
      // A command's output is left on a network volume that does not respond.
      for (const { directory, onVolume } of staging.parts)
        await ((await onVolume?.remove()) === false ? removeTree(directory) : removeStaging(directory));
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
        void removeAbandonedStaging(`${root}/${name}`);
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
      : `role ${owner} has its allowance of the agent's ${MAX_CLONES} clones`;
  }

  #whyNotSteady(volumes: readonly Volume[]): string | undefined {
    const containers = this.#options.containersOf(volumes);
    if (this.#options.locks.isAnyLocked(volumes) || containers.some(({ id }) => this.#copying.has(id)))
      return 'another transfer of these volumes is running';
    return containers.every(({ isSteady }) => isSteady) ? undefined : 'a task is starting or stopping';
  }

  #whenSteady<T>(volumes: readonly Volume[], signal: AbortSignal, start: () => T | Promise<T>): Promise<T> {
    return whenClear(() => this.#whyNotSteady(volumes), STEADY_TIMEOUT_MS, signal, start);
  }

  /** Creates the staging directory of one volume, and reserves its space within the owner's share. */
  async #stage(
    staging: Staging,
    source: PackOptions & Pick<StagedVolume, 'volume'>,
    hasCommand: boolean,
    signal: AbortSignal,
  ): Promise<StagedVolume> {
    const root = this.#rootOf(source.volume.backingDisk);
    await mkdir(root, { recursive: true });
    const part: Staging['parts'][number] = { directory: await mkdtemp(`${root}/`), bytes: 0 };
    staging.parts.push(part);
    part.onVolume = await this.#options.networkDiskOf?.(source.volume)?.createClone(staging.cancel);
    const filesDir = part.onVolume?.path ?? part.directory;
    part.device = (await stat(filesDir)).dev;
    const hasReflinks =
      !hasCommand && part.device === (await stat(source.directory)).dev && (await supportsReflinks(filesDir));
    const used = hasReflinks ? 0 : await measureDirectory(source.directory, TRANSFER_IDLE_TIMEOUT_MS, signal);
    const { bavail, blocks, bsize } = await statfs(filesDir);
    const bytesOf = (counts: (other: Staging) => boolean) =>
      [...this.#stagings]
        .filter(counts)
        .flatMap(({ parts }) => parts)
        .reduce((sum, { bytes, device }) => sum + (device === part.device ? bytes : 0), 0);
    const own = bytesOf(({ owner }) => owner === staging.owner);
    const capacity = bavail * bsize + bytesOf(({ isCopied }) => isCopied);
    const available = part.onVolume
      ? usableBytesOf({ total: blocks * bsize, free: bavail * bsize })
      : Math.max(0, shareOf(capacity, bytesOf(() => true) - own) - own);
    if (part.onVolume && used >= available)
      throw new Error(
        `a clone needs ${formatBytes(used)} on the volume, which can spare only ${formatBytes(available)}: raise its "size"`,
      );
    if (used > available)
      throw new Error(
        `a copy needs ${formatBytes(used)}, but role ${staging.owner} may use only ${formatBytes(available)} more of the free space in ${root}. Free disk space${hasCommand ? '' : ', or use XFS or Btrfs, which need no copy'}`,
      );
    part.bytes = used;
    const needsPreCopy =
      used >= MIN_PRE_COPY_BYTES && PRE_COPY_FILE_SYSTEMS.includes((await statfs(source.directory)).type);
    // A pre-copy also holds files that are deleted before the pause, and a command's output the log of its duration.
    const maxBytes = Math.min(available, used * (GROWTH.factor + (needsPreCopy || hasCommand ? 1 : 0)) + GROWTH.bytes);
    const cloneDir = `${part.directory}/clone`;
    // The files next to `cloneDir` name this machine's cgroups and paths, so they stay on its disk.
    await (part.onVolume ? symlink(filesDir, cloneDir) : mkdir(cloneDir));
    return { ...source, cloneDir, hasReflinks, maxBytes, needsPreCopy, usedBytes: used };
  }

  /** Runs the commands first, so that the other volumes have the files to which a database's copy refers. */
  async #copyAll(
    parts: readonly StagedVolume[],
    commands: readonly (BackupCommand | undefined)[],
    request: CloneRequest,
  ) {
    const byCommand = new Map<StagedVolume, CloneSize>();
    for (const [index, part] of parts.entries()) {
      const command = commands[index];
      if (command !== undefined) byCommand.set(part, await cloneWithCommand(command, part, request.signal));
    }
    const rest = parts.filter((part) => !byCommand.has(part));
    const firstPauseMs = await this.#preCopy(
      rest.filter(({ needsPreCopy }) => needsPreCopy),
      request,
    );
    const last =
      rest.length === 0 ? undefined : await this.#locked(rest, request, (pause, stop) => runClone(rest, stop, pause));
    const sizes = parts.map((part) =>
      assertPresent(byCommand.get(part) ?? last?.result[rest.indexOf(part)], 'each volume must have been copied'),
    );
    return { sizes, pauseMs: Math.max(firstPauseMs, last?.pauseMs ?? 0) };
  }

  /** Copies the files that are not changing. Returns how long it paused the containers, in ms. */
  async #preCopy(parts: readonly StagedVolume[], request: CloneRequest): Promise<number> {
    const { maxPauseMs, signal } = request;
    if (this.#options.containersOf(parts.map(({ volume }) => volume)).length === 0) return 0;
    const settledAtMs = Date.now();
    // A write sets the ctime when it begins. This empty pause waits for the writes that are in progress.
    const { pauseMs } = await this.#locked(parts, request, (pause) => pause(() => Promise.resolve()));
    if (await runPreCopy({ parts, settledAtMs, maxRecopyMs: maxPauseMs * MAX_PREDICTED_PAUSE_FACTOR }, signal))
      return pauseMs;
    throw new Error(
      `the files that keep changing cannot be copied within ${formatDuration(maxPauseMs)}, so the tasks were left running. ${pauseAdvice(parts)}`,
    );
  }

  /** Locks the volumes once no task starts or stops, and runs `work`, which may pause their containers once. */
  #locked<T>(
    parts: readonly StagedVolume[],
    { maxPauseMs, signal }: CloneRequest,
    work: (pause: Pause, stop: AbortSignal) => Promise<T>,
  ) {
    const volumes = parts.map(({ volume }) => volume);
    return this.#whenSteady(volumes, signal, () =>
      this.#options.locks.hold(volumes, 'clone', (cancelled) =>
        this.#withPause(parts, maxPauseMs, (pause) => work(pause, AbortSignal.any([signal, cancelled]))),
      ),
    );
  }

  async #withPause<T>(parts: readonly StagedVolume[], limitMs: number, work: (pause: Pause) => Promise<T>) {
    const volumes = parts.map(({ volume }) => volume);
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
      const result = await work((copy) => {
        paused = ids.length === 0 ? undefined : pause(copy);
        return paused ?? copy();
      });
      return { result, pauseMs };
    } catch (error) {
      if (!(error instanceof PauseExpiredError)) throw error;
      throw new Error(
        `the copy did not finish within ${formatDuration(limitMs)}, so the tasks were resumed. ${pauseAdvice(parts)}`,
      );
    } finally {
      await paused?.catch(() => undefined);
      for (const id of ids) this.#copying.delete(id);
    }
  }
}

function pauseAdvice(parts: readonly CloneOptions[]): string {
  const faster = parts.every(({ hasReflinks }) => hasReflinks) ? '' : ' put the volumes on XFS or Btrfs,';
  return `Raise "max_pause" (--max-pause),${faster} or give the service a command such as pg_basebackup in the label ${BACKUP_COMMAND_LABEL_PREFIX}PATH (see "mesoctl help operate/database-backups")`;
}

async function removeStaging(directory: string): Promise<void> {
  await removeCommandOutput(`${directory}/clone`);
  await removeTree(directory);
}

/** Deletes a command's output twice, because the command writes until the agent's recovery has killed it. */
async function removeAbandonedStaging(directory: string): Promise<void> {
  if (await removeCommandOutput(`${directory}/clone`)) await delay(STEADY_TIMEOUT_MS, undefined, { ref: false });
  await removeStaging(directory);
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
