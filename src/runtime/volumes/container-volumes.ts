/**
 * Prepares all volumes of a container after the isolators have run: resolves their sources, creates mount points and
 * returns the mounts.
 */

import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { MesoError } from '../../base/error.js';
import { grantsHostPath } from '../../security/rules/team-policy.js';
import type { ContainerSpec, ContainerVolume } from '../containerizer.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import { isMaskingMount } from '../isolators/namespaces/namespaces-mnt.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import type { UserIds } from '../users/users.js';
import { createMountPoints } from './create-mount-points.js';
import type { FileMountPoints } from './file-mount-points.js';
import { chownIfEmpty } from './host-access.js';
import { stageHostMounts } from './host-mount-points.js';
import { resolveOrCreateHostPath } from './host-path.js';
import { openImageVolume } from './image-volume.js';
import { hostPathOf, type RequestedVolume, resolveSandboxVolume } from './requested-volumes.js';
import { planVolumeMounts, type ResolvedVolume } from './volume-mounts.js';

/** Turns the 0750 of a new persistent volume into the 0755 of a Docker volume. */
const READABLE_BY_ALL = 0o055;

interface VolumeContext {
  readonly topDir?: string | undefined;
  /** The task's user. */
  readonly owner: Owner;
  /** The task's uid and gid inside the container, which are also used on persistent volumes. */
  readonly containerUser: Owner;
  /** Converts ids of the container to those of the host. */
  readonly toHostOwner: (ids: Owner) => Owner;
  readonly fileMountPoints: FileMountPoints;
  readonly needsIdMapping: boolean;
  /** Whether the container has a mount namespace. Without one, volumes are symbolic links. */
  readonly mounts: boolean;
  readonly isAgentRoot: boolean;
  /** Directories below which missing host paths are created. */
  readonly creationDirs: readonly string[];
  /** The user that the task was authorized as. Undefined if it is the agent's own. */
  readonly hostUser: UserIds | undefined;
  /** See `LinuxContainerizerOptions.imageDirs`. */
  readonly imageDirs: readonly string[];
  /** Cancels the launch. */
  readonly signal: AbortSignal;
}

