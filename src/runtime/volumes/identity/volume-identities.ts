/**
 * Keeps the identity files of an agent's persistent volumes. See DESIGN.md.
 *
 * Invariants: an identity is reported only once it is durable; every write raises the generation; a file that cannot
 * be read or written fails no operation.
 */
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { ExpectedVolume, VolumeIdentity } from '../../../wire/volume-identity.js';
import { type Volume, volumeKey } from '../volume.js';
import { requireNotEmptied, requireNotOlder } from './expectations.js';
import { IdentityFile, type IdentityStore, type StoredIdentity } from './identity-file.js';

interface VolumeIdentitiesOptions {
  readonly workDir: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether the volume's directory exists, and its disk is mounted. */
  isPresent(volume: Volume): Promise<boolean>;
  isPartlyReplaced(volume: Volume): Promise<boolean>;
  /** Returns the file on a mounted network volume, or undefined for any other volume. */
  networkFileOf?(volume: Volume): IdentityStore | undefined;
  /** Whether the volume has a file. Undefined if that is unknown. With `syncs`, the file survives a power cut. */
  hasFiles(volume: Volume, syncs: boolean): Promise<boolean | undefined>;
}

/** A volume of a launch or a backup. */
export interface VolumeAdmission {
  readonly volume: Volume;
  /** The task can write to the volume, can only read it, or has cloned it for a backup. */
  readonly access: 'write' | 'read' | 'clone';
}

/** A volume's identity before and after an admission. Each is undefined if the volume has none. */
export interface AdmittedIdentity {
  readonly found?: VolumeIdentity | undefined;
  readonly raised?: VolumeIdentity | undefined;
}

interface Changes extends Pick<StoredIdentity, 'emptiedAt' | 'hadFiles' | 'writtenAt'> {
  /** The key that is set to the new generation. */
  readonly marks?: 'backedUpAt' | 'emptiedAt' | 'importedAt';
}

const EMPTIED: Changes = { marks: 'emptiedAt', hadFiles: false };

interface Entry {
  readonly volume: Volume;
  readonly file: IdentityStore;
  /** The content of the file when it was last read or written. */
  durable: StoredIdentity | undefined;
  /** Settles when the volume's last queued operation has finished. */
  queue: Promise<unknown>;
  isFailing: boolean;
  /** Set if an older file appeared while the agent ran. Only an admission or an import may raise it. */
  hasFallen?: boolean;
}

type Change = (entry: Entry, stored: StoredIdentity) => Promise<unknown>;

export class VolumeIdentities {
  readonly #options: VolumeIdentitiesOptions;
  readonly #entries = new Map<string, Entry>();
  /** The keys of the network volumes with a periodic change in progress. */
  readonly #updating = new Set<string>();
  #listener: ((identities: readonly VolumeIdentity[]) => void) | undefined;
  #hasChanged = false;

  constructor(options: VolumeIdentitiesOptions) {
    this.#options = options;
  }

  /** Calls `listener` with all identities, now and after each operation that has changed any. */
  watch(listener: (identities: readonly VolumeIdentity[]) => void): void {
    this.#listener = listener;
    this.#hasChanged = true;
    this.#report();
  }

