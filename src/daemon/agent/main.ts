/**
 * Starts and stops an agent. Startup opens the checkpoint, listens, recovers containers and then connects to the
 * master. The server responds with 503 during recovery. The agent can be embedded in any process, because it installs
 * no signal handlers and never calls exit. See src/wire/proto/DESIGN.md#agent-recovery.
 */

import { hostname } from 'node:os';
import { resolve as absolute } from 'node:path';
import { assertPresent } from '../../base/assert.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { readProductVersion } from '../../base/system/product-version.js';
import { createBufferedRandom, randomUuid } from '../../base/system/random.js';
import { type Endpoint, hostAndPort } from '../../net/address.js';
import { isIpAddress } from '../../net/ip.js';
import { Resources } from '../../offers/resources/resources.js';
import type { Containerizer } from '../../runtime/containerizer.js';
import { findDisk } from '../../runtime/devices/find-disk.js';
import { readBootId } from '../../runtime/fingerprint/machine.js';
import { probePrivateRules } from '../../runtime/network/bridge/private-rules.js';
import { hasEmulation } from '../../runtime/provision/emulation.js';
import { ownPlatform } from '../../runtime/provision/platform.js';
import { featuresOfCsiPlugins, featuresOfIsolation } from '../../wire/agent-features.js';
import type * as checkpoint from '../../wire/gen/mesoctl-checkpoint.js';
import { describePlatform } from '../../wire/image-platform.js';
import {
  buildListenerTlsSettings,
  buildMasterTlsTrust,
  type OperatorTls,
  readOperatorTls,
} from '../auth/nodes/operator-tls.js';
import type { AgentConfig } from '../config/agent-config.js';
import { serveExternalLog } from '../http/files.js';
import { MESOS_API_VERSION } from '../http/version.js';
import { awaitAddresses } from '../lifecycle/await-address.js';
import { type AdvertisedAddress, advertisedAddress } from '../lifecycle/own-address.js';
import { removeReadyFile, writeReadyFile } from '../lifecycle/ready-file.js';
import { createWorkDir } from '../lifecycle/work-dir.js';
import type { AgentExitReason, AgentHandle } from './agent-handle.js';
import { type AgentSecurity, chooseAgentSecurityMode, openAgentSecurity } from './auth/agent-security.js';
import { createRevokedCallerFinder } from './auth/find-revoked.js';
import { type AgentAccessControl, openAgentAccessControl } from './auth/open-access.js';
import { createAgentTicketVerifier } from './auth/ticket-reader.js';
import { checkpointDirectory } from './checkpoint/location.js';
import type { AgentCore } from './core/agent-core.js';
import { createAgentCore } from './core/agent-core.js';
import type { AgentCoreExitReason, CheckpointState, RecoveredContainerState } from './core/protocol.js';
import { type ExecutorDriverServer, openExecutorDriverServer } from './drivers/open-drivers.js';
import { listenAsAgent } from './http/listen.js';
import { probeNetworkLimits } from './networks/network-limits.js';
import { openResourceUsageReader } from './oversubscription/create-oversubscription.js';
import { AgentShell } from './shell/agent-shell.js';
import { requireCheckpointedResourcesFit } from './shell/checkpointed-resources.js';
import { readContainerRoles, recoverContainerStates } from './shell/recover-containers.js';
import { AgentComponents, type AgentOverrides } from './wiring/components.js';
import { createHandlerContext } from './wiring/create-handler-context.js';
import { openContainerComponents, openNetworkMounts } from './wiring/open-containers.js';
import { checkAndCleanVolumeDirs, detectHostAndDecideIdentity } from './wiring/startup-checks.js';
import { TerminationRouter } from './wiring/termination-router.js';

/**
 * Resolves when the agent has recovered and starts connecting; the handle's `registered` resolves once a master admits
 * it. Aborting `signal` stops the agent and leaves its containers running.
 *
 * On failure it releases everything and rejects with ADDRESS_NOT_ALLOWED, ADDRESS_MISSING, PORT_IN_USE, BAD_INPUT,
 * NOT_ALLOWED, DEVICE_MISSING, ISOLATION_MISSING, SUPERVISOR_MISSING, REFUSED (the configuration has changed),
 * WORK_DIR_LOCKED, WORK_DIR_CORRUPT, WORK_DIR_NEWER or DISK.
 */
