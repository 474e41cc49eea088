/** Compares the checkpoint with the host at startup. */
import { formatUuid } from '../../../base/random.js';
import { initializeNvidiaDriver } from '../../../runtime/devices/nvidia.js';
import { describeLimits } from '../../../runtime/fingerprint/capacity.js';
import { readCapacity } from '../../../runtime/fingerprint/machine.js';
import { findVolumeDisks } from '../../../runtime/volumes/volume.js';
import type { Attribute } from '../../../wire/gen/mesos.js';
import { taskLimitFlags } from '../../config/load-config.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import type { CheckpointState } from '../core/protocol.js';
import { type AgentIdentityDecision, decideAgentIdentity } from '../shell/admission.js';
import { detectAgentInfo, detectAttributes } from '../shell/agent-info.js';
import { expectedVolumes } from '../shell/expected-volumes.js';
import type { AgentComponents } from './components.js';

/** Measures the host and decides whether the agent keeps its ID. Throws REFUSED if its configuration has changed. */
export async function detectHostAndDecideIdentity(
  agent: AgentComponents,
  state: CheckpointState,
  bootId: string,
): Promise<AgentIdentityDecision & { readonly detectedAttributes: readonly Attribute[] }> {
  const { address, config } = agent;
  const { gpus = [], unusable = [] } = config.isolation?.includes('gpu/nvidia')
    ? await initializeNvidiaDriver(config.nvidiaGpuDevices)
    : {};
  for (const { missing: reason, remedy } of unusable)
    agent.logger.warn({ reason, remedy }, 'a GPU is unusable, and is not offered until the agent restarts');
  const capacity = {
    ...(await readCapacity(config.workDir, config.cgroupsRoot, taskLimitFlags(config))),
    gpus: gpus.length,
  };
  const limits = describeLimits(capacity);
  if (limits !== undefined) agent.logger.info({}, `tasks may use ${limits}`);
  const identity = await decideAgentIdentity({
    config,
    state,
    capacity,
    bootId,
    checkpointDir: checkpointDirectory(config.workDir),
    logger: agent.logger,
    describe: (amounts) => detectAgentInfo(config, address, amounts, state.agent !== undefined),
  });
  return { ...identity, detectedAttributes: detectAttributes(identity.agentInfo, gpus) };
}

/**
 * Logs missing volume directories, and reads the volumes' identities. Recovers interrupted imports and deletes the
 * remains of destroyed volumes in the background.
 */
export async function checkAndCleanVolumeDirs(agent: AgentComponents, state: CheckpointState): Promise<void> {
  for (const volume of await agent.volumes.findMissing(expectedVolumes(state)))
    agent.logger.error(
      { volume: volume.id, role: volume.role, path: agent.volumes.path(volume) },
      'persistent volume directory is missing, so tasks that use it will fail; restore the directory or destroy the volume',
    );
  await agent.volumes.identities.load(expectedVolumes(state));
  await agent.transfers.recover(expectedVolumes(state));
  const pendingOperations = new Set(state.operations.map(({ uuid }) => formatUuid(uuid)));
  const disks = findVolumeDisks(agent.core?.view.agentInfo.resources ?? []);
  await agent.clones.recover(disks);
  const leftovers = await agent.volumes.findLeftovers(disks, pendingOperations);
  void agent.volumes.remove(leftovers);
}