  find(volume: Volume): VolumeIdentity | undefined {
    return toIdentity(this.#entries.get(volumeKey(volume))?.durable);
  }

  /** Reads the identities when the agent starts, and writes the missing ones. It raises none. */
  async load(volumes: readonly Volume[]): Promise<void> {
    for (const volume of volumes) await this.#update(volume);
    this.#report();
  }

  /** Gives a new volume its first identity, in place of any that an earlier volume has left. */
  async reset(volume: Volume): Promise<void> {
    await this.remove(volume);
    await this.load([volume]);
  }

  async remove(volume: Volume): Promise<void> {
    await this.#enqueue(volume, async (entry) => {
      this.#setDurable(entry, undefined);
      await entry.file.remove();
    });
    this.#entries.delete(volumeKey(volume));
    this.#report();
  }

  /**
   * Checks the volumes of a launch or a backup, and then raises those that are written or cloned. Throws
   * RefusedVolumesError if `expected` is not met. Resolves to an element for each of `uses`.
   */
  async admit(uses: readonly VolumeAdmission[], expected: readonly ExpectedVolume[]): Promise<AdmittedIdentity[]> {
    try {
      const found: (VolumeIdentity | undefined)[] = [];
      for (const { volume } of uses) found.push(await this.#update(volume));
      requireNotOlder(present(found), expected);
      const checked: (VolumeIdentity | undefined)[] = [];
      for (const { volume } of uses) checked.push(await this.#recordIfEmptied(volume));
      requireNotEmptied(present(checked), expected);
      const admitted: AdmittedIdentity[] = [];
      for (const [index, { access, volume }] of uses.entries()) {
        const changes: Changes = access === 'write' ? { writtenAt: this.#now() } : { marks: 'backedUpAt' };
        const raised = access === 'read' ? checked[index] : await this.#update(volume, this.#raising(changes));
        admitted.push({ found: found[index], raised });
      }
      return admitted;
    } finally {
      this.#report();
    }
  }

  /** Raises the generations of volumes that have a writer. */
  async recordWrites(volumes: readonly Volume[]): Promise<void> {
    const raise = this.#raising({ writtenAt: this.#now() });
    await this.#updateEach(volumes, async (entry, stored) => entry.hasFallen || raise(entry, stored));
  }

  /** Raises a volume whose last writer has just ended. It also records an emptying, because no launch may follow. */
  async recordLastWrite(volume: Volume): Promise<void> {
    const writtenAt = this.#now();
    await this.#update(volume, async (entry, stored) => {
      if (entry.hasFallen) return;
      if (await this.#isEmptied(volume, stored)) await this.#write(entry, stored, { ...EMPTIED, writtenAt });
      else await this.#raising({ writtenAt })(entry, stored);
    });
    this.#report();
  }

  /** Raises those of the volumes that have got their first file. A task must be able to write to them. */
  async recordFirstFiles(volumes: readonly Volume[]): Promise<void> {
    const empty = volumes.filter((volume) => this.#entries.get(volumeKey(volume))?.durable?.hadFiles !== true);
    await this.#updateEach(empty, async (entry, stored) => {
      if (!entry.hasFallen && (await this.#options.hasFiles(entry.volume, true)))
        await this.#write(entry, stored, { hadFiles: true, writtenAt: this.#now() });
    });
  }

  /**
   * Raises a volume whose files an import has replaced. It uses the time of the import's commit instead of the clock,
   * because the recovery of an import also runs on an older disk. Resolves to whether the file was written.
   */
  async recordImport(volume: Volume, committedAtMs: number): Promise<boolean> {
    let isRecorded = false;
    await this.#update(volume, async (entry, stored) => {
      const hadFiles = await this.#options.hasFiles(volume, false);
      const writtenAt = committedAtMs || stored.writtenAt;
      await this.#write(
        entry,
        stored,
        { marks: 'importedAt', emptiedAt: undefined, hadFiles, writtenAt },
        committedAtMs,
      );
      isRecorded = true;
    });
    this.#report();
    return isRecorded;
  }

  /** Resolves when the operations that have started are finished. */
  async flush(): Promise<void> {
    await Promise.all([...this.#entries.values()].map(({ queue }) => queue));
  }

  /** Runs a periodic change. It does not wait for network volumes, and skips those that are still busy with the last one. */
  async #updateEach(volumes: readonly Volume[], change: Change): Promise<void> {
    for (const volume of volumes) {
      const key = volumeKey(volume);
      // Concurrent writes to a frozen local disk would occupy all of Node's file system threads.
      if (this.#options.networkFileOf?.(volume) === undefined) await this.#update(volume, change);
      else if (!this.#updating.has(key)) {
        this.#updating.add(key);
        void this.#update(volume, change).then(() => {
          this.#updating.delete(key);
          this.#report();
        });
      }
    }
    this.#report();
  }

  #raising(changes: Changes): Change {
    return async (entry, stored) => {
      const hadFiles = stored.hadFiles || (await this.#options.hasFiles(entry.volume, true));
      await this.#write(entry, stored, { ...changes, hadFiles });
    };
  }

  async #isEmptied(volume: Volume, { hadFiles }: StoredIdentity): Promise<boolean> {
    if (hadFiles !== true || (await this.#options.hasFiles(volume, false)) !== false) return false;
    // An import cannot finish during an operation, so one that has interfered with the search is still visible.
    return !(await this.#options.isPartlyReplaced(volume));
  }

  /** Returns the identity. If the loss cannot be written, the result has it at the generation that is on disk. */
  async #recordIfEmptied(volume: Volume): Promise<VolumeIdentity | undefined> {
    let isEmptied = false;
    const identity = await this.#update(volume, async (entry, stored) => {
      isEmptied = await this.#isEmptied(volume, stored);
      if (isEmptied) await this.#write(entry, stored, EMPTIED);
    });
    return identity && isEmptied ? { ...identity, emptiedAt: identity.generation } : identity;
  }

  /**
   * Reads the file, which may have been replaced from outside, and then runs `change`. Does neither while the volume
   * is missing. Resolves to the durable identity.
   */
  #update(volume: Volume, change?: Change): Promise<VolumeIdentity | undefined> {
    return this.#enqueue(volume, async (entry) => {
      if (!(await this.#options.isPresent(volume))) return;
      const stored = await this.#readOrCreate(entry);
      await change?.(entry, stored);
    });
  }

  async #readOrCreate(entry: Entry): Promise<StoredIdentity> {
    const { durable, file, volume } = entry;
    const stored = await file.read();
    if (stored !== undefined && stored.generation !== durable?.generation) await file.sync();
    if (stored !== undefined && stored.generation < (durable?.generation ?? 0)) entry.hasFallen = true;
    this.#setDurable(entry, stored);
    if (stored !== undefined) return stored;
    await file.prepare();
    const first = { role: volume.role, id: volume.id, generation: durable?.generation ?? 0 };
    return this.#write(entry, first, { hadFiles: await this.#options.hasFiles(volume, true) });
  }

  async #write(entry: Entry, stored: StoredIdentity, { marks, ...changes }: Changes, minGeneration = this.#now()) {
    const generation = Math.max(stored.generation + 1, minGeneration);
    const raised = { ...stored, ...changes, ...(marks && { [marks]: generation }), generation };
    await entry.file.write(raised);
    entry.isFailing = false;
    entry.hasFallen = false;
    this.#setDurable(entry, raised);
    return raised;
  }

  /** Runs the operations of a volume sequentially. Logs the first of a series of failures, and never rejects. */
  #enqueue(volume: Volume, work: (entry: Entry) => Promise<void>): Promise<VolumeIdentity | undefined> {
    const entry = this.#entries.get(volumeKey(volume)) ?? this.#addEntry(volume);
    const done = entry.queue
      .then(() => work(entry))
      .catch((error: unknown) => {
        if (!entry.isFailing)
          this.#options.logger.warn(
            { volume: volume.id, role: volume.role, path: entry.file.path, reason: getErrorMessage(error) },
            'cannot update the identity file of a volume; a return to an older disk may go unnoticed',
          );
        entry.isFailing = true;
      })
      .then(() => toIdentity(entry.durable));
    entry.queue = done;
    return done;
  }

  #addEntry(volume: Volume): Entry {
    const file = this.#options.networkFileOf?.(volume) ?? new IdentityFile(this.#options.workDir, volume);
    const entry = { volume, file, durable: undefined, queue: Promise.resolve(), isFailing: false };
    this.#entries.set(volumeKey(volume), entry);
    return entry;
  }

  #setDurable(entry: Entry, stored: StoredIdentity | undefined): void {
    if (stored?.generation !== entry.durable?.generation) this.#hasChanged = true;
    entry.durable = stored;
  }

  #report(): void {
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    this.#listener?.(present([...this.#entries.values()].map(({ durable }) => toIdentity(durable))));
  }

  #now(): number {
    return Math.floor(this.#options.clock.now().unixMs);
  }
}

function toIdentity(stored: StoredIdentity | undefined): VolumeIdentity | undefined {
  if (stored === undefined) return undefined;
  const { backedUpAt, emptiedAt, generation, id, importedAt, role, writtenAt } = stored;
  return { role, id, generation, writtenAt, emptiedAt, importedAt, backedUpAt };
}

function present(identities: readonly (VolumeIdentity | undefined)[]): readonly VolumeIdentity[] {
  return identities.filter((identity) => identity !== undefined);
}