export async function startAgent(
  config: AgentConfig,
  logger: Logger,
  signal?: AbortSignal,
  overrides: AgentOverrides = {},
): Promise<AgentHandle> {
  const resolved = { ...config, workDir: absolute(config.workDir) };
  chooseAgentSecurityMode(resolved);
  const tls = readOperatorTls(resolved, logger);
  await awaitAddresses(resolved, { clock: systemClock, logger, signal });
  createWorkDir(resolved.workDir);
  const starting = new RunningAgent(new AgentComponents(resolved, logger, overrides), tls);
  try {
    await starting.start(signal);
  } catch (error) {
    throw await starting.abortStart(error);
  }
  signal?.addEventListener('abort', () => void starting.stop(), { once: true });
  if (signal?.aborted === true) void starting.stop();
  return starting;
}

class RunningAgent implements AgentHandle {
  readonly #agent: AgentComponents;
  readonly #terminations: TerminationRouter;
  readonly #registered = deferred<string>();
  readonly #ended = deferred<AgentExitReason>();
  #bound: Endpoint = { ip: '', port: 0 };
  /** Set before the server starts listening. */
  #access: AgentAccessControl = {};
  #drivers: ExecutorDriverServer | undefined;
  readonly #tls: OperatorTls;
  /** Undefined in an unsecured cluster. */
  #security: AgentSecurity | undefined;
  #failure: Error | undefined;

  constructor(agent: AgentComponents, tls: OperatorTls) {
    this.#agent = agent;
    this.#tls = tls;
    this.#terminations = new TerminationRouter(agent);
  }

  get ip(): string {
    return this.#bound.ip;
  }

  get port(): number {
    return this.#bound.port;
  }

  get url(): string {
    return `${this.#security === undefined && this.#tls.shown === undefined ? 'http' : 'https'}://${hostAndPort(this.#bound.ip, this.#bound.port)}`;
  }

  get isolation(): readonly string[] {
    return this.#agent.containerizer?.featuresFor(undefined).isolation ?? [];
  }

  get agentId(): string | undefined {
    return this.#agent.agentId;
  }

  get isRegistered(): boolean {
    return this.#agent.core?.view.registered === true;
  }

  get registered(): Promise<string> {
    return this.#registered.promise;
  }

  get ended(): Promise<AgentExitReason> {
    return this.#ended.promise;
  }

