/**
 * A client for the Docker volume plugin protocol. It never removes volumes, because only their owner knows when the
 * data may be deleted.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Place } from '../../../net/place.js';
import { type Answer, callDriver } from './call-driver.js';
import { DriverFailure } from './driver-failure.js';
import { findDriver } from './find-driver.js';

/** Timeouts of driver calls, following Docker's. */
export interface Patience {
  /** Timeout for lookups and unmounts. */
  readonly shortMs: number;
  /** Timeout for calls that may attach a disk. */
  readonly longMs: number;
  /** How long to wait for a restarting driver. */
  readonly absenceMs: number;
}

export const PATIENCE: Patience = { shortMs: 60_000, longMs: 120_000, absenceMs: 10_000 };
const ABSENCE_POLL_MS = 250;

export class VolumeDriver {
  readonly #place: Place;
  readonly #patience: Patience;

  private constructor(place: Place, patience: Patience) {
    this.#place = place;
    this.#patience = patience;
  }

  /** Locates a driver without contacting it. Like all methods of this class, it throws DriverFailure. */
  static async find(name: string, directories: readonly string[], patience = PATIENCE): Promise<VolumeDriver> {
    return new VolumeDriver(await findDriver(name, directories), patience);
  }

  /** Locates and activates a driver, retrying while it is unreachable. */
  static async meet(name: string, directories: readonly string[], patience = PATIENCE): Promise<VolumeDriver> {
    for (let left = patience.absenceMs; ; left -= ABSENCE_POLL_MS) {
      try {
        const driver = await VolumeDriver.find(name, directories, patience);
        await driver.#greet();
        return driver;
      } catch (error) {
        const isAway = error instanceof DriverFailure && error.isUnreached;
        if (!isAway || left <= 0) throw error;
        await delay(ABSENCE_POLL_MS);
      }
    }
  }

  /** Creates the volume unless it exists. `options` apply only to a new volume. */
  async create(name: string, options: Readonly<Record<string, string>>): Promise<void> {
    if (!(await this.#knows(name)))
      await this.#call('VolumeDriver.Create', { Name: name, Opts: options }, this.#patience.longMs);
  }

  /**
   * Mounts a volume and returns the mount point, if the response has one. Repeating an `id` refers to the same mount.
   */
  async mount(name: string, id: string): Promise<string | undefined> {
    const { Mountpoint: told } = await this.#call('VolumeDriver.Mount', { Name: name, ID: id }, this.#patience.longMs);
    return isDirectoryName(told) ? told : undefined;
  }

  /** Returns the mount point of a mounted volume. */
  async path(name: string): Promise<string> {
    const { Mountpoint: told } = await this.#call('VolumeDriver.Path', { Name: name }, this.#patience.shortMs);
    if (isDirectoryName(told)) return told;
    throw new DriverFailure(`it does not say where the volume is, but ${JSON.stringify(told) ?? 'nothing'}`);
  }

  async unmount(name: string, id: string): Promise<void> {
    await this.#call('VolumeDriver.Unmount', { Name: name, ID: id }, this.#patience.shortMs);
  }

  /** Activates the plugin and verifies that it is a volume driver. */
  async #greet(): Promise<void> {
    const { Implements: kinds } = await this.#call('Plugin.Activate', {}, this.#patience.shortMs);
    if (!Array.isArray(kinds) || !kinds.includes('VolumeDriver'))
      throw new DriverFailure(`it is no driver of volumes, but of ${JSON.stringify(kinds ?? [])}`);
  }

  /** Whether the volume exists. Old drivers lack Get, but their Create is idempotent. */
  async #knows(name: string): Promise<boolean> {
    try {
      const { Volume: volume } = await this.#call('VolumeDriver.Get', { Name: name }, this.#patience.shortMs);
      return typeof volume === 'object' && volume !== null;
    } catch (error) {
      if (error instanceof DriverFailure && !error.isInDoubt && !error.isUnreached) return false;
      throw error;
    }
  }

  #call(call: string, question: object, deadlineMs: number): Promise<Answer> {
    return callDriver(this.#place, call, question, deadlineMs);
  }
}

function isDirectoryName(told: unknown): told is string {
  return typeof told === 'string' && told.startsWith('/') && !told.includes('\0');
}
