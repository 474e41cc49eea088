/** Exports, imports and measures the persistent volumes of an agent. See DESIGN.md. */

import { stat, statfs } from 'node:fs/promises';
import { getErrorMessage } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { shareOf } from '../../../security/rules/shares.js';
import { TRANSFER_IDLE_TIMEOUT_MS, type VolumeImportResult } from '../../../wire/volume-transfer.js';
import { measureDirectory } from '../../disk/disk-meter.js';
import { isUnknownUserError, type UserIds } from '../../users/users.js';
import { usableBytesOf } from '../network-disk.js';
import type { Volume } from '../volume.js';
import { isOwnedBy } from '../volume-access.js';
import type { VolumeDirectories } from '../volume-directories.js';
import type { VolumeActivity } from '../volume-locks.js';
import { type ImportStaging, IncompleteImportError } from './import-staging.js';
import type { VolumeUser } from './owner-mapping.js';
import type { PackOptions } from './pack-volume.js';
import { type ArchiveSink, type ArchiveSource, runExport, runImport } from './transfer-process.js';
import type { UnpackOptions } from './unpack-volume.js';

export interface TransferRequest {
  /** A volume that is neither locked nor used by a task. */
  readonly volume: Volume;
  /** The user of the volume's tasks, if the client knows it. */
  readonly user: ({ readonly name: string } & Omit<VolumeUser, 'ids'>) | undefined;
  /** The users that the caller is bound to. Undefined if it may act as any user. */
  readonly runAs?: readonly string[] | undefined;
  readonly signal: AbortSignal;
}

interface ImportRequest extends TransferRequest, Pick<UnpackOptions, 'keepsSetuid'> {
  /** The volume's declared size. */
  readonly sizeBytes: number;
  readonly mayReplace: boolean;
}

interface VolumeTransfersOptions {
  readonly directories: VolumeDirectories;
  readonly logger: Logger;
  /** Resolves to undefined if tasks run as the agent's user. */
  idsOf(user: string): Promise<UserIds | undefined>;
}

interface Transfer {
  readonly staging: ImportStaging;
  readonly user: VolumeUser | undefined;
  /** The uids and gids of the users in `TransferRequest.runAs`. Undefined if the transfer is not restricted. */
  readonly readers: readonly UserIds[] | undefined;
  /**
   * Whether the caller is restricted, and the volume is still empty and belongs to root. The check of the volume's
   * owner is then skipped.
   */
  readonly isUnclaimed: boolean;
  readonly signal: AbortSignal;
}

export class OtherUsersVolumeError extends Error {}

/** Limit on transfers, and separately on measurements. Each has a process. */
const MAX_CONCURRENT = 8;

export class VolumeTransfers {
  readonly #options: VolumeTransfersOptions;
  #measurements = 0;

  constructor(options: VolumeTransfersOptions) {
    this.#options = options;
  }

  activityOf(volume: Volume): VolumeActivity | undefined {
    return this.#options.directories.locks.activityOf(volume);
  }