  /** `signal` aborts the wait for a master to accept the join. */
  async start(signal?: AbortSignal): Promise<void> {
    const agent = this.#agent;
    let state = await agent.store.load();
    const hasRunBefore = state.agent !== undefined;
    await serveExternalLog('/slave/log', { config: agent.config, files: agent.files, logger: agent.logger });
    const waiting = signal === undefined ? agent.lifecycle.signal : AbortSignal.any([signal, agent.lifecycle.signal]);
    const bootId = agent.overrides.bootId ?? (await readBootId());
    const hasTasks = state.agent?.boot_id === bootId && state.tasks.length > 0;
    const isCleanup = agent.config.recover === 'cleanup';
    if (isCleanup && !hasTasks) return this.stop();
    this.#security = await openAgentSecurity(agent.config, hasTasks, {
      clock: systemClock,
      logger: agent.logger,
      masters: () => agent.masters.all,
      signal: waiting,
    });
    agent.masterTrust = this.#security?.masters ?? buildMasterTlsTrust(this.#tls);
    this.#access = await openAgentAccessControl({
      config: agent.config,
      logger: agent.logger,
      findView: () => agent.findView(),
      port: buildListenerTlsSettings(
        this.#tls,
        this.#security && { keys: this.#security.keys.ring, mode: this.#security.mode },
      ),
      secured: this.#security && {
        mode: this.#security.mode,
        tickets: createAgentTicketVerifier(this.#security.keys.ring, () => this.agentId),
        findRevoked: createRevokedCallerFinder(() => agent.masters.all, this.#security.masters),
      },
    });
    await this.#listen(state.agent);
    const address = this.#refreshAddress();
    const { agentInfo, detectedAttributes, isNewAgent } = await detectHostAndDecideIdentity(agent, state, bootId);
    if (isNewAgent) state = await this.#clearCheckpoint(state);
    requireCheckpointedResourcesFit(
      agentInfo.resources ?? [],
      state.resources,
      checkpointDirectory(agent.config.workDir),
    );
    const hasBridge = await agent.networks?.hasBuiltInBridge();
    const hasNetworkLimits = await probeNetworkLimits(agent.config, hasBridge === true, agent.logger);
    const containerizer = await openContainerComponents(agent, {
      hasRunBefore,
      offeredMemMb: Resources.of(agentInfo.resources ?? []).scalar('mem'),
      offeredPorts: Resources.of(agentInfo.resources ?? []).ranges('ports'),
      recoveredRoles: readContainerRoles(state),
      events: { onTerminated: (termination) => this.#terminations.onTerminated(termination) },
    });
    agent.fetcher.clearCache();
    agent.clientContainers?.load(state.containers);
    const containerStates = await recoverContainerStates(containerizer, state, agent.config.enableCfs);
    await agent.images.recover(containerStates);
    await agent.clientContainers?.recover(containerStates);
    agent.networkMounts = await openNetworkMounts(agent, state);
    const builtIn = containerizer.featuresFor(undefined);
    const privatePorts = agent.networks?.privatePorts;
    const hasDiskLimits =
      builtIn.isolation.includes('cgroups/io') && (await findDisk(agent.config.workDir)) !== undefined;
    const core = createAgentCore({
      config: agent.config,
      agentInfo,
      detectedAttributes,
      version: MESOS_API_VERSION,
      mesoctlVersion: readProductVersion(),
      machineName: isIpAddress(agentInfo.hostname) ? hostname() : undefined,
      platform: describePlatform(ownPlatform()),
      ip: address.ip,
      localIp: privatePorts?.agent?.localIp,
      bootId,
      mountDirectoryOf: (request) => agent.networkMounts?.directoryOf(request),
      instance: randomUuid(),
      random: createBufferedRandom(),
      approver: this.#access.approver,
      features: {
        ...featuresOfIsolation(builtIn.isolation),
        ...featuresOfCsiPlugins([...(agent.csiPlugins?.plugins.keys() ?? [])]),
        'network-volumes': agent.csiPlugins && true,
        usage: true,
        emulation: (await hasEmulation()) || undefined,
        teams: builtIn.supportsTeams,
        scopes: hasBridge,
        'nftables/private-ports': privatePorts?.isEnforced
          ? await probePrivateRules(privatePorts.taskCgroup)
          : undefined,
        'reached-scopes': true,
        'network-limits': hasNetworkLimits || undefined,
        'disk-limits': hasDiskLimits || undefined,
      },
      isolation: builtIn.isolation,
      privatePortRules: privatePorts?.rules,
      startedAt: systemClock.now(),
    });
    await this.#recover(core, containerizer, { state, containerStates });
    if (isCleanup) return this.stopTasks();
    this.#writeReadyFile();
    agent.shell?.join();
    const { isolation, url } = this;
    agent.logger.info({ url, agentId: this.agentId, isolation }, 'agent is ready');
  }

  /** Cleans up after a failed start and returns the original error. */
  async abortStart(error: unknown): Promise<unknown> {
    await this.#agent.lifecycle.stop('startup failed');
    return this.#failure ?? error;
  }

  stop(): Promise<void> {
    return this.#shutDown({ kind: 'stopped' }, 'stop requested');
  }

  stopTasks(): void {
    this.#agent.shell?.stopTasks();
  }

  async unregister(): Promise<void> {
    this.#agent.shell?.unregister();
    await this.ended;
  }

  async #listen(previous: checkpoint.Agent | undefined): Promise<void> {
    const agent = this.#agent;
    const common = { logger: agent.logger, access: this.#access };
    this.#drivers = openExecutorDriverServer({ ...common, config: agent.config, findView: () => agent.findView() });
    this.#bound = await listenAsAgent({
      ...common,
      context: createHandlerContext(agent),
      lifecycle: agent.lifecycle,
      drivers: this.#drivers,
      isSecured: this.#security !== undefined,
      ip: (this.#security ?? agent.config).ip,
      limits: agent.overrides.httpLimits,
      lastPort: previous?.agent_info.port,
      agentId: () => this.agentId,
    });
  }

  /** Refreshes the advertised address, which a DHCP lease may have changed. */
  #refreshAddress(): AdvertisedAddress {
    const agent = this.#agent;
    agent.address = advertisedAddress(agent.config, this.#bound, agent.address.ip);
    agent.networks?.privatePorts?.locate(agent.address.ip, this.#bound.ip);
    return agent.address;
  }

  /** Clears the checkpoint, except for reservations, volumes and mounts. */
  async #clearCheckpoint({ mounts, resources }: CheckpointState): Promise<CheckpointState> {
    await this.#agent.store.commit([{ kind: 'clear' }], 'machine');
    return { frameworks: [], executors: [], tasks: [], updates: [], containers: [], operations: [], resources, mounts };
  }

  async #recover(
    core: AgentCore,
    containerizer: Containerizer,
    found: { readonly state: CheckpointState; readonly containerStates: ReadonlyMap<string, RecoveredContainerState> },
  ): Promise<void> {
    const agent = this.#agent;
    agent.core = core;
    const shell = new AgentShell({
      gauges: await openResourceUsageReader(agent.config),
      config: agent.config,
      clock: systemClock,
      logger: agent.logger,
      core,
      store: agent.store,
      containerizer,
      sandboxes: agent.sandboxes,
      volumes: agent.volumes,
      clones: agent.clones,
      networkMounts: agent.networkMounts,
      fetcher: agent.fetcher,
      images: agent.images,
      secretValues: assertPresent(agent.secretValues, 'the secret value store must be open before recovery'),
      scopes: agent.networks?.scopes,
      privatePorts: agent.networks?.privatePorts,
      forwardingBlock: agent.networks?.forwardingBlock,
      executorKey: this.#access.executorKey,
      drivers: this.#drivers,
      masters: agent.masterTrust,
      discovery: agent.masters,
      onKeysNotice: (withinMs) => this.#security?.keys.renewWithin(withinMs),
      locate: () => this.#refreshAddress(),
      onRegistered: (agentId) => this.#onRegistered(agentId),
      onEnd: (end) => void this.#onCoreExit(end),
      onFatal: (error) => void this.#fail(error),
    });
    agent.shell = shell;
    await checkAndCleanVolumeDirs(agent, found.state);
    agent.lifecycle.defer('core', () => shell.close());
    await shell.recover(found.state, found.containerStates);
    agent.recoveryMs = systemClock.now().monotonicMs - agent.startedAt.monotonicMs;
    this.#terminations.flush(shell);
  }

  #onRegistered(agentId: string): void {
    try {
      this.#writeReadyFile();
    } catch (error) {
      // The file written at startup already has the address. On a full disk it only lacks the agent id.
      this.#agent.logger.warn({ reason: getErrorMessage(error) }, 'failed to update the ready file');
    }
    this.#registered.resolve(agentId);
  }

  #writeReadyFile(): void {
    const agent = this.#agent;
    const { readyFile } = agent.config;
    if (readyFile === undefined || agent.lifecycle.isStopping) return;
    writeReadyFile(readyFile, { pid: process.pid, ip: this.ip, port: this.port, url: this.url, id: this.agentId });
    if (!this.isRegistered) agent.lifecycle.defer('ready file', () => removeReadyFile(readyFile));
  }

  /** Stops the agent. If the checkpoint was cleared, it first kills client containers, which would be orphaned. */
  async #onCoreExit(end: AgentCoreExitReason): Promise<void> {
    if (end.kind === 'unregistered' || end.kind === 'shut-down') {
      // A container that could not be killed in time still has values.
      this.#agent.secretValues?.clear();
      await this.#agent.clientContainers?.end();
    }
    await this.#shutDown(toAgentExit(end, this.#agent.config.workDir), end.kind);
  }

  async #fail(error: unknown): Promise<void> {
    this.#agent.logger.error(
      { reason: getErrorMessage(error) },
      'stopping the agent after a fatal error; its tasks keep running',
    );
    const failure = error instanceof Error ? error : new MesoError('INTERNAL', getErrorMessage(error));
    this.#failure = failure;
    await this.#shutDown({ kind: 'failed', error: failure }, 'failure');
  }

  async #shutDown(end: AgentExitReason, reason: string): Promise<void> {
    await this.#agent.lifecycle.stop(reason);
    this.#ended.resolve(end);
  }
}

/** Converts the core's exit reason into the result for the caller, with suggested fixes. */
function toAgentExit(end: AgentCoreExitReason, workDir: string): AgentExitReason {
  switch (end.kind) {
    case 'duplicate':
      return {
        kind: 'failed',
        error: new MesoError('AGENT_REFUSED', end.message, {
          suggestions: [
            'stop the other agent with this ID',
            `or, if ${workDir} is a copy, register as a new agent with another --work-dir; keep the copy if tasks have written to its volumes`,
          ],
        }),
      };
    case 'failed':
      return { kind: 'failed', error: new MesoError('AGENT_REFUSED', end.message) };
    default:
      return end;
  }
}
