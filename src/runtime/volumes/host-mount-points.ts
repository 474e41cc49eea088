/**
 * Volumes with an absolute `container_path` in a container without an image. They cover a path of the host, in the container's mount namespace only.
 *
 * The task controls what such a volume contains, so nothing privileged may read through it afterwards:
 * - Every volume is first mounted in a staging directory of the sandbox, and bound to its mount point after all other mounts. No source is resolved
 *   through a covered path.
 * - The mount point is resolved here, and the supervisor follows no link to it.
 * - Paths that the supervisor still uses cannot be covered: the kernel's file systems and the way to the sandbox.
 * - A task that is not root runs with no_new_privs. Otherwise `su` would read the task's own /etc/passwd.
 */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { MS_BIND, MS_NODEV, MS_NOEXEC, MS_NOSUID, MS_RDONLY, MS_REC } from '../isolators/namespaces/clone-flags.js';
import { describeErrno } from '../launcher/failure.js';
import type { MountStep } from '../launcher/launch-plan.js';
import { isAtOrBelow } from '../util/path-below.js';
import { inspectHostPath, inspectHostPaths, listAncestors } from './host-access.js';
import { checkHostMountPoint, isKernelPath, STAGING_DIR } from './requested-volumes.js';
import { validateNoMountOverlap } from './volume.js';
import type { ResolvedVolume } from './volume-mounts.js';

export interface StagedVolumes {
  /** All volumes, with absolute container paths replaced by staging paths in the sandbox. */
  readonly volumes: readonly ResolvedVolume[];
  /** Mounts to apply after all others. */
  readonly mounts: readonly MountStep[];
  /** Whether a volume covers a host path with different files. */
  readonly replacesHostFiles: boolean;
}

interface MountPointRules {
  readonly sandboxDir: string;
  readonly hiddenDirs: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * Stages volumes with absolute container paths in the sandbox, and plans their final bind mounts. Throws MesoError
 * LAUNCH_FAILED.
 */
export async function stageHostMounts(
  volumes: readonly ResolvedVolume[],
  rules: MountPointRules,
): Promise<StagedVolumes> {
  const { sandboxDir } = rules;
  const staged = volumes.filter(({ containerPath }) => !containerPath.startsWith('/'));
  const mounts: MountStep[] = [];
  let replacesHostFiles = false;
  for (const volume of volumes.filter(({ containerPath }) => containerPath.startsWith('/'))) {
    const found = await inspectHostPath(volume.containerPath, rules.signal);
    if (typeof found === 'number')
      throw mountPointError(volume, `must exist on the host if the container has no image: ${describeErrno(found)}`);
    const target = found.realPath;
    const isSamePath = volume.isHostPath === true && volume.source === target;
    // The path is already visible in the container. Mesos skips the mount in this case, even for mode RO.
    if (isSamePath && (!volume.readOnly || isKernelPath(target) || (await isAboveSandbox(target, rules)))) continue;
    await checkTarget(volume, target, rules);
    const inside = `${STAGING_DIR}/${mounts.length}`;
    staged.push({ ...volume, containerPath: inside });
    mounts.push({ source: sandboxDir, inside, target, type: '', flags: MS_BIND | MS_REC, data: '' });
    replacesHostFiles ||= !isSamePath;
  }
  const overlap = validateNoMountOverlap(
    mounts.map(({ target }) => ({ containerPath: target })),
    'container.volumes.container_path',
  );
  if (overlap !== undefined) throw new MesoError('LAUNCH_FAILED', overlap.message);
  if (mounts.length > 0) mounts.push(emptyDirectoryAt(`${sandboxDir}/${STAGING_DIR}`));
  return { volumes: staged, mounts, replacesHostFiles };
}

async function checkTarget(volume: ResolvedVolume, target: string, rules: MountPointRules): Promise<void> {
  const checked = checkHostMountPoint(target);
  if (isRejection(checked)) throw new MesoError('LAUNCH_FAILED', checked.message);
  if (rules.hiddenDirs.some((directory) => isAtOrBelow(target, directory)))
    throw mountPointError(volume, 'is hidden from tasks');
  if (await isAboveSandbox(target, rules)) throw mountPointError(volume, 'would cover the sandbox');
}

/** Whether the path of the sandbox passes through `directory`, by its name or by a symbolic link. */
async function isAboveSandbox(directory: string, { sandboxDir, signal }: MountPointRules): Promise<boolean> {
  const prefixes = await inspectHostPaths([...listAncestors(sandboxDir).slice(1), sandboxDir], signal);
  return prefixes.some((prefix) => {
    if (typeof prefix === 'object') return isAtOrBelow(prefix.realPath, directory);
    throw new MesoError('LAUNCH_FAILED', `cannot resolve the sandbox ${sandboxDir}: ${describeErrno(prefix)}`);
  });
}

/** Hides the staged volumes, so that a task that cleans its sandbox does not delete their files. */
function emptyDirectoryAt(target: string): MountStep {
  const flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC;
  return { source: 'staging', target, type: 'tmpfs', flags, data: 'size=4k,mode=755' };
}

function mountPointError({ containerPath }: ResolvedVolume, cause: string): MesoError {
  return new MesoError('LAUNCH_FAILED', `container.volumes.container_path '${containerPath}' ${cause}`);
}
