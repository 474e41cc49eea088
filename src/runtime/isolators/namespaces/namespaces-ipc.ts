/**
 * namespaces/ipc: gives a task private System V IPC, POSIX message queues and /dev/shm, unless it requests the host's.
 * Unlike in Mesos, all three are private by default.
 */
import { existsSync } from 'node:fs';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import type { ContainerSpec } from '../../containerizer.js';
import type { MountStep } from '../../launcher/launch-plan.js';
import { isAtOrBelow } from '../../util/path-below.js';
import { createIsolator, type Isolator, type LaunchContribution, launchFailedError } from '../isolator.js';
import { CLONE_NEWIPC, MS_BIND, MS_NODEV, MS_NOEXEC, MS_NOSUID } from './clone-flags.js';

interface IpcSettings {
  /** Default size of /dev/shm. Undefined means half of the host's memory. */
  readonly defaultShmSizeBytes?: number | undefined;
  /** Forbids sharing the host's IPC namespace. */
  readonly disallowsAgentIpc?: boolean | undefined;
}

const SHM = '/dev/shm';
const FLAGS = MS_NOSUID | MS_NODEV | MS_NOEXEC;
const QUEUES: MountStep = { source: 'mqueue', target: '/dev/mqueue', type: 'mqueue', flags: FLAGS, data: '' };
const DOCKER_SHM_BYTES = 64 * BYTES_PER_MB;

export function namespacesIpcIsolator(settings: IpcSettings): Isolator {
  const queues = existsSync(QUEUES.target) ? [QUEUES] : [];
  const hasShm = existsSync(SHM);
  return createIsolator('namespaces/ipc', {
    prepare: async (spec) => {
      if (spec.containerInfo?.linux_info?.ipc_mode === 'SHARE_PARENT') return shareWithAgent(spec, settings, queues);
      const mounts = [privateShmMount(spec, settings), ...queues];
      const hostMounts = hasShm ? mounts : queues;
      if (spec.root !== undefined) return { cloneFlags: CLONE_NEWIPC, mounts, hostMasks: hostMounts };
      if (isAtOrBelow(spec.sandboxDir, SHM))
        throw launchFailedError(`the sandbox is below ${SHM}, which namespaces/ipc replaces: use another --work-dir`);
      return { cloneFlags: CLONE_NEWIPC, mounts: hostMounts };
    },
  });
}

/** Returns the mount of a private /dev/shm. */
export function privateShmMount(
  { containerInfo, docker }: ContainerSpec,
  { defaultShmSizeBytes }: IpcSettings,
): MountStep {
  const { ipc_mode: mode, shm_size: requested } = containerInfo?.linux_info ?? {};
  if (requested !== undefined && mode !== 'PRIVATE')
    throw launchFailedError('linux_info.shm_size needs ipc_mode PRIVATE');
  // tmpfs treats size 0 as unlimited.
  if (requested === 0) throw launchFailedError('linux_info.shm_size must be above 0');
  const defaultBytes = docker?.shmSizeBytes ?? defaultShmSizeBytes ?? (docker && DOCKER_SHM_BYTES);
  const bytes = requested === undefined ? defaultBytes : requested * BYTES_PER_MB;
  const data = bytes === undefined ? 'mode=1777' : `mode=1777,size=${bytes}`;
  return { source: 'shm', target: SHM, type: 'tmpfs', flags: FLAGS, data };
}

function shareWithAgent(
  { containerInfo, root }: ContainerSpec,
  { disallowsAgentIpc }: IpcSettings,
  queues: readonly MountStep[],
): LaunchContribution {
  if (disallowsAgentIpc === true)
    throw launchFailedError(
      '--disallow-sharing-agent-ipc-namespace of this agent forbids linux_info.ipc_mode SHARE_PARENT',
    );
  if (containerInfo?.linux_info?.shm_size !== undefined)
    throw launchFailedError('linux_info.shm_size needs ipc_mode PRIVATE');
  if (root === undefined) return {};
  return {
    mounts: [{ source: SHM, target: SHM, type: '', flags: MS_BIND | FLAGS, data: '' }, ...queues],
    sharedHostDirs: [SHM],
  };
}
