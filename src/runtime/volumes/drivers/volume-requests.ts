/** Parses the driver volumes that a container requests. Pure. */
import { MesoError } from '../../../base/error.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface DriverVolumeRequest {
  readonly driver: string;
  readonly name: string;
  /** Driver options for creating the volume. They may contain secrets. */
  readonly options: Readonly<Record<string, string>>;
}

export const DRIVER_VOLUME_FIELD = 'container.volumes.source.docker_volume';

/** Parses a driver volume. Throws LAUNCH_FAILED if it is invalid. */
export function parseDriverVolume({
  driver,
  driver_options: options,
  name,
}: mesos.Volume_Source_DockerVolume): DriverVolumeRequest {
  if (driver === undefined || driver === '')
    throw new MesoError('LAUNCH_FAILED', `${DRIVER_VOLUME_FIELD}.driver is missing`);
  if (name === '') throw new MesoError('LAUNCH_FAILED', `${DRIVER_VOLUME_FIELD}.name is empty`);
  return {
    driver,
    name,
    options: Object.fromEntries((options?.parameter ?? []).map(({ key, value }) => [key, value])),
  };
}
