/**
 * Computes the mounts of volumes. Host paths are bound after the masking mounts, so paths that are hidden from a task
 * stay hidden in its volumes. Secret files come last, so that no volume covers them. Pure.
 */
import { withoutUndefined } from '../../base/json-object.js';
import type { Tmpfs } from '../../wire/container-settings.js';
import type { ContainerSpec, ContainerVolume } from '../containerizer.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import {
  MS_BIND,
  MS_NODEV,
  MS_NOEXEC,
  MS_NOSUID,
  MS_PRIVATE,
  MS_RDONLY,
  MS_REC,
} from '../isolators/namespaces/clone-flags.js';
import type { MountStep } from '../launcher/launch-plan.js';

/** A volume whose source on the host has been resolved. */
export interface ResolvedVolume extends ContainerVolume {
  /** Whether the source is a host path. `source` is then a real path, and links that appear later are not followed. */
  readonly isHostPath?: boolean | undefined;
  /** Whether the host's later mounts must not appear in the volume. The kernel cannot make those read-only. */
  readonly isPrivate?: boolean | undefined;
  /** Whether this is a persistent volume, whose files are stored with their in-container uids and gids. */
  readonly isPersistent?: boolean | undefined;
  /** Whether a volume driver or CSI plugin has mounted it. */
  readonly isDriverVolume?: boolean | undefined;
  /** Whether the source is a directory. It is set for each host path, because the agent must not access those. */
  readonly isDirectory?: boolean | undefined;
  /** Whether the source is a secret file, which tasks cannot reach otherwise. */
  readonly isSecret?: boolean | undefined;
  /** Options of a tmpfs volume, which has no source. Its uid and gid are host ids, as seen by the supervisor. */
  readonly tmpfs?: Tmpfs | undefined;
  /** Set for an image volume. `mount` is its overlay, or undefined if the image was copied. */
  readonly image?: { readonly mount?: MountStep | undefined } | undefined;
}

interface MountContext {
  /**
   * Mounts that mask host paths for a container with its own root file system. For other containers, the isolators
   * mount them.
   */
  readonly hostMasks: readonly MountStep[];
  readonly isTaskRoot: boolean;
  /** Whether the container may have all the rights of the agent to the host's files. */
  readonly isHostRoot: boolean;
  /** Whether a user namespace maps the container's ids to different host ids. */
  readonly needsIdMapping: boolean;
}

export function planVolumeMounts(
  { docker, root, sandboxDir }: Pick<ContainerSpec, 'docker' | 'root' | 'sandboxDir'>,
  all: readonly ResolvedVolume[],
  { needsIdMapping, hostMasks, isHostRoot, isTaskRoot }: MountContext,
): LaunchContribution {
  const volumes = all.filter(({ isSecret }) => isSecret !== true);
  const secrets = all.filter(({ isSecret }) => isSecret === true);
  // Images can contain devices and setuid programs. Inside an image, the host's setuid programs would read
  // configuration that the task controls.
  const foreign = MS_NODEV | (isTaskRoot ? 0 : MS_NOSUID);
  const isForeign = ({ image, isHostPath }: ResolvedVolume) =>
    image !== undefined || (isHostPath && root !== undefined);
  const mount = (volume: ResolvedVolume, target: string): MountStep => {
    const access = (volume.readOnly ? MS_RDONLY : 0) | (volume.isPrivate === true ? MS_PRIVATE : 0);
    const flags = MS_BIND | MS_REC | access | (isForeign(volume) ? foreign : 0);
    const step = { ...sourceOf(volume), target, type: '', flags, data: '' };
    return needsIdMapping && volume.isPersistent === true ? { ...step, isIdMapped: true } : step;
  };
  const images = volumes.flatMap(({ image }) => image?.mount ?? []);
  const inSandbox = (isHostPath: boolean) =>
    volumes
      .filter((volume) => !volume.containerPath.startsWith('/') && (volume.isHostPath === true) === isHostPath)
      .map((volume) => mount(volume, `${sandboxDir}/${volume.containerPath}`));
  const secretsInSandbox = secrets
    .filter(({ containerPath }) => !containerPath.startsWith('/'))
    .map((secret) => ({ ...mount(secret, `${sandboxDir}/${secret.containerPath}`), isSecret: true }));
  const afterMasks = [...inSandbox(true), ...secretsInSandbox];
  if (root === undefined) return { sandboxMounts: [...images, ...inSandbox(false)], mounts: afterMasks };
  // Init creates mount points as root, and a link in the image could lead it into any volume.
  const nests =
    isHostRoot ||
    !volumes.some(({ isDriverVolume, isHostPath, readOnly }) => isHostPath && !isDriverVolume && !readOnly);
  const ordered =
    docker === undefined ? volumes : volumes.toSorted((a, b) => a.containerPath.length - b.containerPath.length);
  const hasHostPaths = volumes.some(({ isHostPath }) => isHostPath);
  return {
    sandboxMounts: [...images, ...inSandbox(false), ...(hasHostPaths ? hostMasks : []), ...afterMasks],
    mounts: [...ordered, ...secrets]
      .filter(({ containerPath }) => containerPath.startsWith('/'))
      .map((volume) => {
        const outer = enclosingVolumeOf(volume, volumes);
        const isOwn = volume.isSecret === true || volume.tmpfs !== undefined;
        const isBeneath = outer?.tmpfs !== undefined || (isOwn && outer?.isPersistent === true);
        if (volume.tmpfs !== undefined) return { ...tmpfsMount(volume.containerPath, volume.tmpfs), nests, isBeneath };
        const step = { ...mount(volume, volume.containerPath), ...(isBeneath && { isBeneath }) };
        if (volume.isSecret === true) return { inside: '', ...step, isSecret: true, nests };
        if (docker === undefined) return { inside: '', ...step };
        // A driver may have mounted a read-only file system.
        const populates =
          volume.isUnfilled !== true && (volume.isPersistent ?? (volume.isDriverVolume === true && !volume.readOnly));
        return { inside: '', ...step, populates, nests };
      }),
  };
}

/**
 * Returns the innermost volume that contains the mount point of `inner`, if any. If two volumes have the same path,
 * returns the later one, which is mounted on top.
 */
export function enclosingVolumeOf(inner: ResolvedVolume, all: readonly ResolvedVolume[]): ResolvedVolume | undefined {
  return all
    .filter(({ containerPath }) => inner.containerPath.startsWith(`${containerPath}/`))
    .sort((a, b) => a.containerPath.length - b.containerPath.length)
    .at(-1);
}

/** Returns the mount of a tmpfs, with Docker's default flags. */
function tmpfsMount(target: string, { exec, gid, mode, readOnly, sizeBytes: size, uid }: Tmpfs): MountStep {
  const flags = MS_NOSUID | MS_NODEV | (exec ? 0 : MS_NOEXEC) | (readOnly ? MS_RDONLY : 0);
  const options = Object.entries(withoutUndefined({ size, mode, uid, gid })).map((entry) => entry.join('='));
  return { source: '', inside: '', target, type: 'tmpfs', flags, data: options.join(',') };
}

function sourceOf({ inside, isHostPath, source }: ResolvedVolume): Pick<MountStep, 'inside' | 'source'> {
  if (isHostPath === true) return { source: '/', inside: source.slice(1) };
  return inside === undefined ? { source } : { source, inside };
}
