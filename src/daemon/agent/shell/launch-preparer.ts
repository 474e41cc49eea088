import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { shallowMerge } from '../../../base/merged.js';
import type { Logger } from '../../../base/system/logger.js';
import { hostAndPort } from '../../../net/address.js';
import type { Containerizer, ContainerSpec } from '../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import { launchesWithDockerSemantics } from '../../../runtime/docker-semantics/run-options.js';
import type { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import { createCursors } from '../../../runtime/sandbox/output-cursor.js';
import { type UserIds, Users } from '../../../runtime/users/users.js';
import { findUnsupportedImage } from '../../../runtime/validation/support.js';
import { issueExecutorToken } from '../../../security/executor-tokens/executor-tokens.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { hasAttachedOutput } from '../../../wire/launch-label.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { AdvertisedAddress } from '../../lifecycle/own-address.js';
import { launchToAuthzObject } from '../auth/objects.js';
import { containerSize } from '../core/model/container-size.js';
import type { AgentEvent, LaunchRequest, TaskContainerContext } from '../core/protocol.js';
import { chooseLibprocessIp } from '../drivers/machine-ip.js';
import type { ExecutorDriverServer } from '../drivers/open-drivers.js';
import type { ContainerImages } from '../images/container-images.js';
import { needsImages } from '../images/image-program.js';
import { toCheckpointTaskImage } from '../images/image-report.js';
import {
  commandOrFrameworkUser,
  containerSpec,
  requireReachableAgent,
  resolveProcessUser,
  resolveTaskWorkingDir,
} from './container-spec.js';
import type { CreateSandboxRequest, Sandboxes } from './sandboxes.js';
import { taskEnvironment } from './task-environment.js';
import { requireUriOutputsNotShadowed, type TaskVolumes } from './task-volumes.js';

export interface LaunchPreparerOptions {
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly containerizer: Containerizer;
  readonly sandboxes: Sandboxes;
  readonly fetcher: Fetcher;
  readonly images: ContainerImages;
  /** The key that signs executor tokens. Undefined if the agent issues no such tokens. */
  readonly executorKey?: Uint8Array | undefined;
  /** The server for executors that use a v0 driver. Undefined if v0 drivers are disabled. */
  readonly drivers?: ExecutorDriverServer | undefined;
  /** Returns the current advertised address. */
  locate(): AdvertisedAddress;
}

export class LaunchPreparer {
  readonly #options: LaunchPreparerOptions;
  readonly #volumes: TaskVolumes;
  readonly #post: (event: AgentEvent) => void;
  readonly #users: Users;
  /** Resolves once the agent's sandbox directory exists. */
  #opened: Promise<void> = Promise.resolve();
  /**
   * The LIBPROCESS_IP chosen for an advertised address. It is cached because choosing it lists all host interfaces,
   * whose number grows with every task on the bridge.
   */
  #libprocessIp: { readonly advertised: string; readonly chosen: string } | undefined;

  constructor(options: LaunchPreparerOptions, volumes: TaskVolumes, post: (event: AgentEvent) => void) {
    this.#options = options;
    this.#volumes = volumes;
    this.#post = post;
    this.#users = new Users(options.clock);
  }

  openSandboxes(agentId: string): Promise<void> {
    const { logger, sandboxes } = this.#options;
    this.#opened = sandboxes.open(agentId);
    this.#opened.catch((error: unknown) =>
      logger.error({ reason: getErrorMessage(error) }, 'cannot open the sandbox directory; task launches will fail'),
    );
    return this.#opened;
  }

  /** Fetches the files and images, concurrently where possible. Returns undefined if the launch needs neither. */
  fetch(request: LaunchRequest, signal: AbortSignal): Promise<unknown> | undefined {
    const { containerId, executor, task } = request;
    const { containerizer, fetcher, images } = this.#options;
    const { command, container } = executor ?? task;
    const unsupported = findUnsupportedImage(container, containerizer.featuresFor(container).isolation);
    if (unsupported !== undefined) return Promise.reject(unsupportedHere(unsupported));
    const uris = command?.uris ?? [];
    if (uris.length === 0) fetcher.recordEmptyFetch();
    const needsDeclarations = launchesWithDockerSemantics(request);
    const { roles } = launchToAuthzObject(request);
    const fetchFiles = (signal: AbortSignal) => this.#fetchFiles(request, uris, signal);
    // With Docker Engine or Docker semantics, fetch files first: they may contain registry credentials.
    if ((usesDockerDaemon(container) || launchesWithDockerSemantics(request)) && uris.length > 0)
      return fetchFiles(signal).then((sandboxDir) =>
        images.provide(containerId, container, signal, { needsDeclarations, roles, sandboxDir }),
      );
    const steps = [
      ...(uris.length === 0 ? [] : [fetchFiles]),
      ...(needsImages(container)
        ? [(signal: AbortSignal) => images.provide(containerId, container, signal, { needsDeclarations, roles })]
        : []),
    ];
    return steps.length === 0 ? undefined : runAllOrAbort(steps, signal);
  }

  /** Creates the sandbox early, fetches the files into it and returns its path. */
  async #fetchFiles(
    request: LaunchRequest,
    uris: readonly mesos.CommandInfo_URI[],
    signal: AbortSignal,
  ): Promise<string> {
    const { containerId, executor, task } = request;
    const { containerizer, fetcher, sandboxes } = this.#options;
    const confine = (pid: number) => containerizer.confine(pid, containerSize(executor, [task]));
    const freeDiskSpace = () => sandboxes.freeDiskSpace();
    requireUriOutputsNotShadowed(request);
    const { owner, sandboxDir } = await this.#makeSandbox(request);
    const teamPolicy = request.team?.policy;
    await fetcher.fetch({ containerId, uris, sandboxDir, user: owner, teamPolicy, confine, freeDiskSpace }, signal);
    return sandboxDir;
  }

  async prepare(request: LaunchRequest): Promise<ContainerSpec> {
    const { config } = this.#options;
    requireReachableAgent(request, this.#options.locate().ip);
    const { sandboxDir } = await this.#makeSandbox(request);
    if (hasAttachedOutput(request.task.labels)) await createCursors(sandboxDir);
    const volumes = await this.#volumes.prepare(request, await this.idsOf(commandOrFrameworkUser(request)));
    const outerVolumes = await this.#volumes.prepareOuter(request, (user) => this.idsOf(user));
    const { environment } = this.processContext(request, await this.#tokenFor(request));
    const image = this.#options.images.find(request.containerId);
    const imageVolumes = this.#options.images.findVolumes(request.containerId);
    if (launchesWithDockerSemantics(request)) await this.#reportImage(request);
    const { switchUser } = config;
    return containerSpec(request, { volumes, outerVolumes, imageVolumes, image, environment, sandboxDir, switchUser });
  }

  async #reportImage({ containerId, task }: LaunchRequest): Promise<void> {
    const declarations = await this.#options.images.declarationsOf(containerId, task.container);
    this.#post({ kind: 'image-inspected', containerId, image: toCheckpointTaskImage(task, declarations) });
  }

  /** Creates the sandbox. `owner` is undefined if the agent's user owns it. */
  async #makeSandbox(request: LaunchRequest): Promise<{ sandboxDir: string; owner: UserIds | undefined }> {
    await this.#opened.catch(() => this.openSandboxes(request.agentId));
    const { container } = request.executor ?? request.task;
    if (request.team !== undefined) await this.#users.requireUnusedTeamId(request.team);
    const ids = await this.idsOf(commandOrFrameworkUser(request));
    const { toHostUser } = this.#options.containerizer.featuresFor(container);
    const owner = toHostUser === undefined ? ids : toHostUser(ids);
    const run = shallowMerge(runIdsOf(request), { access: launchToAuthzObject(request) });
    return { sandboxDir: await this.#options.sandboxes.create(run, owner), owner };
  }

  /**
   * Resolves the owner for a task's directories. Returns undefined, which means the agent's own user, unless `user` is
   * given, user switching is enabled and the agent runs as root.
   */
  async idsOf(user: string | undefined): Promise<UserIds | undefined> {
    const canChown = this.#options.config.switchUser && process.getuid?.() === 0;
    return canChown && user ? this.#users.resolve(user) : undefined;
  }

  /** Issues a token for a custom executor. Tasks get none, because they do not call the agent. */
  #tokenFor({ containerId, executor, framework }: LaunchRequest): Promise<string> | undefined {
    const { executorKey } = this.#options;
    if (executorKey === undefined || executor === undefined) return undefined;
    const ids = { frameworkId: framework.id?.value ?? '', executorId: executor.executor_id.value, containerId };
    return issueExecutorToken(ids, executorKey);
  }

  /** Returns the environment, user and working directory of a task and its checks. */
  processContext(
    request: TaskContainerContext & Pick<LaunchRequest, 'executor'>,
    token?: string,
  ): Pick<ContainerSpec, 'environment' | 'user' | 'workingDir'> {
    const { config, drivers, images } = this.#options;
    const sandboxDir = this.sandboxPath(request);
    const image = images.find(request.containerId)?.runtime;
    const processName = request.executor && drivers?.names.nameFor(request.containerId);
    const machineIp = this.#machineIp();
    const endpoint = this.endpoint();
    return {
      environment: taskEnvironment(
        shallowMerge(request, { config, endpoint, sandboxDir, image, token, processName, machineIp }),
      ),
      user: resolveProcessUser(request),
      workingDir: resolveTaskWorkingDir(request, image),
    };
  }

  sandboxPath(request: TaskContainerContext & Pick<LaunchRequest, 'executor'>): string {
    return this.#options.sandboxes.path(runIdsOf(request));
  }

  #machineIp(): string {
    const { ip } = this.#options.locate();
    if (this.#libprocessIp?.advertised !== ip)
      this.#libprocessIp = { advertised: ip, chosen: chooseLibprocessIp(ip, this.#options.config.ip) };
    return this.#libprocessIp.chosen;
  }

  endpoint(): string {
    const { ip, port } = this.#options.locate();
    return hostAndPort(ip, port);
  }
}

function unsupportedHere(field: string): MesoError {
  return new MesoError('LAUNCH_FAILED', `${field} is not supported by this agent`);
}

function runIdsOf(location: TaskContainerContext & Pick<LaunchRequest, 'executor'>): CreateSandboxRequest {
  const { agentId, containerId, executor, framework, task, within } = location;
  const taskId = task.task_id.value;
  return {
    agentId,
    frameworkId: framework.id?.value ?? '',
    executorId: executor?.executor_id.value ?? within?.executorId ?? taskId,
    containerId,
    parentId: within?.containerId,
    taskId,
  };
}

/**
 * Runs launch steps concurrently, and aborts the rest when one fails. Waits for all steps to stop. Rejects with the
 * first error.
 */
async function runAllOrAbort(
  steps: readonly ((signal: AbortSignal) => Promise<unknown>)[],
  signal: AbortSignal,
): Promise<void> {
  const failure = new AbortController();
  const either = AbortSignal.any([signal, failure.signal]);
  await Promise.all(steps.map((work) => work(either).catch((error: unknown) => failure.abort(error))));
  failure.signal.throwIfAborted();
}
