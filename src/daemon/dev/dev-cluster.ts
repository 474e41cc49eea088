/**
 * Runs a master and agents in this process, in a temporary directory, for development. It uses the production daemons,
 * flags and defaults, and ignores the environment.
 *
 * Invariants: `stop` kills every task and removes the directory and cgroups, as does a failed start. No container runs
 * with less isolation than `isolation` reports.
 */

import { chmod, mkdtemp, rm, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { OperatorClient } from '../../client/operator-client.js';
import { hostAndPort } from '../../net/address.js';
import { findCgroupHierarchy } from '../../runtime/cgroups/hierarchy.js';
import { readCapacity } from '../../runtime/fingerprint/machine.js';
import { findStrongestIsolation, type StrongestIsolation } from '../../runtime/isolators/requirements.js';
import type { AgentHandle } from '../agent/agent-handle.js';
import { loadAgentConfig, loadMasterConfig } from '../config/load-config.js';
import type { FlagInput } from '../config/resolve-flags.js';
import { ShutdownCoordinator } from '../lifecycle/lifecycle.js';
import { DevAgent, DevMaster } from './dev-daemons.js';
import { DevFaultInjector } from './dev-faults.js';
import { formatAgentResourceShare } from './divide-machine.js';

export interface DevClusterOptions {
  readonly agents: number;
  /** The master's port. 0 picks a free one. */
  readonly port: number;
  readonly logger: Logger;
  /** Marks disconnected agents unreachable within seconds, for fault injection. */
  readonly usesFastPings?: boolean | undefined;
  /** Docker daemon socket. If undefined, the Docker containerizer is disabled. */
  readonly dockerSocket?: string | undefined;
  /** Default registry URL or image directory. If undefined, the agent's default applies. */
  readonly dockerRegistry?: string | undefined;
  /** Whether to run the scheduler of apps and jobs. If undefined, the master's default applies. */
  readonly services?: boolean | undefined;
  /** Undefined disables the DNS server. */
  readonly dnsPort?: number | undefined;
  /** Of the agents, only the first gets the plugins, because each needs its own CSI node ID. */
  readonly csiPluginConfigDir?: string | undefined;
  /** False leaves private ports open, for a kernel that cannot filter them. */
  readonly enforcesPrivatePorts?: boolean | undefined;
  /** Aborts the startup. */
  readonly signal?: AbortSignal | undefined;
}

export interface DevCluster {
  readonly master: { readonly ip: string; readonly port: number };
  /** Agent URLs, as `http://ip:port`. */
  readonly agentUrls: readonly string[];
  /** Resolves with the URL of the apps and jobs API once it is serving. Undefined if services are disabled. */
  readonly servicesUrl: Promise<string> | undefined;
  readonly isolation: StrongestIsolation;
  readonly directory: string;
  readonly faults: DevFaultInjector;
  /** Kills all tasks and removes all state. Never rejects. */
  stop(): Promise<void>;
}

/** Short, because a user who stops a dev cluster has already stopped the tasks gracefully or does not want to wait. */
const SHUTDOWN_GRACE_PERIOD = '500ms';
/** Short ping timeouts that still tolerate a healthy agent on a busy machine. */
const FAST_PING_FLAGS = { 'agent-ping-timeout': '1secs', 'max-agent-ping-timeouts': '5' };
const REGISTRATION_DEADLINE_MS = 15_000;
const UNREGISTER_DEADLINE_MS = 20_000;
const REMOVE_DEADLINE_MS = 10_000;

/**
 * Throws ISOLATION_MISSING if container processes cannot be tracked, TIMEOUT if an agent does not register, or a
 * daemon's startup error.
 */
export async function startDevCluster(options: DevClusterOptions): Promise<DevCluster> {
  const isolation = await findStrongestIsolation();
  const lifecycle = new ShutdownCoordinator(options.logger);
  try {
    return await startParts(options, isolation, lifecycle);
  } catch (error) {
    await lifecycle.stop('startup failed');
    throw error;
  }
}

async function startParts(
  {
    agents: count,
    csiPluginConfigDir,
    dnsPort,
    dockerRegistry,
    dockerSocket,
    enforcesPrivatePorts,
    port,
    logger,
    usesFastPings,
    services,
    signal,
  }: DevClusterOptions,
  isolation: StrongestIsolation,
  lifecycle: ShutdownCoordinator,
): Promise<DevCluster> {
  const directory = await mkdtemp(join(tmpdir(), 'mesoctl-dev-')).catch((error: unknown) => {
    throw new MesoError('BAD_INPUT', `cannot create a temporary directory for the cluster: ${getErrorMessage(error)}`, {
      cause: error,
      suggestions: ['TMPDIR=DIR mesoctl dev'],
    });
  });
  lifecycle.defer(
    'directory',
    () => rm(directory, { recursive: true, force: true, maxRetries: 3 }),
    REMOVE_DEADLINE_MS,
  );
  // Tasks that run as other users, such as apps, must be able to traverse to their sandboxes.
  if (process.geteuid?.() === 0) await chmod(directory, 0o711);
  const cgroupsRoot = `mesoctl-dev-${process.pid}`;
  lifecycle.defer('cgroups', () => removeCgroup(cgroupsRoot));
  const pingFlags = usesFastPings === true ? FAST_PING_FLAGS : {};
  const csiFlags = { 'csi-plugin-config-dir': csiPluginConfigDir };
  const { config } = loadMasterConfig(
    sourcesOf({
      port,
      services,
      'dns-port': dnsPort,
      'work-dir': join(directory, 'master'),
      ...pingFlags,
      ...csiFlags,
    }),
  );
  const master = await DevMaster.start(config, logger);
  lifecycle.defer('master', () => master.stop());
  const { ip, port: masterPort } = master.address;
  const capacity = await readCapacity(directory, cgroupsRoot);
  const agents: DevAgent[] = [];
  for (let index = 0; index < count; index++) {
    signal?.throwIfAborted();
    const flags = {
      master: hostAndPort(ip, masterPort),
      port: 0,
      hostname: count === 1 ? undefined : `agent-${index + 1}`,
      'work-dir': join(directory, `agent-${index + 1}`),
      'cgroups-root': `${cgroupsRoot}/agent-${index + 1}`,
      isolation: isolation.isolation.join(','),
      containerizers: `mesos,lxc${dockerSocket === undefined ? '' : ',docker'}`,
      'docker-registry': dockerRegistry,
      'docker-socket': dockerSocket,
      resources: formatAgentResourceShare(capacity, index, count),
      'executor-shutdown-grace-period': SHUTDOWN_GRACE_PERIOD,
      ...(index === 0 && csiFlags),
    };
    const name = `agent-${index + 1}`;
    const agent = await DevAgent.start(name, loadAgentConfig(sourcesOf(flags)).config, logger, {
      enforcesPrivatePorts,
    });
    lifecycle.defer(name, () => agent.shutDownPermanently(), UNREGISTER_DEADLINE_MS);
    agents.push(agent);
  }
  lifecycle.defer('services', () => stopDevServices(master));
  await Promise.all(agents.map(({ current }) => registered(current)));
  return {
    master: { ip, port: masterPort },
    agentUrls: agents.map(({ current }) => current.url),
    servicesUrl: master.servicesUrl,
    faults: new DevFaultInjector(master, agents),
    isolation,
    directory,
    stop: () => lifecycle.stop('stop requested'),
  };
}

/** Ignores MESOS_* variables and the fill level of the disk, so that a dev cluster behaves the same everywhere. */
function sourcesOf(flags: Readonly<Record<string, FlagInput | undefined>>) {
  return { flags: { 'disk-warning': '1', ...flags }, env: {} };
}

async function registered(agent: AgentHandle): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(
      () =>
        reject(
          new MesoError(
            'TIMEOUT',
            `the agent at ${agent.url} did not register within ${REGISTRATION_DEADLINE_MS / 1000}s`,
          ),
        ),
      REGISTRATION_DEADLINE_MS,
    );
  });
  const ended = agent.ended.then((end) => {
    throw new MesoError(
      'AGENT_REFUSED',
      `the agent at ${agent.url} exited before registering: ${end.kind}${end.kind === 'failed' ? ` (${getErrorMessage(end.error)})` : ''}`,
    );
  });
  // Once the race is decided, this rejection only reflects the agent's normal shutdown.
  ended.catch(() => undefined);
  try {
    await Promise.race([agent.registered, ended, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Removes the cluster's root cgroup. The agents have already removed their child cgroups. */
async function removeCgroup(name: string): Promise<void> {
  const hierarchy = await findCgroupHierarchy();
  if (hierarchy === undefined) return;
  await rmdir(join(hierarchy.mount, name)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
}

/** Stops the apps and jobs of a dev cluster. This runs before the agents stop, so that tasks are not rescheduled. */
async function stopDevServices(master: DevMaster): Promise<void> {
  if (master.servicesUrl === undefined) return;
  await master.stopServices();
  const { ip, port } = master.address;
  const client = new OperatorClient({ masters: hostAndPort(ip, port) });
  try {
    const { frameworks = [] } = await client.getFrameworks();
    // Otherwise agents would wait for a disconnected scheduler to acknowledge terminal updates.
    for (const { connected, framework_info: info } of frameworks)
      if (!connected && info.id !== undefined) await client.teardown(info.id);
  } finally {
    client.close();
  }
}