/** Prepares the persistent volumes and those from `requestedVolumes`, and returns their mounts. Throws LAUNCH_FAILED. */
export async function prepareContainerVolumes(
  spec: ContainerSpec,
  requestedInfo: readonly RequestedVolume[],
  contributions: readonly LaunchContribution[],
  {
    creationDirs,
    needsIdMapping,
    hostUser,
    imageDirs,
    isAgentRoot,
    mounts,
    owner,
    containerUser,
    fileMountPoints,
    signal,
    toHostOwner,
    topDir,
  }: VolumeContext,
): Promise<LaunchContribution> {
  const { sandboxDir, volumes: persistent = [] } = spec;
  const inMemory = (spec.docker?.tmpfs ?? []).map(([containerPath, { gid = 0, uid = 0, ...tmpfs }]): ResolvedVolume => {
    // Set the tmpfs owner only if the agent runs as root. Under an unprivileged agent, the container has only one user.
    const ids = isAgentRoot ? toHostOwner({ uid, gid }) : undefined;
    return { source: '', containerPath, readOnly: false, tmpfs: { ...tmpfs, uid: ids?.uid, gid: ids?.gid } };
  });
  if (persistent.length + requestedInfo.length + inMemory.length === 0) return {};
  const hostMasks = contributions.flatMap((one) => one.hostMasks ?? []);
  const masks = [...hostMasks, ...contributions.flatMap((one) => one.mounts ?? [])].filter(isMaskingMount);
  const rootOnly =
    hostUser === undefined ? [] : await Promise.all(imageDirs.map((dir) => realpath(dir).catch(() => dir)));
  const hiddenDirs = [...masks.map(({ target }) => target), ...rootOnly];
  const rules = {
    creationDirs,
    hiddenDirs,
    devices: spec.root === undefined,
    hostUser,
    createsMissing: spec.docker !== undefined,
    signal,
  };
  const given = new Map(contributions.flatMap(({ volumeSources }) => [...(volumeSources ?? [])]));
  const checked = new Map(contributions.flatMap(({ checkedDirectories }) => [...(checkedDirectories ?? [])]));
  const secrets = new Map(contributions.flatMap(({ secretFiles }) => [...(secretFiles ?? [])]));
  const images = [...(spec.imageVolumes ?? [])];
  const isRemappedUser = containerUser.uid !== owner.uid;
  const find = async (volume: RequestedVolume): Promise<ResolvedVolume> => {
    const { requestedInfo: wanted, containerPath, readOnly } = volume;
    const image = wanted.image === undefined ? undefined : images.shift();
    if (image !== undefined) {
      const { mount, source } = await openImageVolume(image, { readOnly, isAgentRoot, isRemappedUser });
      return { source, containerPath, readOnly, image: { mount } };
    }
    const secret = secrets.get(wanted);
    if (secret !== undefined) return { source: secret, containerPath, readOnly, isSecret: true };
    const directory = checked.get(wanted);
    if (directory !== undefined)
      return { source: directory, containerPath, readOnly, isHostPath: true, isDriverVolume: true, isDirectory: true };
    const path = given.get(wanted) ?? hostPathOf(wanted);
    const isDriverVolume = given.has(wanted);
    const teamPolicy = isDriverVolume ? undefined : spec.team?.policy;
    if (path === undefined) return resolveSandboxVolume(spec, volume) ?? notFound(volume);
    const own = { ...rules, isDriverVolume, readOnly, teamPolicy };
    const { isDirectory, realPath: source } = await resolveOrCreateHostPath(path, own);
    const isPrivate = teamPolicy !== undefined && !grantsHostPath(teamPolicy, source, true);
    return { source, containerPath, readOnly, isHostPath: true, isDirectory, isDriverVolume, isPrivate };
  };
  const found: ResolvedVolume[] = persistent.map((volume) => ({ ...volume, isPersistent: true }));
  // Resolve sequentially, because a volume may refer to a directory that an earlier one creates.
  for (const volume of requestedInfo) found.push(await find(volume));
  const staged = spec.root === undefined ? await stageHostMounts(found, { ...rules, sandboxDir }) : undefined;
  const volumes = staged?.volumes ?? found;
  if (spec.docker !== undefined && isAgentRoot)
    await chownNewVolumes(volumes, containerUser, hostUser ?? { uid: 0, gid: 0 }, signal);
  const all = [...volumes, ...inMemory];
  await fileMountPoints.record(spec.containerId, all);
  await createMountPoints({ sandboxDir, topDir, volumes, mounts, owner, ownerInVolumes: containerUser });
  if (!mounts) return {};
  const contribution = planVolumeMounts(spec, all, {
    hostMasks,
    isHostRoot: hostUser === undefined && !needsIdMapping,
    isTaskRoot: owner.uid === 0,
    needsIdMapping,
  });
  return {
    ...contribution,
    mounts: [...(contribution.mounts ?? []), ...(staged?.mounts ?? [])],
    ...(staged?.replacesHostFiles === true && containerUser.uid !== 0 ? { privileges: { noNewPrivileges: true } } : {}),
  };
}

/**
 * Sets the owner that a new volume has unless the image has a directory at its path. That is the container's root, as under Docker, or the task's
 * user for a volume that is only in the sandbox.
 */
async function chownNewVolumes(
  volumes: readonly ResolvedVolume[],
  user: Owner,
  containerRoot: Owner,
  signal: AbortSignal,
): Promise<void> {
  const persistent = volumes.filter(({ isPersistent }) => isPersistent === true);
  const inImage = new Set(
    persistent.filter(({ containerPath }) => containerPath.startsWith('/')).map(({ source }) => resolve(source)),
  );
  for (const { readOnly, source } of persistent) {
    if (inImage.has(resolve(source))) await chownIfEmpty(source, containerRoot, signal, READABLE_BY_ALL);
    else if (!readOnly) await chownIfEmpty(source, user, signal);
  }
}

function notFound({ containerPath }: RequestedVolume): ContainerVolume {
  throw new MesoError('LAUNCH_FAILED', `the source of the volume '${containerPath}' is not supported by this agent`);
}
