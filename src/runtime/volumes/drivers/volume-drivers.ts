/** Mounts and unmounts the volumes of Docker volume drivers for the agent's containers. */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { mountPointsBelow } from '../../sandbox/mount-points.js';
import type { ContainerStateStore } from '../../state/container-state-store.js';
import { DriverFailure } from './driver-failure.js';
import type { MountedVolume } from './mounted-volume.js';
import { type MountProtocol, parseStoredVolumes, SharedMounts, type SharedMountsOptions } from './shared-mounts.js';
import { type DriverTimeouts, VolumeDriver } from './volume-driver.js';
import { DRIVER_VOLUME_FIELD, type DriverVolumeRequest } from './volume-requests.js';

/** With the backoff of `UnmountRetries`, these attempts take about an hour. */
const MAX_UNMOUNT_ATTEMPTS = 20;

export interface VolumeDriversOptions extends SharedMountsOptions {
  /** Driver directories, in search order. */
  readonly directories: readonly string[];
  readonly timeouts?: DriverTimeouts | undefined;
}

export class VolumeDrivers extends SharedMounts<DriverVolumeRequest> {
  constructor(options: VolumeDriversOptions) {
    super(driverProtocol(options), options);
  }
}

export function openVolumeDrivers(
  stateStore: ContainerStateStore,
  directories: readonly string[],
  logger: Logger,
): VolumeDrivers {
  return new VolumeDrivers({
    directories,
    stateStore: stateStore.section('docker-volume', parseStoredVolumes),
    logger,
  });
}

function driverProtocol({ directories, timeouts }: VolumeDriversOptions): MountProtocol<DriverVolumeRequest> {
  return {
    field: DRIVER_VOLUME_FIELD,
    maxUnmountAttempts: MAX_UNMOUNT_ATTEMPTS,
    describe: ({ driver, name }) => `the volume '${name}' of the driver '${driver}'`,
    createId: () => randomBytes(32).toString('hex'),
    async mount(volume, { options }) {
      if (volume.isMounted && volume.directory !== undefined) return { directory: volume.directory };
      const driver = await VolumeDriver.activate(volume.driver, directories, timeouts);
      await driver.create(volume.name, options);
      return { directory: (await takeMount(driver, volume)) ?? (await driver.path(volume.name)) };
    },
    async unmount(volume) {
      try {
        const driver = await VolumeDriver.find(volume.driver, directories, timeouts);
        await driver.unmount(volume.name, volume.id);
        return undefined;
      } catch (error) {
        const hasResponded = error instanceof DriverFailure && !error.isOutcomeUnknown && !error.isUnreachable;
        const isAlreadyUnmounted = hasResponded && !volume.isOutcomeUnknown && !(await isMountPoint(volume.directory));
        return { reason: getErrorMessage(error), isAlreadyUnmounted };
      }
    },
  };
}

/** Mounts a volume. If the outcome is unknown, marks it as needing an unmount. */
async function takeMount(driver: VolumeDriver, volume: MountedVolume): Promise<string | undefined> {
  const neededUnmount = volume.needsUnmount;
  volume.needsUnmount = true;
  try {
    return await driver.mount(volume.name, volume.id);
  } catch (error) {
    volume.isOutcomeUnknown = !(error instanceof DriverFailure) || error.isOutcomeUnknown;
    volume.needsUnmount = neededUnmount || volume.isOutcomeUnknown;
    throw error;
  }
}

/** Checks the mount table only, because accessing the directory could hang. */
async function isMountPoint(directory: string | undefined): Promise<boolean> {
  if (directory === undefined) return false;
  return mountPointsBelow(await readFile('/proc/self/mountinfo', 'utf8'), directory).includes(directory);
}
