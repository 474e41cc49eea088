/**
 * Populates empty persistent volumes from the image. Docker Engine does this on container creation, but only for
 * volumes that it manages. The directories are therefore attached as `local` driver volumes to a container that is
 * never started. The task's container uses ordinary bind mounts, so Docker never deletes a volume with task data.
 */
import { chmod, readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import { type ContainerSpec, SANDBOX_PATH_IN_CONTAINER } from '../containerizer.js';
import { isAtOrBelow } from '../util/path-below.js';
import { containerName } from './container-config.js';
import type { DockerEngine, EngineContainerConfig, EngineMount } from './engine/engine.js';

/** Mode of a Docker volume whose path does not exist in the image. */
const DEFAULT_MODE = 0o755;

/**
 * Populates empty volumes through a temporary container. It reuses the labels from the task container's config, so that
 * the next agent can clean up after a crash.
 */
export async function populateVolumes(
  engine: Pick<DockerEngine, 'create' | 'remove'>,
  { containerId, volumes = [] }: ContainerSpec,
  { HostConfig, Image, Labels }: EngineContainerConfig,
): Promise<void> {
  // A subdirectory is left out, because a task could replace it with a link.
  const pending = new Set(
    volumes.flatMap(({ isUnfilled, source }) => (isUnfilled === true ? [] : posix.resolve(source))),
  );
  const Mounts: EngineMount[] = [];
  for (const { Source: device = '', Target } of HostConfig.Mounts ?? []) {
    if (isAtOrBelow(Target, SANDBOX_PATH_IN_CONTAINER) || !pending.delete(device)) continue;
    if ((await readdir(device)).length > 0) continue;
    await chmod(device, DEFAULT_MODE);
    const DriverConfig = { Name: 'local', Options: { type: 'none', o: 'bind', device } };
    Mounts.push({ Type: 'volume', Target, VolumeOptions: { DriverConfig } });
  }
  if (Mounts.length === 0) return;
  const config = { Image, Labels, Entrypoint: ['true'], HostConfig: { NetworkMode: 'none', Mounts } };
  const { Id } = await engine.create(`${containerName(containerId)}-populate`, config);
  await engine.remove(Id);
}
