/**
 * Shares the mounts of external volumes between the agent's containers. Invariants: a volume is mounted for its first
 * user and unmounted after its last; its record is persisted from before the mount until after the unmount; calls for
 * one volume are serialized.
 */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { ContainerStateSection } from '../../state/container-state-store.js';
import { MountedVolume, type MountSettings } from './mounted-volume.js';
import { type UnmountFailure, UnmountRetries } from './unmount-retries.js';

/** Identifies a volume: a Docker volume driver and a name, or a CSI plugin and a volume ID. */
export interface ExternalVolumeName {
  readonly driver: string;
  readonly name: string;
}

export interface StoredExternalVolume extends ExternalVolumeName {
  readonly id: string;
  readonly directory?: string | undefined;
  readonly settings?: MountSettings | undefined;
}

export interface MountResult {
  readonly directory: string;
  readonly settings?: MountSettings | undefined;
}

/** The protocol that mounts and unmounts one kind of volume. */
export interface MountProtocol<Request extends ExternalVolumeName> {
  /** The task field that requests such a volume. */
  readonly field: string;
  /** The number of attempts after which a volume that fails to unmount is left to the operator. */
  readonly maxUnmountAttempts: number;
  describe(volume: ExternalVolumeName): string;
  /** Returns the `id` for a volume that is not in use. */
  createId(request: Request): string;
  /** Runs for each new user, even if the volume is mounted. It sets `needsUnmount` before any call that may mount. */
  mount(volume: MountedVolume, request: Request, signal: AbortSignal | undefined): Promise<MountResult>;
  /** Returns the failure, if any. Never rejects. */
  unmount(volume: MountedVolume): Promise<UnmountFailure | undefined>;
}

export interface SharedMountsOptions {
  readonly stateStore: ContainerStateSection<readonly StoredExternalVolume[]>;
  readonly logger: Logger;
}

export class SharedMounts<Request extends ExternalVolumeName> {
  readonly #protocol: MountProtocol<Request>;
  readonly #options: SharedMountsOptions;
  readonly #volumes = new Map<string, MountedVolume>();
  readonly #pendingWrites = new Set<Promise<void>>();
  readonly #retries: UnmountRetries;

