/**
 * Decides which AgentInfo a restarted agent registers with. Detected resources can change on the same machine, when
 * cgroup limits change or a file system is resized. The agent then warns and keeps its registered values, because
 * refusing to start would leave its tasks unmanaged.
 */
import type { Logger } from '../../../base/system/logger.js';
import { Resources } from '../../../offers/resources/resources.js';
import type { AdvertisedResources } from '../../../runtime/fingerprint/capacity.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { CheckpointState } from '../core/protocol.js';
import { findIncompatibilities, incompatibleConfigError } from './reconfiguration.js';

export interface AgentIdentityOptions {
  readonly config: Pick<AgentConfig, 'hostname' | 'port' | 'reconfigurationPolicy'>;
  readonly state: Pick<CheckpointState, 'agent' | 'resources'>;
  readonly bootId: string;
  readonly checkpointDir: string;
  readonly logger: Logger;
  describe(registered?: AdvertisedResources): Promise<mesos.AgentInfo>;
}

export interface AgentIdentityDecision {
  readonly agentInfo: mesos.AgentInfo;
  /** Whether the host changed across a reboot, so that the agent needs a new id. */
  readonly isNewAgent: boolean;
}

/** Returns the AgentInfo to use. Throws REFUSED if it is incompatible with the previous registration. */
export async function decideAgentIdentity({
  bootId,
  checkpointDir,
  config,
  describe,
  logger,
  state,
}: AgentIdentityOptions): Promise<AgentIdentityDecision> {
  const detected = await describe();
  // Reservations outlive the agent id, and must fit even if the disk has shrunk.
  const reservedDisk = amountsOf(state).disk;
  const agentInfo = amountsOf(detected).disk < reservedDisk ? await describe({ disk: reservedDisk }) : detected;
  const before = state.agent?.agent_info;
  if (before?.id === undefined) return { agentInfo, isNewAgent: false };
  const { hostname, port, reconfigurationPolicy = 'equal' } = config;
  const findChanges = (after: mesos.AgentInfo, policy = reconfigurationPolicy) =>
    findIncompatibilities({ before, after, policy, anyPort: port === 0, anyHostname: hostname === undefined });
  const changes = findChanges(agentInfo);
  if (changes.length === 0) return { agentInfo, isNewAgent: false };
  const agentId = before.id.value;
  const isSameBoot = state.agent?.boot_id === bootId;
  const isAddition = (after: mesos.AgentInfo) => findChanges(after, 'additive').length === 0;
  // Keep the id if possible, because frameworks locate their volumes by it.
  if (isSameBoot || state.resources.length > 0) {
    const registered = amountsOf(before);
    const withSameDisk = await describe({ disk: registered.disk });
    // CPUs and memory that were added across a reboot are offered, even if that needs a new id.
    const candidates =
      isSameBoot || !isAddition(withSameDisk) ? [withSameDisk, await describe(registered)] : [withSameDisk];
    const compatible = candidates.find((candidate) => findChanges(candidate).length === 0);
    if (compatible !== undefined) {
      logger.warn(
        { agentId, changes },
        `detected resources changed, but the agent keeps offering its registered resources; ${adviceFor(isAddition(agentInfo), checkpointDir)}`,
      );
      return { agentInfo: compatible, isNewAgent: false };
    }
  }
  if (isSameBoot) throw incompatibleConfigError(changes, reconfigurationPolicy, checkpointDir);
  logger.warn(
    { agentId, changes },
    'agent resources or configuration changed across a reboot; registering as a new agent',
  );
  return { agentInfo, isNewAgent: true };
}

function adviceFor(hasMore: boolean, checkpointDir: string): string {
  return hasMore
    ? 'restart with --reconfiguration-policy additive to offer the additional capacity'
    : `capacity has decreased: to offer the lower amount, drain the agent, stop it and delete ${checkpointDir}, which discards its reservations and volume records`;
}

function amountsOf({
  resources,
}: {
  readonly resources?: readonly mesos.Resource[] | undefined;
}): Required<AdvertisedResources> {
  const all = Resources.of(resources ?? []);
  return { cpus: all.scalar('cpus'), mem: all.scalar('mem'), disk: all.scalar('disk') };
}
