/** The options of an agent core, which reads no other configuration. */

import type { Instant } from '../../../base/clock.js';
import type { Random } from '../../../base/random.js';
import type { Approver } from '../../../security/rules/approver.js';
import type { AgentFeatures } from '../../../wire/agent-features.js';
import type { PrivatePortRules } from '../../../wire/gen/mesoctl-scopes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MountRequest } from '../../../wire/network-volumes.js';
import type { AgentConfig } from '../../config/agent-config.js';

export interface AgentCoreOptions {
  readonly config: Pick<AgentConfig, 'executorShutdownGracePeriodMs' | 'registrationBackoffFactorMs'> &
    Partial<
      Pick<
        AgentConfig,
        | 'enableCfs'
        | 'dockerRegistry'
        | 'dockerStopTimeoutMs'
        | 'containerizers'
        | 'executorRegistrationTimeoutMs'
        | 'executorReregistrationTimeoutMs'
      >
    >;
  /** Must have no id, which comes from the checkpoint or the master. */
  readonly agentInfo: mesos.AgentInfo;
  /** Attributes that are sent to the master but not checkpointed, so that neither an upgrade nor a downgrade changes the agent's identity. */
  readonly detectedAttributes?: readonly mesos.Attribute[] | undefined;
  /** The version reported to the master, as digits and dots. */
  readonly version: string;
  /** The mesoctl release version. */
  readonly mesoctlVersion?: string | undefined;
  /** The machine's own host name. Set only if the agent advertises an IP address instead. */
  readonly machineName?: string | undefined;
  /** The agent's image platform, such as `linux/amd64`. */
  readonly platform?: string | undefined;
  /** The initial advertised address of the agent, shared by tasks on the host network. */
  readonly ip: string;
  /** The machine's own address, if NAT translates the advertised one to it. */
  readonly localIp?: string | undefined;
  /** Authorizes task launches. Undefined allows all. */
  readonly approver?: Approver | undefined;
  /** Enabled isolators of the Mesos containerizer. Undefined means all. */
  readonly isolation?: readonly string[] | undefined;
  /** The features that depend on the shell or the host. */
  readonly features?: AgentFeatures | undefined;
  /** The checkpointed firewall rules for private ports. Undefined if the agent cannot enforce such rules. */
  readonly privatePortRules?: PrivatePortRules | undefined;
  /** The host's boot id, which changes on every reboot. */
  readonly bootId: string;
  /** Returns the directory for a network volume's mount points, or undefined if the agent lacks its plugin. Pure. */
  mountDirectoryOf?(request: MountRequest): string | undefined;
  /** A unique id of this process, by which a master recognizes registration retries. */
  readonly instance?: string | undefined;
  /** The source of uuids and jitter. Must be unpredictable in production. */
  readonly random: Random;
  readonly startedAt: Instant;
}
