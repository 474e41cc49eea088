/** Creates the containerizer and the components that launch containers through it. */

import { resolve as absolute, join } from 'node:path';
import { pickFlagValues } from '../../../base/flags/flag.js';
import { systemClock } from '../../../base/system/clock.js';
import type { CsiPluginConfig } from '../../../csi/plugin-config.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import { ISOLATOR_FLAGS } from '../../../runtime/isolators/definitions.js';
import type { LinuxContainerizerOptions } from '../../../runtime/linux/linux-containerizer-options.js';
import { explainCopiedWorkDir, openRuntimeDir } from '../../../runtime/state/runtime-dir.js';
import { SecretDirectory } from '../../../runtime/state/secret-directory.js';
import type { NetworkMounts } from '../../../runtime/volumes/network/network-mounts.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { ownedMasterKeysFinder, ownKeyDirectories } from '../auth/key-owners.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import type { ParentContainer } from '../containers/client-container.js';
import { formatContainerId } from '../containers/container-id.js';
import { createClientContainerManager } from '../containers/create-client-containers.js';
import type { CheckpointState } from '../core/protocol.js';
import { masterDirectoryFinder } from '../master-directories.js';
import type { ExecTarget } from '../sessions/exec-target.js';
import { ContainerSessionManager } from '../sessions/sessions.js';
import { ExecProcesses } from '../shell/exec-processes.js';
import { SecretValueStore } from '../shell/secret-value-store.js';
import { createAgentContainerizer } from './agent-containerizer.js';
import type { AgentComponents } from './components.js';

/** Deadline for closing the containerizer, which waits for launches and terminations in progress. */
const CONTAINERIZER_DEADLINE_MS = 15_000;

interface ContainerizerDeps
  extends Pick<LinuxContainerizerOptions, 'events' | 'offeredMemMb' | 'offeredPorts' | 'recoveredRoles'> {
  /** Whether an earlier agent process used the work directory. */
  readonly hasRunBefore: boolean;
}

/** Stores the new components in `agent`, and registers the containerizer for shutdown. */
export async function openContainerComponents(agent: AgentComponents, deps: ContainerizerDeps): Promise<Containerizer> {
  const { config } = agent;
  const create =
    agent.overrides.createContainerizer ?? ((options) => createAgentContainerizer(config, options, deps.hasRunBefore));
  const runtimeDir = openRuntimeDir(config.workDir, { isNew: !deps.hasRunBefore });
  const secretDirectory = new SecretDirectory(runtimeDir, 'secret-values');
  agent.secretValues = new SecretValueStore(secretDirectory, agent.logger);
  const privatePorts = agent.networks?.privatePorts;
  privatePorts?.load();
  agent.lifecycle.defer('private ports', () => privatePorts?.close());
  agent.networks?.scopes?.load();
  agent.lifecycle.defer('scopes', () => agent.networks?.scopes?.flush());
  await agent.networks?.sourceFilter?.start(deps.offeredPorts ?? []);
  agent.lifecycle.defer('port source filter', () => agent.networks?.sourceFilter?.stop());
  agent.csiPlugins = await readCsiPlugins(agent);
  const options = containerizerOptions(agent, deps, runtimeDir, secretDirectory);
  const containerizer = await create(options).catch((error: unknown) => {
    throw explainCopiedWorkDir(error, config.workDir);
  });
  agent.containerizer = containerizer;
  // After a reboot, the firewall rules that guard private ports must be restored before the first task starts.
  if (privatePorts?.hasGuards) await privatePorts.update(privatePorts.rules);
  const execProcesses = new ExecProcesses(containerizer);
  agent.execProcesses = execProcesses;
  agent.sessions = new ContainerSessionManager({
    execProcesses,
    containerizer,
    findExecTarget: (id) => findTaskExecTarget(agent, id) ?? agent.clientContainers?.findExecTarget(id),
  });
  agent.clientContainers = createClientContainerManager({
    config,
    containerizer,
    store: agent.store,
    collector: agent.collector,
    files: agent.files,
    fetcher: agent.fetcher,
    images: agent.images,
    logger: agent.logger,
    findTaskContainer: (id) => findTaskContainer(agent, id),
  });
  agent.lifecycle.defer('containerizer', () => containerizer.close(), CONTAINERIZER_DEADLINE_MS);
  return containerizer;
}

