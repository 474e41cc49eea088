/** The doctor's input as plain data, so that it can be evaluated without the host. */

import type { DockerCheckResult } from '../docker/engine-check.js';
import type { MachineCapacity } from '../fingerprint/capacity.js';
import type { CgroupLayout } from '../fingerprint/cgroup-layout.js';
import type { HostSystem } from '../host-system.js';
import type { IsolationProbeResults } from '../isolators/requirements.js';
import type { BridgeProblem } from '../network/bridge/firewalls.js';
import type { CniConfigError } from '../network/cni/read-configurations.js';
import type { DoctorRow } from './doctor-report.js';

/** The state of container networking. */
export interface DoctorNetworkInfo {
  /** Missing prerequisites of the `bridge` network. */
  readonly bridge: readonly BridgeProblem[];
  /** Names of the CNI networks in the default directory. Undefined if that does not exist. */
  readonly pluginNetworks?: readonly string[] | undefined;
  readonly errors: readonly CniConfigError[];
}

export interface DoctorHostInfo {
  readonly hostname: string;
  readonly platform: string;
  readonly imagePlatform?: string | undefined;
  readonly operatingSystem: string;
  readonly system: HostSystem;
  /** Kernel release, such as "6.1.0-25-amd64". */
  readonly kernelRelease: string;
  readonly nodeVersion: string;
  readonly isRoot: boolean;
  /** Effective capability bits, if the kernel reports them. */
  readonly capabilities?: bigint | undefined;
  readonly supervisorFound: boolean;
  /** Why the supervisor is unavailable, if compiling it would not help. */
  readonly supervisorProblem?: { readonly found: string; readonly remedy: string } | undefined;
  /** Name of a C compiler on the PATH. */
  readonly compiler?: string | undefined;
  readonly cgroups: CgroupLayout;
  /** Whether this user can create cgroups below the agent's own cgroup. */
  readonly ownCgroupWritable: boolean;
  /** Values of the user namespace sysctls that exist on this host, keyed by name. */
  readonly userNamespaceSysctls: Readonly<Record<string, string>>;
  /** Hard limit on open files. Infinity means unlimited. */
  readonly openFilesLimit?: number | undefined;
  readonly hasPressure: boolean;
  /** Whether the kernel supports overlayfs. */
  readonly hasOverlay: boolean;
  /** Result of the Docker Engine check, if requested. */
  readonly engine?: DockerCheckResult | undefined;
  /** Results of the CSI plugin checks, if requested. */
  readonly csiPlugins?: readonly Omit<DoctorRow, 'group'>[] | undefined;
  /** A program that LXC needs and that is not installed, if any. */
  readonly missingForLxc?: string | undefined;
  /** Undefined without root, which these networks require. */
  readonly networks?: DoctorNetworkInfo | undefined;
  readonly swapTotalKb?: number | undefined;
  /** The host's CPUs and memory, and the share available to tasks. */
  readonly capacity: MachineCapacity;
  /** Isolator probe results. Undefined if probing failed. */
  readonly isolation?: IsolationProbeResults | undefined;
}
