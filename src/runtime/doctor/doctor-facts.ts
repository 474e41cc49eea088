/** Everything that the doctor looks at, as data: the judgement needs no machine. */

import type { EngineFinding } from '../docker/engine-finding.js';
import type { MachineCapacity } from '../fingerprint/capacity.js';
import type { CgroupFacts } from '../fingerprint/cgroup-facts.js';
import type { MachineFacts as IsolationFacts } from '../isolators/requirements.js';
import type { BridgeFinding } from '../network/bridge/firewalls.js';
import type { ConfigurationFault } from '../network/cni/read-configurations.js';

/** Of containers. */
export interface NetworkFacts {
  /** What the network `bridge` lacks. */
  readonly bridge: readonly BridgeFinding[];
  /** Names of networks of plugins, in the usual place; undefined: it does not exist. */
  readonly ofPlugins?: readonly string[] | undefined;
  readonly faults: readonly ConfigurationFault[];
}

export interface DoctorFacts {
  readonly hostname: string;
  readonly platform: string;
  readonly operatingSystem: string;
  /** "6.1.0-25-amd64" */
  readonly kernelRelease: string;
  readonly nodeVersion: string;
  readonly isRoot: boolean;
  /** Effective capabilities as bits; undefined where the kernel does not tell. */
  readonly capabilities?: bigint | undefined;
  readonly supervisorFound: boolean;
  /** Why not, where no compiler would help. */
  readonly supervisorTrouble?: { readonly found: string; readonly remedy: string } | undefined;
  /** Name of a C compiler on the PATH. */
  readonly compiler?: string | undefined;
  readonly cgroups: CgroupFacts;
  /** Whether this user may make cgroups below the agent's own one. */
  readonly ownCgroupWritable: boolean;
  /** Texts of the sysctls that govern user namespaces, by name; those that exist. */
  readonly userNamespaceSysctls: Readonly<Record<string, string>>;
  /** Hard limit; Infinity: none. */
  readonly openFilesLimit?: number | undefined;
  readonly hasPressure: boolean;
  /** Layers of images can be mounted one over the other. */
  readonly hasOverlay: boolean;
  /** undefined: nobody asked for it. */
  readonly engine?: EngineFinding | undefined;
  /** The program that containers of LXC lack; undefined: none. */
  readonly missingForLxc?: string | undefined;
  /** undefined: only root can give containers networks. */
  readonly networks?: NetworkFacts | undefined;
  readonly swapTotalKb?: number | undefined;
  /** Cpus and memory, and what tasks may use of them. */
  readonly capacity: MachineCapacity;
  /** undefined: the isolators could not be probed. */
  readonly isolation?: IsolationFacts | undefined;
}