  export(request: TransferRequest, sink: ArchiveSink): Promise<Rejection | undefined> {
    return this.#transfer('export', request, async ({ readers, signal, staging, user }) => {
      await runExport(
        { directory: staging.volumeDir, excludedNames: staging.reservedNames, readers, user },
        sink,
        signal,
      );
      return undefined;
    });
  }

  /** Authorizes reading a volume that may be in use, and returns the options for archiving it. */
  async packOptionsOf({ runAs, user, volume }: Omit<TransferRequest, 'signal'>): Promise<PackOptions> {
    const staging = await this.#requirePresent(volume);
    if (await staging.isPartlyReplaced()) throw new Error('an import into the volume has not finished');
    const { readers } = await this.#authorize(staging, { runAs, user });
    return {
      directory: staging.volumeDir,
      excludedNames: staging.reservedNames,
      readers,
      user: await this.#resolveUser(user),
    };
  }

  import(request: ImportRequest, source: ArchiveSource): Promise<VolumeImportResult | Rejection> {
    const { keepsSetuid, mayReplace, runAs, sizeBytes, volume } = request;
    return this.#transfer('import', request, async ({ isUnclaimed, signal, staging, user }) => {
      if (!mayReplace && !(await staging.isVolumeEmpty()))
        throw new Error('the volume is not empty: use --replace to delete its files');
      const importers = this.#options.directories.importersOf(volume);
      const result = await staging.replace(async (directory) => {
        const space = await this.#options.directories.networkDiskOf(volume)?.probe();
        const maxBytes = space ? usableBytesOf(space) : Math.max(sizeBytes, await importSpaceAt(directory));
        const occupiedBytes = space && Math.max(sizeBytes, space.total) - space.free;
        const imported = await runImport({ directory, keepsSetuid, maxBytes, occupiedBytes, user }, source, signal);
        if (isUnclaimed) await importers.record(runAs ?? []);
        return imported;
      });
      if (runAs === undefined) await importers.clear();
      return result;
    });
  }

  /** Returns the volume's disk usage in bytes. */
  async measure(volume: Volume, signal: AbortSignal): Promise<number | Rejection> {
    if (this.#measurements >= MAX_CONCURRENT) return busy('measurements');
    this.#measurements += 1;
    try {
      const { volumeDir } = await this.#requirePresent(volume);
      // The probe has just read it. A walk could hang, and would miss the space that the file system itself takes.
      const space = this.#options.directories.networkDiskOf(volume)?.space;
      if (space !== undefined) return space.total - space.free;
      return await measureDirectory(volumeDir, TRANSFER_IDLE_TIMEOUT_MS, signal);
    } catch (error) {
      return reject('conflict', getErrorMessage(error));
    } finally {
      this.#measurements -= 1;
    }
  }

  /** Locks the volumes whose import a crash interrupted, and recovers them in the background. Call it before any launch. */
  async recover(volumes: readonly Volume[]): Promise<void> {
    const { directories, logger } = this.#options;
    for (const volume of volumes) {
      const staging = directories.stagingOf(volume);
      const logFailure = (error: unknown) =>
        logger.error(
          { volume: volume.id, role: volume.role, reason: getErrorMessage(error) },
          'failed to recover an interrupted volume import',
        );
      if (await staging.needsRecovery().catch(logFailure))
        directories.locks.hold([volume], 'import', () => staging.recover()).catch(logFailure);
    }
  }

  /** Cancels all transfers and waits until they have stopped. */
  close(): Promise<void> {
    return this.#options.directories.locks.cancelAll(new Error('the agent is shutting down'));
  }

  /** Locks the volume synchronously and runs `work`. */
  async #transfer<T>(
    activity: VolumeActivity,
    { runAs, signal, user, volume }: TransferRequest,
    work: (transfer: Transfer) => Promise<T>,
  ): Promise<T | Rejection> {
    const { directories, logger } = this.#options;
    if (directories.locks.size >= MAX_CONCURRENT) return busy('transfers');
    const fields = { volume: volume.id, role: volume.role };
    try {
      const result = await directories.locks.hold([volume], activity, async (cancelled) => {
        const staging = await this.#requirePresent(volume);
        await staging.recover();
        const access = await this.#authorize(staging, { runAs, user });
        return work({
          ...access,
          staging,
          user: await this.#resolveUser(user),
          signal: AbortSignal.any([signal, cancelled]),
        });
      });
      logger.info(fields, `volume ${activity} finished`);
      return result;
    } catch (error) {
      logger.warn({ ...fields, reason: getErrorMessage(error) }, `volume ${activity} failed`);
      if (error instanceof OtherUsersVolumeError) return reject('forbidden', error.message);
      return reject(error instanceof IncompleteImportError ? 'unknown-outcome' : 'conflict', getErrorMessage(error));
    }
  }

  /**
   * For a caller restricted to the users in `runAs`, throws unless they include `user` and the volume's owner. The
   * owner is not checked if the volume is empty and belongs to root, or if one of those users runs with the agent's own
   * ids.
   */
  async #authorize(
    staging: ImportStaging,
    { runAs, user }: Pick<TransferRequest, 'runAs' | 'user'>,
  ): Promise<Pick<Transfer, 'isUnclaimed' | 'readers'>> {
    const unrestricted = { readers: undefined, isUnclaimed: false };
    if (runAs === undefined) return unrestricted;
    const refuse = (owner: string) =>
      new OtherUsersVolumeError(
        `the volume belongs to ${owner}, but the account is restricted to ${runAs.join(', ')}: use an account that may run tasks as that user`,
      );
    if (user !== undefined && !runAs.includes(user.name)) throw refuse(`the user ${user.name}`);
    const readers: UserIds[] = [];
    for (const name of runAs) {
      try {
        const ids = await this.#options.idsOf(name);
        if (ids === undefined) return unrestricted;
        readers.push(ids);
      } catch (error) {
        if (!isUnknownUserError(error)) throw error;
      }
    }
    const owner = await stat(staging.volumeDir);
    const isUnclaimed = owner.uid === 0 && (await staging.isVolumeEmpty());
    if (!isUnclaimed && !readers.some((reader) => isOwnedBy(owner, reader))) throw refuse(`uid ${owner.uid}`);
    return { readers, isUnclaimed };
  }

  async #resolveUser(user: TransferRequest['user']): Promise<VolumeUser | undefined> {
    if (user === undefined) return undefined;
    const { name, ...traits } = user;
    const lookup = this.#options.idsOf(name);
    // A presumed user need not exist on this agent.
    const ids = await (user.isPresumed === true ? lookup.catch(() => undefined) : lookup);
    return ids && { ...traits, ids };
  }

  async #requirePresent(volume: Volume): Promise<ImportStaging> {
    const { directories } = this.#options;
    await directories.requireMounted(volume);
    if ((await directories.findMissing([volume])).length === 0) return directories.stagingOf(volume);
    throw new Error(`${directories.path(volume)} is missing, or its disk is not mounted`);
  }
}

/** Returns how many bytes an import may write to a directory's disk, whatever the size of its volume. */
export async function importSpaceAt(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return shareOf(bavail * bsize, 0);
}

function busy(what: string): Rejection {
  return reject('too-many', `the agent is already running ${MAX_CONCURRENT} volume ${what}: try again later`);
}
