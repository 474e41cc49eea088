/** What an agent core is made of; nothing is read from anywhere else. */
import type { Instant } from '../../../base/clock.js';
import type { Random } from '../../../base/random.js';
import type { Approver } from '../../../security/rules/approver.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentConfig } from '../../config/agent-config.js';

export interface AgentCoreOptions {
  readonly config: Pick<AgentConfig, 'executorShutdownGracePeriodMs' | 'registrationBackoffFactorMs'> &
    Partial<
      Pick<
        AgentConfig,
        'cgroupsEnableCfs' | 'containerizers' | 'executorRegistrationTimeoutMs' | 'executorReregistrationTimeoutMs'
      >
    >;
  /** Without id: that comes from the checkpoint or from the master. */
  readonly agentInfo: mesos.AgentInfo;
  /** Of this program, as the master wants it: digits and dots. */
  readonly version: string;
  /** What we call this version ourselves. */
  readonly mesoctlVersion?: string | undefined;
  /** Where others reach the agent's HTTP server, at first; also the address of its tasks, which use the host's network. */
  readonly ip: string;
  /** What frameworks may run here; undefined: everything. */
  readonly approver?: Approver | undefined;
  /** The isolators of the Mesos containerizer. Undefined stands for all of them. */
  readonly isolation?: readonly string[] | undefined;
  /** Differs after every boot of the machine. */
  readonly bootId: string;
  /** Differs with every process: by it a master knows who asks again. */
  readonly instance?: string | undefined;
  /** Of uuids and jitter; unpredictable in production. */
  readonly random: Random;
  readonly startedAt: Instant;
}
