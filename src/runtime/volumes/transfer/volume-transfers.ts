/** Exports, imports and measures the persistent volumes of an agent. See DESIGN.md. */
import { getErrorMessage } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { TRANSFER_IDLE_TIMEOUT_MS, type VolumeImportResult } from '../../../wire/volume-transfer.js';
import { measureDirectory } from '../../disk/disk-meter.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import type { Volume } from '../volume.js';
import type { VolumeDirectories } from '../volume-directories.js';
import type { VolumeActivity } from '../volume-locks.js';
import { type ImportStaging, IncompleteImportError } from './import-staging.js';
import type { VolumeUser } from './owner-mapping.js';
import { type ArchiveSink, type ArchiveSource, runExport, runImport } from './transfer-process.js';
import type { UnpackOptions } from './unpack-volume.js';

export interface TransferRequest {
  /** A volume that is neither locked nor used by a task. */
  readonly volume: Volume;
  /** The user of the volume's tasks, if the client knows it. */
  readonly user: ({ readonly name: string } & Omit<VolumeUser, 'ids'>) | undefined;
  readonly signal: AbortSignal;
}

interface ImportRequest extends TransferRequest, Pick<UnpackOptions, 'maxBytes' | 'keepsSetuid'> {
  readonly mayReplace: boolean;
}

interface VolumeTransfersOptions {
  readonly directories: VolumeDirectories;
  readonly logger: Logger;
  /** Resolves to undefined if tasks run as the agent's user. */
  idsOf(user: string): Promise<Owner | undefined>;
}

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
    return this.#transfer('export', request, async ({ reservedNames, volumeDir }, user, signal) => {
      await runExport({ directory: volumeDir, excludedNames: reservedNames, user }, sink, signal);
      return undefined;
    });
  }

  import(request: ImportRequest, source: ArchiveSource): Promise<VolumeImportResult | Rejection> {
    const { keepsSetuid, maxBytes, mayReplace } = request;
    return this.#transfer('import', request, async (staging, user, signal) => {
      if (!mayReplace && !(await staging.isVolumeEmpty()))
        throw new Error('the volume is not empty: use --replace to delete its files');
      return staging.replace((directory) => runImport({ directory, keepsSetuid, maxBytes, user }, source, signal));
    });
  }

  /** Returns the volume's disk usage in bytes. */
  async measure(volume: Volume, signal: AbortSignal): Promise<number | Rejection> {
    if (this.#measurements >= MAX_CONCURRENT) return busy('measurements');
    this.#measurements += 1;
    try {
      const { volumeDir } = await this.#requirePresent(volume);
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
    { signal, user, volume }: TransferRequest,
    work: (staging: ImportStaging, user: VolumeUser | undefined, signal: AbortSignal) => Promise<T>,
  ): Promise<T | Rejection> {
    const { directories, logger } = this.#options;
    if (directories.locks.size >= MAX_CONCURRENT) return busy('transfers');
    const fields = { volume: volume.id, role: volume.role };
    try {
      const result = await directories.locks.hold([volume], activity, async (cancelled) => {
        const staging = await this.#requirePresent(volume);
        await staging.recover();
        return work(staging, await this.#resolveUser(user), AbortSignal.any([signal, cancelled]));
      });
      logger.info(fields, `volume ${activity} finished`);
      return result;
    } catch (error) {
      logger.warn({ ...fields, reason: getErrorMessage(error) }, `volume ${activity} failed`);
      return reject(error instanceof IncompleteImportError ? 'unknown-outcome' : 'conflict', getErrorMessage(error));
    }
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
    if ((await directories.findMissing([volume])).length === 0) return directories.stagingOf(volume);
    throw new Error(`${directories.path(volume)} is missing, or its disk is not mounted`);
  }
}

function busy(what: string): Rejection {
  return reject('too-many', `the agent is already running ${MAX_CONCURRENT} volume ${what}: try again later`);
}
