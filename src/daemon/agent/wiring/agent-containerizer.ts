/** Combines the containerizers named by --containerizers behind one interface. */

import { mkdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Logger } from '../../../base/system/logger.js';
import { ComposingContainerizer } from '../../../runtime/composing-containerizer.js';
import { DockerContainerizer } from '../../../runtime/docker/docker-containerizer.js';
import type { DockerEngine } from '../../../runtime/docker/engine/engine.js';
import { DockerEngineClient } from '../../../runtime/docker/engine/engine-client.js';
import { checkDockerEngine } from '../../../runtime/docker/engine-check.js';
import { readBootId } from '../../../runtime/fingerprint/machine.js';
import { installCommandFor } from '../../../runtime/host-system.js';
import { createLinuxContainerizer } from '../../../runtime/linux/linux-containerizer.js';
import type { LinuxContainerizerOptions } from '../../../runtime/linux/linux-containerizer-options.js';
import { findMissingProgram } from '../../../runtime/lxc/programs.js';
import { findLxcIsolationConflict } from '../../../runtime/lxc/support.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import { effectiveIoLimits, resolveAgentIsolation, storeIsolation } from '../shell/resolve-isolation.js';

export async function createAgentContainerizer(
  config: AgentConfig,
  options: LinuxContainerizerOptions,
  hasRunBefore: boolean,
): Promise<ComposingContainerizer> {
  const { isolation: requested, cgroupsRoot, logger } = options;
  const directory = checkpointDirectory(config.workDir);
  const isolation = await resolveAgentIsolation({ requested, cgroupsRoot, directory, hasRunBefore, logger });
  const ioLimits = effectiveIoLimits(config);
  if (ioLimits !== config.ioLimits) logger.warn({}, '--io-limits has no effect: add cgroups/io to --isolation');
  const mesos = await createLinuxContainerizer({ ...options, isolation, ioLimits });
  await storeIsolation(directory, mesos.isolation);
  warnIfNotTraversable(config, mesos.isolation, logger);
  if (config.containerizers.includes('lxc')) warnIfLxcUnavailable(mesos.isolation, logger);
  const engine = new DockerEngineClient(config.dockerSocket);
  const docker = await createDockerContainerizer(config, engine, options, () => mesos.usesVolumeLinks());
  if (config.containerizers.includes('docker')) void logDockerStatus(engine, logger);
  return new ComposingContainerizer({ enabled: config.containerizers, mesos, others: { docker } });
}

/**
 * Warns about ancestors of the work directory that lack o+x, if tasks can run as another host user than the agent's.
 * That includes root in a user namespace.
 */
export function warnIfNotTraversable(
  { switchUser, workDir }: Pick<AgentConfig, 'switchUser' | 'workDir'>,
  isolation: readonly string[],
  logger: Logger,
): void {
  if (process.getuid?.() !== 0 || !(switchUser || isolation.includes('namespaces/user'))) return;
  for (let path = realpathSync(workDir); ; path = dirname(path)) {
    if ((statSync(path).mode & 0o001) === 0)
      logger.warn(
        { path },
        'directory is not world-traversable, so tasks that are not root on the host may get "Permission denied" for $MESOS_SANDBOX; run chmod o+x on it, or choose another --work-dir',
      );
    if (path === dirname(path)) return;
  }
}

function warnIfLxcUnavailable(isolation: readonly string[], logger: Logger): void {
  const missing = findMissingProgram();
  const lack = missing === undefined ? findLxcIsolationConflict(isolation) : `${missing}: ${installCommandFor('lxc')}`;
  if (lack !== undefined)
    logger.warn({ lack }, 'LXC is unavailable; tasks that request an LXC container will fail on this agent');
}

/**
 * Logs whether the Docker daemon is reachable. Failure is only a warning, because it may be up when a task needs it.
 */
async function logDockerStatus(engine: DockerEngine, logger: Logger): Promise<void> {
  const { found, remedy, state } = await checkDockerEngine(engine);
  if (state === 'ok') logger.info({ engine: found }, 'Docker Engine is available');
  else logger.warn({ remedy }, state === 'missing' ? `tasks that need Docker Engine will fail: ${found}` : found);
}

async function createDockerContainerizer(
  config: AgentConfig,
  engine: DockerEngine,
  options: LinuxContainerizerOptions,
  usesVolumeLinks: () => boolean,
): Promise<DockerContainerizer> {
  const recordDir = join(checkpointDirectory(config.workDir), 'docker');
  mkdirSync(recordDir, { recursive: true, mode: 0o700 });
  return new DockerContainerizer({
    ...options,
    engine,
    agentDir: config.workDir,
    recordDir,
    usesVolumeLinks,
    bootId: await readBootId(),
  });
}