  constructor(protocol: MountProtocol<Request>, options: SharedMountsOptions) {
    this.#protocol = protocol;
    this.#options = options;
    this.#retries = new UnmountRetries(
      (containerId) => this.#release(containerId),
      (containerId) => this.#forget(containerId),
      options.logger,
      protocol.maxUnmountAttempts,
    );
    for (const [containerId, stored] of options.stateStore.all())
      for (const one of stored) {
        const volume = this.#enter(containerId, one, one.id);
        volume.users.set(containerId, one.settings);
        volume.directory ??= one.directory;
        volume.isMounted = volume.directory !== undefined;
        volume.needsUnmount = true;
        volume.isOutcomeUnknown = !volume.isMounted;
      }
  }

  /**
   * Mounts the volumes and returns their directories in order. The caller must call `release` even if this throws
   * LAUNCH_FAILED.
   */
  async provide(containerId: string, wanted: readonly Request[], signal?: AbortSignal): Promise<readonly string[]> {
    if (wanted.length === 0) return [];
    this.#rejectDuplicates(wanted);
    const uses = wanted.map((request) => {
      return { request, volume: this.#enter(containerId, request, this.#protocol.createId(request)) };
    });
    const volumes = uses.map(({ volume }) => volume);
    const isNew = volumes.some(({ isMounted }) => !isMounted);
    await this.#persist(containerId, volumes);
    // Wait for every mount, so that cleanup knows what to undo.
    const outcomes = await Promise.allSettled(
      uses.map(({ request, volume }) =>
        volume.enqueue(() => this.#mount(containerId, volume, request, signal), signal),
      ),
    );
    const results = outcomes.map((outcome) => {
      if (outcome.status === 'rejected') throw outcome.reason;
      return outcome.value;
    });
    if (isNew || results.some(({ settings }) => settings !== undefined)) await this.#persist(containerId, volumes);
    return results.map(({ directory }) => directory);
  }

  /** Releases a container's volumes, if it has any. Failed unmounts are retried in the background. */
  async release(containerId: string): Promise<void> {
    const { stateStore } = this.#options;
    await (stateStore.find(containerId) === undefined
      ? stateStore.drop(containerId)
      : this.#retries.begin(containerId));
  }

  /** Returns the ids of the volumes that may be mounted, and that the container does not use. */
  protected listOtherIds(containerId: string): readonly string[] {
    return [...this.#volumes.values()].filter(({ users }) => !users.has(containerId)).map(({ id }) => id);
  }

  /** Stops retrying unmounts. They resume at the next agent start. */
  close(): void {
    this.#retries.close();
  }

  /** Throws LAUNCH_FAILED if a volume is requested twice, as Mesos does. */
  #rejectDuplicates(wanted: readonly Request[]): void {
    const keys = wanted.map(keyOf);
    const duplicate = wanted.find((one, at) => keys.indexOf(keyOf(one)) < at);
    if (duplicate === undefined) return;
    const protocol = this.#protocol;
    throw new MesoError('LAUNCH_FAILED', `${protocol.field}: ${protocol.describe(duplicate)} is requested twice`);
  }

  #enter(containerId: string, { driver, name }: ExternalVolumeName, id: string): MountedVolume {
    const key = keyOf({ driver, name });
    const volume = this.#volumes.get(key) ?? new MountedVolume(driver, name, id);
    this.#volumes.set(key, volume);
    volume.users.set(containerId, undefined);
    return volume;
  }

  async #persist(containerId: string, volumes: readonly MountedVolume[]): Promise<void> {
    const stored = volumes.map(({ directory, driver, id, isMounted, name, users }) => {
      return { driver, name, id, directory: isMounted ? directory : undefined, settings: users.get(containerId) };
    });
    const work = this.#options.stateStore.save(containerId, stored);
    this.#pendingWrites.add(work);
    try {
      await work;
    } finally {
      this.#pendingWrites.delete(work);
    }
  }

  async #mount(
    containerId: string,
    volume: MountedVolume,
    request: Request,
    signal: AbortSignal | undefined,
  ): Promise<MountResult> {
    try {
      signal?.throwIfAborted();
      const result = await this.#protocol.mount(volume, request, signal);
      Object.assign(volume, { directory: result.directory, isMounted: true, isOutcomeUnknown: false });
      // The container may have been killed and released during the call.
      if (volume.users.has(containerId)) volume.users.set(containerId, result.settings);
      return result;
    } catch (error) {
      const message = `cannot mount ${this.#protocol.describe(volume)}: ${getErrorMessage(error)}`;
      throw new MesoError('LAUNCH_FAILED', message, { cause: error });
    }
  }

  async #release(containerId: string): Promise<readonly UnmountFailure[]> {
    const stored = this.#options.stateStore.find(containerId) ?? [];
    const volumes = stored.flatMap((one) => this.#volumes.get(keyOf(one)) ?? []);
    for (const { users } of volumes) users.delete(containerId);
    const failures = await Promise.all(volumes.map((volume) => volume.enqueue(() => this.#unmount(volume))));
    return failures.filter((failure) => failure !== undefined);
  }

  async #forget(containerId: string): Promise<void> {
    // Wait until any new user of these volumes has persisted its own record.
    await Promise.allSettled([...this.#pendingWrites]);
    const { logger, stateStore } = this.#options;
    await stateStore.drop(containerId).catch((error: unknown) => {
      logger.warn(
        { containerId, reason: getErrorMessage(error) },
        'failed to delete the record of an unmounted volume',
      );
    });
  }

  /** Unmounts a volume unless it still has users. Returns the failure, if any. */
  async #unmount(volume: MountedVolume): Promise<UnmountFailure | undefined> {
    if (volume.users.size > 0) return undefined;
    volume.isMounted = false;
    const failure = volume.needsUnmount ? await this.#protocol.unmount(volume) : undefined;
    if (failure !== undefined) return { ...failure, reason: `${this.#protocol.describe(volume)}: ${failure.reason}` };
    volume.needsUnmount = false;
    volume.isOutcomeUnknown = false;
    // An earlier call in the queue may have removed this entry, and a new user may have added another.
    if (volume.users.size === 0 && this.#volumes.get(keyOf(volume)) === volume) this.#volumes.delete(keyOf(volume));
    return undefined;
  }
}

function keyOf({ driver, name }: ExternalVolumeName): string {
  return JSON.stringify([driver, name]);
}

/** Parses a stored volume list. Returns undefined if it is invalid. */
export function parseStoredVolumes(stored: unknown): readonly StoredExternalVolume[] | undefined {
  const isVolume = (one: unknown): one is StoredExternalVolume =>
    typeof one === 'object' &&
    one !== null &&
    [Reflect.get(one, 'driver'), Reflect.get(one, 'name'), Reflect.get(one, 'id')].every(
      (it) => typeof it === 'string',
    );
  return Array.isArray(stored) && stored.every(isVolume) ? stored : undefined;
}