/** Invalid plugin files are logged and do not stop the agent, which must still recover its tasks. */
async function readCsiPlugins({ config, logger }: AgentComponents): Promise<CsiPluginConfig | undefined> {
  if (!config.csiPluginConfigDir) return undefined;
  const { readCsiPluginConfig } = await import('../../../csi/plugin-config.js');
  const found = await readCsiPluginConfig(config.csiPluginConfigDir);
  for (const { message, path } of found.errors)
    logger.error({ path, reason: message }, 'ignoring invalid CSI plugin configuration');
  return found;
}

/** Loads the code of network volumes, unless the agent has neither plugin files nor such volumes. */
export async function openNetworkMounts(
  agent: AgentComponents,
  { mounts }: CheckpointState,
): Promise<NetworkMounts | undefined> {
  const { config, csiPlugins, logger, transfers, volumes } = agent;
  if (csiPlugins === undefined && mounts === undefined) return undefined;
  const { NetworkMounts } = await import('../../../runtime/volumes/network/network-mounts.js');
  const networkMounts = new NetworkMounts({
    config: csiPlugins ?? { plugins: new Map(), errors: [] },
    directory: join(config.workDir, 'csi'),
    directories: volumes,
    transfers,
    logger,
  });
  agent.lifecycle.defer('network mounts', () => networkMounts.close());
  return networkMounts;
}

function containerizerOptions(
  agent: AgentComponents,
  { events, offeredMemMb, offeredPorts, recoveredRoles }: ContainerizerDeps,
  runtimeDir: string,
  { sharedParent }: SecretDirectory,
): LinuxContainerizerOptions {
  const { config, csiPlugins, logger, networks } = agent;
  const findMasterDirs = masterDirectoryFinder(config.workDir, systemClock);
  return {
    runtimeDir,
    isolation: config.isolation,
    cgroupsRoot: config.cgroupsRoot,
    workDir: config.workDir,
    ...pickFlagValues(ISOLATOR_FLAGS, config),
    switchUser: config.switchUser,
    findSecretsOwnedBy: ownedMasterKeysFinder(config.workDir),
    maxLogSizeBytes: config.maxLogSizeBytes,
    maxLogFiles: config.maxLogFiles,
    volumeDriverDirs: config.volumeDriverDirs,
    csiPlugins,
    listNetworkMounts: () => Array.from(agent.core?.view.mounts.values() ?? [], ({ directory }) => directory),
    maskedDirs: [checkpointDirectory(config.workDir), ...ownKeyDirectories(config.workDir)],
    // The mask of the secrets is optional, because a container with its own /dev/shm does not have that path.
    findForeignMaskedDirs:
      sharedParent === undefined ? findMasterDirs : async () => [sharedParent, ...(await findMasterDirs())],
    volumeCreationDirs: config.volumeCreationDirs,
    imageDirs: [absolute(config.dockerStoreDir ?? join(config.workDir, 'images')), join(config.workDir, 'provisioner')],
    // An image store in the work directory is covered by that directory's lock.
    ownDirs: config.dockerStoreDir === undefined ? [] : [absolute(config.dockerStoreDir)],
    containerStateDir: join(checkpointDirectory(config.workDir), 'containers'),
    clock: systemClock,
    events,
    logger,
    networks,
    offeredMemMb,
    offeredPorts,
    recoveredRoles,
  };
}

function findTaskExecTarget(agent: AgentComponents, id: mesos.ContainerID): ExecTarget | undefined {
  const target = agent.findExecTarget(id.value);
  return target !== undefined && formatContainerId(target.id) === formatContainerId(id) ? target : undefined;
}

function findTaskContainer(agent: AgentComponents, id: mesos.ContainerID): ParentContainer | undefined {
  const target = findTaskExecTarget(agent, id);
  return target && { ...target, sandbox: { path: target.sandboxDir, top: target.sandboxDir } };
}
