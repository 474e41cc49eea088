/** Combines the containerizers named by --containerizers behind one interface. */
import { mkdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Logger } from '../../base/system/logger.js';
import { Containerizers } from '../../runtime/containerizers.js';
import { DockerContainerizer } from '../../runtime/docker/docker-containerizer.js';
import type { Engine } from '../../runtime/docker/engine/engine.js';
import { EngineClient } from '../../runtime/docker/engine/engine-client.js';
import { lookAtEngine } from '../../runtime/docker/engine-finding.js';
import { readBootId } from '../../runtime/fingerprint/machine.js';
import { createLinuxContainerizer } from '../../runtime/linux-containerizer.js';
import type { LinuxContainerizerOptions } from '../../runtime/linux-containerizer-options.js';
import { findMissingProgram } from '../../runtime/lxc/programs.js';
import { lackingForSystem } from '../../runtime/lxc/support.js';
import type { AgentConfig } from '../config/agent-config.js';
import { checkpointDirectory } from './checkpoint/location.js';
import { rememberIsolation, settleIsolation } from './shell/settled-isolation.js';

export async function createAgentContainerizer(
  config: AgentConfig,
  options: LinuxContainerizerOptions,
  hasRunBefore: boolean,
): Promise<Containerizers> {
  const { isolation: asked, cgroupsRoot, logger } = options;
  const directory = checkpointDirectory(config.workDir);
  const isolation = await settleIsolation({ asked, cgroupsRoot, directory, hasRunBefore, logger });
  const mesos = await createLinuxContainerizer({ ...options, isolation });
  await rememberIsolation(directory, mesos.isolation);
  if (process.getuid?.() === 0 && mesos.isolation.includes('namespaces/user')) announceWay(config.workDir, logger);
  if (config.containerizers.includes('lxc')) announceLxc(mesos.isolation, logger);
  const engine = new EngineClient(config.dockerSocket);
  const docker = await createDockerContainerizer(config, engine, options, () => mesos.usesVolumeLinks());
  if (config.containerizers.includes('docker')) void announceEngine(engine, logger);
  return new Containerizers({ enabled: config.containerizers, mesos, others: { docker } });
}

/**
 * Warns about ancestors of the work directory that lack o+x. Root in a user namespace is unprivileged on the host and
 * cannot traverse them.
 */
function announceWay(workDir: string, logger: Logger): void {
  for (let path = realpathSync(workDir); ; path = dirname(path)) {
    if ((statSync(path).mode & 0o001) === 0)
      logger.warn(
        { path },
        'tasks of root get to their sandboxes by relative paths only: open this directory by chmod o+x',
      );
    if (path === dirname(path)) return;
  }
}

function announceLxc(isolation: readonly string[], logger: Logger): void {
  const missing = findMissingProgram();
  const lack = missing === undefined ? lackingForSystem(isolation) : `${missing}: apt-get install lxc`;
  if (lack !== undefined) logger.warn({ lack }, 'tasks that ask for a container of LXC fail on this agent');
}

/**
 * Logs whether the Docker daemon is reachable. Failure is only a warning, because it may be up when a task needs it.
 */
async function announceEngine(engine: Engine, logger: Logger): Promise<void> {
  const { found, remedy, state } = await lookAtEngine(engine);
  if (state === 'ok') logger.info({ engine: found }, 'tasks can have containers of a Docker engine');
  else logger.warn({ remedy }, state === 'missing' ? `tasks that need a Docker engine fail: ${found}` : found);
}

async function createDockerContainerizer(
  config: AgentConfig,
  engine: Engine,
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
