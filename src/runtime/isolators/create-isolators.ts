/** Makes the isolators that --isolation names, and those that are always there, with the settings they need. */
import type { ProtectedMemory } from '../cgroups/protected-memory.js';
import type { MachineDevice } from '../devices/allowed-devices.js';
import type { ResourceMonitors } from '../monitoring/monitors.js';
import type { SeccompProfiles } from '../seccomp/profiles.js';
import type { VolumeDrivers } from '../volumes/drivers/volume-drivers.js';
import type { SecretFiles } from '../volumes/secret-files.js';
import { cgroupsCpu } from './cgroups-cpu.js';
import { cgroupsCpuset } from './cgroups-cpuset.js';
import { cgroupsDevices } from './cgroups-devices.js';
import { cgroupsHugetlb } from './cgroups-hugetlb.js';
import { cgroupsIo } from './cgroups-io.js';
import { cgroupsMem } from './cgroups-mem.js';
import { cgroupsPids } from './cgroups-pids.js';
import { diskDu } from './disk-du.js';
import { diskXfs } from './disk-xfs.js';
import { dockerVolume } from './docker-volume.js';
import { filesystemLinux } from './filesystem-linux.js';
import type { FixedLimits } from './fixed-limits.js';
import { type GpuSettings, gpuNvidia } from './gpu-nvidia.js';
import type { Isolator } from './isolator.js';
import { type CapabilitySettings, linuxCapabilities } from './linux-capabilities.js';
import { linuxDevices } from './linux-devices.js';
import { linuxNnp } from './linux-nnp.js';
import { linuxSeccomp } from './linux-seccomp.js';
import type { IsolatorName } from './names.js';
import { namespacesCgroup } from './namespaces-cgroup.js';
import { type IpcSettings, namespacesIpc } from './namespaces-ipc.js';
import { namespacesMnt } from './namespaces-mnt.js';
import { namespacesPid, type PidSettings } from './namespaces-pid.js';
import { namespacesUser } from './namespaces-user.js';
import { namespacesUts } from './namespaces-uts.js';
import { type NetworkSettings, networkCni, type RootlessNetworkSettings } from './network-cni.js';
import { networkPorts } from './network-ports.js';
import { posixCpu } from './posix-cpu.js';
import { posixMem } from './posix-mem.js';
import { posixRlimits } from './posix-rlimits.js';
import { volumeSecret } from './volume-secret.js';

export interface IsolatorSettings extends CapabilitySettings, IpcSettings, PidSettings {
  readonly enableCfs: boolean;
  readonly revocableCpuLowPriority?: boolean | undefined;
  readonly pidsLimit: number;
  /** Operator-defined limits for every container, if any. */
  readonly fixedLimits?: FixedLimits | undefined;
  /** Devices allowed in addition to the defaults. */
  readonly machineDevices?: readonly MachineDevice[] | undefined;
  /** Undefined unless gpu/nvidia is enabled. */
  readonly gpus?: GpuSettings | undefined;
  readonly maskedDirs: readonly string[];
  readonly findForeignMaskedDirs?: (() => Promise<readonly string[]>) | undefined;
  readonly isAgentRoot: boolean;
  readonly volumeDrivers: VolumeDrivers;
  /** undefined: containers have no cgroup. */
  readonly protectedMemory?: ProtectedMemory | undefined;
  /** Where cgroup v2 is mounted; undefined: containers have no cgroup. */
  readonly cgroupMount?: string | undefined;
  /** Cgroup v1 mounts to hide on a hybrid host. See `cgroups/hierarchy.ts`. */
  readonly v1MountsAboveOwn?: readonly string[] | undefined;
  readonly secretFiles: SecretFiles;
  readonly watches?: ResourceMonitors | undefined;
  /** Undefined unless linux/seccomp is enabled. */
  readonly seccompProfiles?: SeccompProfiles | undefined;
  /** undefined: all containers use the host's network. */
  readonly ownNetworks?: NetworkSettings | RootlessNetworkSettings | undefined;
}

export function createIsolators(names: readonly IsolatorName[], settings: IsolatorSettings): readonly Isolator[] {
  return [
    // These come first because they mount files from directories that namespaces/mnt hides.
    filesystemLinux({ ...settings, hasIpc: names.includes('namespaces/ipc') }),
    networkCni(settings.ownNetworks, names.includes('namespaces/mnt')),
    volumeSecret(settings.secretFiles),
    ...names.map((name) => createIsolator(name, settings)),
    // This comes last because it can take minutes, and other isolators should reject a launch first.
    dockerVolume(settings.volumeDrivers),
  ];
}

function createIsolator(name: IsolatorName, settings: IsolatorSettings): Isolator {
  switch (name) {
    case 'cgroups/cpu':
      return cgroupsCpu(settings);
    case 'cgroups/cpuset':
      return cgroupsCpuset(settings.fixedLimits);
    case 'cgroups/devices':
      return cgroupsDevices(settings.machineDevices);
    case 'cgroups/hugetlb':
      return cgroupsHugetlb(settings.fixedLimits);
    case 'cgroups/io':
      return cgroupsIo(settings.fixedLimits);
    case 'cgroups/mem':
      return cgroupsMem(settings.protectedMemory);
    case 'cgroups/pids':
      return cgroupsPids(settings);
    case 'disk/du':
      return diskDu(settings.watches?.disk);
    case 'gpu/nvidia':
      return gpuNvidia(settings.gpus);
    case 'disk/xfs':
      return diskXfs(settings.watches?.projects);
    case 'linux/capabilities':
      return linuxCapabilities(settings);
    case 'linux/devices':
      return linuxDevices(settings.machineDevices);
    case 'linux/nnp':
      return linuxNnp();
    case 'linux/seccomp':
      return linuxSeccomp(settings.seccompProfiles);
    case 'namespaces/cgroup':
      return namespacesCgroup(settings.cgroupMount, settings.v1MountsAboveOwn);
    case 'namespaces/ipc':
      return namespacesIpc(settings);
    case 'namespaces/mnt':
      return namespacesMnt(settings);
    case 'namespaces/pid':
      return namespacesPid(settings);
    case 'namespaces/user':
      return namespacesUser();
    case 'namespaces/uts':
      return namespacesUts();
    case 'network/ports':
      return networkPorts(settings.watches?.ports);
    case 'posix/cpu':
      return posixCpu();
    case 'posix/mem':
      return posixMem();
    case 'posix/rlimits':
      return posixRlimits();
  }
}
