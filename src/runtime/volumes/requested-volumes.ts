/**
 * Interprets `ContainerInfo.volumes`: the mount point of each volume, and whether its source is in the container's
 * sandbox or in the parent's, which sibling containers can share. Pure. See docs/reference/protocol.md#volumes-of-containers.
 */
import { basename, dirname, relative } from 'node:path';
import { MesoError } from '../../base/error.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { type ContainerSpec, SANDBOX_PATH_IN_CONTAINER } from '../containerizer.js';
import { isAtOrBelow } from '../util/path-below.js';
import { parseContainerPath, parseRelativePath, validateNoMountOverlap } from './volume.js';
import type { ResolvedVolume } from './volume-mounts.js';

const FIELD = 'container.volumes';
/** The directory of a sandbox in which volumes are mounted before they cover a path of the host (host-mount-points.ts). */
export const STAGING_DIR = '.mesoctl-volumes';

export interface RequestedVolume {
  readonly requestedInfo: mesos.Volume;
  readonly containerPath: string;
  readonly readOnly: boolean;
}

/** Parses and validates the volumes in the spec's ContainerInfo. Throws MesoError LAUNCH_FAILED. */
export function requestedVolumes(spec: ContainerSpec): readonly RequestedVolume[] {
  const all = (spec.containerInfo?.volumes ?? []).map((requestedInfo) => {
    return {
      requestedInfo,
      containerPath: orFailLaunch(mountPointOf(spec, requestedInfo)),
      readOnly: requestedInfo.mode === 'RO',
    };
  });
  const secrets = all
    .filter(({ requestedInfo }) => requestedInfo.source?.secret !== undefined)
    .map(({ containerPath }) => containerPath);
  // A secret is a file that is mounted last, so it can be inside any volume but cannot contain one.
  const mayNest = (inner: string, outer: string) =>
    !secrets.includes(outer) && (secrets.includes(inner) || (spec.docker !== undefined && inner.startsWith('/')));
  if (all.length > 0)
    orFailLaunch(validateNoMountOverlap([...(spec.volumes ?? []), ...all], `${FIELD}.container_path`, mayNest));
  const usesStaging = all.find(({ containerPath }) => isAtOrBelow(containerPath, STAGING_DIR));
  if (usesStaging !== undefined)
    throw new MesoError('LAUNCH_FAILED', `${FIELD}.container_path '${usesStaging.containerPath}' is reserved`);
  return all;
}

/** Runs every check of a container's volumes that needs no file system. Throws MesoError LAUNCH_FAILED. */
export function checkVolumes(spec: ContainerSpec): void {
  for (const volume of requestedVolumes(spec)) {
    const hostPath = hostPathOf(volume.requestedInfo);
    if (hostPath === undefined) resolveSandboxVolume(spec, volume);
    else assertHostPathSyntax(hostPath);
  }
}

/** Whether the path belongs to a file system of the kernel. /dev/shm holds ordinary files. */
export function isKernelPath(path: string): boolean {
  return ['/proc', '/sys', '/dev'].some((directory) => isAtOrBelow(path, directory)) && !isAtOrBelow(path, '/dev/shm');
}

/** Validates a mount point for a container without an image. Returns the path or a rejection. */
export function checkHostMountPoint(path: string): string | Rejection {
  return isKernelPath(path)
    ? reject(
        'invalid',
        `${FIELD}.container_path '${path}' is in /proc, /sys or /dev, which requires a container with an image`,
      )
    : path;
}

/** Resolves a volume whose source is in a sandbox. Returns undefined for other volumes. Throws LAUNCH_FAILED. */
export function resolveSandboxVolume(
  spec: ContainerSpec,
  { requestedInfo: { host_path, source }, ...mount }: RequestedVolume,
): ResolvedVolume | undefined {
  if (host_path !== undefined && !host_path.startsWith('/'))
    return {
      ...mount,
      ...directoryOf(spec, orFailLaunch(parseRelativePath(host_path, `${FIELD}.host_path`)), mount.readOnly),
    };
  if (source?.sandbox_path === undefined) return undefined;
  const field = `${FIELD}.source.sandbox_path`;
  const inside = orFailLaunch(parseRelativePath(source.sandbox_path.path, `${field}.path`));
  if (source.sandbox_path.type !== 'PARENT') return { ...mount, ...directoryOf(spec, inside, mount.readOnly) };
  // Sandboxes are nested like their containers.
  const above = dirname(spec.sandboxDir);
  if (spec.within === undefined || basename(above) !== 'containers')
    throw new MesoError('LAUNCH_FAILED', `${field}.type PARENT: this container has no parent`);
  const outer = { sandboxDir: dirname(above), volumes: spec.within.volumes };
  return { ...mount, ...directoryOf(outer, inside, mount.readOnly) };
}

/**
 * Parses a volume's mount point. An absolute path refers to the container's image, or to the host if there is no image.
 */
function mountPointOf({ root }: ContainerSpec, volume: mesos.Volume): string | Rejection {
  const given = volume.container_path;
  const field = `${FIELD}.container_path`;
  if (!given.startsWith('/')) return parseContainerPath(given, field);
  const path = parseRelativePath(given.slice(1), field);
  if (isRejection(path)) return path;
  if (path === '') return reject('invalid', `${field} '${given}' must not be the root directory`);
  if (root === undefined) return hostPathOf(volume) === given ? `/${path}` : checkHostMountPoint(`/${path}`);
  const inSandbox = relative(SANDBOX_PATH_IN_CONTAINER, `/${path}`);
  return inSandbox.startsWith('..') ? `/${path}` : parseContainerPath(inSandbox, field);
}

/** Resolves a sandbox path, or its location in the persistent volume that is mounted there. */
function directoryOf(
  { sandboxDir, volumes = [] }: Pick<ContainerSpec, 'sandboxDir' | 'volumes'>,
  inside: string,
  readOnly: boolean,
): Omit<ResolvedVolume, 'containerPath'> {
  const volume = volumes.find(({ containerPath }) => `${inside}/`.startsWith(`${containerPath}/`));
  if (volume === undefined) return { source: sandboxDir, inside, readOnly };
  const rest = inside.slice(volume.containerPath.length + 1);
  // The trailing `/.` follows a link that the operator configured as the disk root.
  const { isUnfilled } = volume;
  return {
    source: `${volume.source}/.`,
    inside: rest,
    readOnly: readOnly || volume.readOnly,
    isPersistent: true,
    isUnfilled,
  };
}

export function orFailLaunch<T>(value: T | Rejection): T {
  if (isRejection(value)) throw new MesoError('LAUNCH_FAILED', value.message);
  return value;
}

/** Returns a volume's host path, or undefined for other volume types. */
export function hostPathOf({ host_path, source }: mesos.Volume): string | undefined {
  return host_path?.startsWith('/') === true ? host_path : source?.host_path?.path;
}

/** Throws MesoError LAUNCH_FAILED if the host path is relative or contains `..`. */
export function assertHostPathSyntax(given: string): void {
  if (!given.startsWith('/') || given.split('/').includes('..'))
    throw new MesoError(
      'LAUNCH_FAILED',
      `the host path '${given}' of a volume must be absolute and must not contain '..'`,
    );
}
