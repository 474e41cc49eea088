/** The docker/volume isolator, which provides requested volumes through Docker volume drivers (volumes/drivers). */
import type * as mesos from '../../wire/gen/mesos.js';
import type { VolumeDrivers } from '../volumes/drivers/volume-drivers.js';
import { parseDriverVolume } from '../volumes/drivers/volume-requests.js';
import { chownIfEmpty } from '../volumes/host-access.js';
import { createIsolator, type Isolator } from './isolator.js';

export function dockerVolumeIsolator(drivers: VolumeDrivers): Isolator {
  return createIsolator('docker/volume', {
    async prepare({ containerId, containerInfo }, _cgroups, context) {
      const requested = (containerInfo?.volumes ?? []).filter(isDriverVolume);
      if (requested.length === 0) return {};
      const directories = await drivers.provide(
        containerId,
        requested.map(({ source }) => parseDriverVolume(source.docker_volume)),
        context?.signal,
      );
      const owner = context?.owner;
      if (owner !== undefined && owner.uid !== 0)
        await Promise.all(directories.map((directory) => chownIfEmpty(directory, owner, context?.signal)));
      return { volumeSources: new Map(requested.map((volume, at) => [volume, directories[at] ?? ''])) };
    },
    cleanup: (containerId) => drivers.release(containerId),
  });
}

interface DriverVolume extends mesos.Volume {
  readonly source: mesos.Volume_Source & { readonly docker_volume: mesos.Volume_Source_DockerVolume };
}

function isDriverVolume(volume: mesos.Volume): volume is DriverVolume {
  return volume.source?.docker_volume !== undefined;
}
