/**
 * The lifecycle of one Docker container, from creation to removal.
 *
 * Invariants: a container is never started twice, and its termination is reported once, after all its output is in the
 * sandbox. While Docker is unavailable, it is considered running as long as its init process exists, plus a grace
 * period.
 */
import { rm, stat } from 'node:fs/promises';
import { uptime } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../base/clock.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { SIGKILL, SIGTERM } from '../../base/signals.js';
import type { Logger } from '../../base/system/logger.js';
import type { ContainerSpec, ContainerTermination } from '../containerizer.js';
import { killedTermination } from '../linux/termination.js';
import { sendSignal } from '../process/send-signal.js';
import { containerName } from './container-config.js';
import type { DockerEngine, EngineContainer, EngineContainerConfig } from './engine/engine.js';
import {
  findInitProcess,
  type InitProcessIdentity,
  isRunning,
  loadInitProcess,
  saveInitProcess,
} from './init-process.js';
import {
  attachCopier,
  ContainerOutput,
  type ContainerOutputOptions,
  flagIncompleteOutput,
} from './output/container-output.js';
import { type DockerReconnector, dockerTimeoutSignal, isDockerUnavailable } from './reconnect.js';
import { signalNumberOf } from './signal-number.js';
import { buildDockerTermination } from './termination.js';

export interface DockerContainerDeps {
  readonly engine: DockerEngine;
  readonly reconnector: DockerReconnector;
  /** Aborted when the agent shuts down. Containers keep running. */
  readonly closing: AbortSignal;
  /** An existing directory for container state files. It survives agent restarts and reboots. */
  readonly recordDir: string;
  readonly bootId: string;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Docker warnings that were already logged. Docker repeats them for every container. */
  readonly warnings: Set<string>;
}

/** The container fields that are known without querying Docker. */
type Known = Pick<ContainerSpec, 'containerId' | 'containerInfo' | 'sandboxDir' | 'secretVariables'>;

/** Timeout for starting a container. It allows for a restart of Docker. */
const START_TIMEOUT_MS = 60_000;
/** How long to wait for output after a container exits. Docker is slow to deliver a burst of logs. */
const OUTPUT_TIMEOUT_MS = 120_000;
/** How long to wait for output after a container was killed. */
const KILLED_OUTPUT_TIMEOUT_MS = 10_000;
/** How long to wait for Docker before signalling the init process directly. */
const SIGNAL_TIMEOUT_MS = 10_000;
/** How long to wait for Docker to return and report the exit status after the init process is gone. */
const EXIT_STATUS_TIMEOUT_MS = 300_000;
/** Delay before retrying a query or removal that Docker rejected. */
const ERROR_RETRY_MS = 5_000;
const MAX_REMOVE_ATTEMPTS = 10;
const POLL_INTERVAL_MS = 2_500;
/**
 * Consecutive polls without the init process before Docker is considered hung. Docker needs a moment to report an exit.
 */
const MAX_MISSED_POLLS = 2;

export class DockerContainer {
  readonly containerId: string;
  readonly containerInfo: ContainerSpec['containerInfo'];
  readonly secretVariables: ContainerSpec['secretVariables'];
  readonly sandboxDir: string;
  /** The container's name in Docker. */
  readonly name: string;
  resources: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** The last inspection result. */
  inspected: EngineContainer | undefined;
  readonly #deps: DockerContainerDeps;
  /** Aborted when the container is killed. */
  readonly #killing = new AbortController();
  #output: ContainerOutput | undefined;
  #process: InitProcessIdentity | undefined;
  #exitedAtMs: number | undefined;
  #isOnOtherDaemon = false;

  constructor(
    { containerId, containerInfo, sandboxDir, secretVariables }: Known,
    resources: DockerContainer['resources'],
    deps: DockerContainerDeps,
  ) {
    this.containerId = containerId;
    this.containerInfo = containerInfo;
    this.secretVariables = secretVariables;
    this.sandboxDir = sandboxDir;
    this.name = containerName(containerId);
    this.resources = resources;
    this.#deps = deps;
  }

  /** Throws LAUNCH_FAILED if the container was destroyed during its launch. */
  throwIfKilled(): void {
    if (this.#killing.signal.aborted)
      throw new MesoError('LAUNCH_FAILED', 'the container was destroyed while it was being started');
  }

  async create(config: EngineContainerConfig): Promise<void> {
    const { engine, logger, warnings } = this.#deps;
    const { Warnings } = await engine.create(this.name, config);
    for (const warning of Warnings) {
      if (!warnings.has(warning))
        logger.warn(
          { containerId: this.containerId, warning },
          'the Docker daemon returned a warning while creating a container',
        );
      warnings.add(warning);
    }
    await attachCopier(this.#outputOptions, config.Tty === true).catch((error: unknown) =>
      logger.warn(
        { containerId: this.containerId, reason: getErrorMessage(error) },
        "cannot attach to a Docker container; copying its output from Docker's log instead",
      ),
    );
  }

  /**
   * Starts the container. If the response is lost, inspects it before retrying, because it may already have run and
   * exited.
   */
  async start(): Promise<EngineContainer> {
    const { reconnector, closing, engine } = this.#deps;
    const signal = AbortSignal.any([this.#killing.signal, closing, dockerTimeoutSignal(START_TIMEOUT_MS)]);
    for (;;) {
      await engine.start(this.name).catch((error: unknown) => {
        if (!isDockerUnavailable(error)) throw error;
      });
      const inspected = await reconnector.retryWhileUnavailable(() => engine.findContainer(this.name), signal);
      if (inspected === undefined)
        throw new MesoError('LAUNCH_FAILED', 'the Docker container was removed externally during launch');
      this.inspected = inspected;
      if (inspected.State.Status === 'created') continue;
      await this.#recordProcess(inspected);
      return inspected;
    }
  }

  /**
   * Recovers the container after an agent restart. Returns a termination if it never started or its outcome is unknown,
   * and undefined if it runs or its exit will be reported later. If Docker does not respond before `timeout` aborts,
   * the container is assumed to run.
   */
  async recover(timeout: AbortSignal): Promise<ContainerTermination | undefined> {
    const { reconnector, bootId, clock, logger } = this.#deps;
    const { containerId } = this;
    this.#process = await loadInitProcess(this.#processPath);
    try {
      this.inspected = await reconnector.retryWhileUnavailable(() => this.#find(timeout), timeout);
    } catch (error) {
      logger.warn(
        { containerId, reason: getErrorMessage(error) },
        'cannot inspect a Docker container during recovery; assuming that it is still running',
      );
      return undefined;
    }
    if (this.inspected?.State.Running === true) await this.#recordProcess(this.inspected);
    const nowMs = clock.now().unixMs;
    const termination = buildDockerTermination(containerId, this.inspected, { nowMs, wasKilled: false });
    if (termination.startedAtMs === undefined) return termination;
    const wasRebooted = this.#process !== undefined && this.#process.bootId !== bootId;
    if (!wasRebooted || (termination.finishedAtMs ?? 0) < nowMs - 1000 * uptime()) return undefined;
    // Docker found the container dead after a reboot and does not know why. Its log is still available.
    await this.#beginOutput();
    return { containerId };
  }

  /**
   * Resolves when the container has exited and its output has been copied to the sandbox or timed out. Rejects on agent
   * shutdown.
   */
  async end(): Promise<ContainerTermination> {
    const { clock, closing } = this.#deps;
    await this.#beginOutput();
    const hasExitStatus = await this.#awaitExit();
    if (hasExitStatus) await this.#awaitOutput();
    closing.throwIfAborted();
    const wasKilled = this.#killing.signal.aborted;
    if (hasExitStatus)
      return buildDockerTermination(this.containerId, this.inspected, { nowMs: clock.now().unixMs, wasKilled });
    return wasKilled
      ? killedTermination(this.containerId, undefined)
      : { containerId: this.containerId, cause: 'the Docker daemon is not responding', failureCause: 'docker-engine' };
  }

  /** Signals the container. SIGTERM is replaced with the image's stop signal. */
  async signal(signalNumber: number): Promise<void> {
    const stopSignal = signalNumber === SIGTERM ? this.inspected?.Config.StopSignal : undefined;
    await this.#send(stopSignal || signalNumber);
  }

  async kill(): Promise<void> {
    this.#killing.abort();
    await this.#send(SIGKILL);
  }

  /** Removes the container and its state files, once its output is copied and Docker is available. */
  async remove(): Promise<void> {
    await this.#output?.finished;
    await removeContainer(this.#reference, this.#deps);
    await Promise.all([this.#recordPath, this.#processPath].map((path) => rm(path, { force: true })));
  }

  /** Stops watching the output. The container keeps running. */
  async close(): Promise<void> {
    await this.#output?.close();
  }

  /** Identifies the container in API calls. The id is preferred, because a container can be renamed. */
  get #reference(): string {
    return this.inspected?.Id ?? this.name;
  }

  get #recordPath(): string {
    return `${this.#deps.recordDir}/${this.containerId}`;
  }

  get #processPath(): string {
    return `${this.#recordPath}.process`;
  }

  /** Signals the init process through Docker, or directly if Docker is unavailable. */
  async #send(signal: number | string): Promise<void> {
    const { bootId, engine } = this.#deps;
    const first = this.#process;
    try {
      if (this.#isOnOtherDaemon) throw new MesoError('ENGINE_AWAY', 'the container belongs to another Docker daemon');
      await engine.signal(this.#reference, signal, first && dockerTimeoutSignal(SIGNAL_TIMEOUT_MS));
    } catch (error) {
      const signalNumber = signalNumberOf(signal);
      if (!isDockerUnavailable(error) || first === undefined || signalNumber === undefined) throw error;
      if (await isRunning(first, bootId)) sendSignal(first.pid, signalNumber);
    }
  }

  async #awaitOutput(): Promise<void> {
    // Do not wait if the container never started: it has no output, and Docker keeps the attach connection open until
    // the container is removed.
    if (this.inspected?.State.Status === 'created') return this.close();
    const { closing } = this.#deps;
    const killed = this.#killing.signal;
    await this.#output?.onExited();
    const finished = this.#output?.finished.then(() => true);
    const wait = (ms: number, signal: AbortSignal) =>
      Promise.race([finished, delay(ms, false, { signal, ref: false }).catch(() => false)]);
    let isComplete = await wait(OUTPUT_TIMEOUT_MS, AbortSignal.any([closing, killed]));
    if (killed.aborted) isComplete = await wait(KILLED_OUTPUT_TIMEOUT_MS, closing);
    if (isComplete === false && !closing.aborted) await flagIncompleteOutput(this.sandboxDir);
  }

  /** Inspects the container. Throws ENGINE_AWAY if its process still runs but this Docker daemon cannot find it. */
  async #find(signal?: AbortSignal): Promise<EngineContainer | undefined> {
    const { bootId, engine } = this.#deps;
    const inspected = await engine.findContainer(this.#reference, signal);
    this.#isOnOtherDaemon =
      inspected === undefined && this.#process !== undefined && (await isRunning(this.#process, bootId));
    if (this.#isOnOtherDaemon)
      throw new MesoError(
        'ENGINE_AWAY',
        `the container ${this.name} is running, but the Docker daemon cannot find it: restore the container's name, or the agent's previous --docker-socket`,
      );
    return inspected;
  }

  async #recordProcess(inspected: EngineContainer): Promise<void> {
    const process = await findInitProcess(inspected, this.#deps.bootId);
    if (process === undefined) return;
    this.#process = process;
    this.#exitedAtMs = undefined;
    await saveInitProcess(this.#processPath, process);
  }

  async #beginOutput(): Promise<void> {
    const owner = await stat(this.sandboxDir).catch(() => undefined);
    if (!this.#deps.closing.aborted) this.#output ??= new ContainerOutput({ ...this.#outputOptions, owner });
  }

  get #outputOptions(): ContainerOutputOptions {
    const { bootId, engine, logger, maxLogFiles: oldFiles, maxLogSizeBytes: maxBytes } = this.#deps;
    const paths = { sandboxDir: this.sandboxDir, recordPath: this.#recordPath, processPath: this.#processPath };
    return { ...paths, bootId, container: this.#reference, engine, logger, maxBytes, oldFiles };
  }

  /** Waits for the container to exit. Returns false if Docker never came back to report the exit status. */
  async #awaitExit(): Promise<boolean> {
    const { closing, logger } = this.#deps;
    for (;;) {
      try {
        // The container has not been inspected yet if Docker was unavailable when the agent started.
        if (this.inspected === undefined) await this.#refresh();
        do await this.#withRetry((engine) => this.#waitForExit(engine));
        while (await this.#refresh());
        return true;
      } catch (error) {
        closing.throwIfAborted();
        if (isDockerUnavailable(error)) return false;
        logger.warn(
          { containerId: this.containerId, reason: getErrorMessage(error) },
          'cannot get the state of a container from the Docker daemon; retrying',
        );
      }
      await delay(ERROR_RETRY_MS, undefined, { signal: closing });
    }
  }

  /** Waits for Docker to report the exit. If the process is gone and Docker stays silent, throws ENGINE_AWAY. */
  async #waitForExit(engine: DockerEngine): Promise<void> {
    const unreportedExit = new AbortController();
    let missedPolls = 0;
    const poll = async () => {
      const isAlive = this.#process === undefined || (await isRunning(this.#process, this.#deps.bootId));
      missedPolls = isAlive ? 0 : missedPolls + 1;
      if (missedPolls === MAX_MISSED_POLLS)
        unreportedExit.abort(
          new MesoError('ENGINE_AWAY', 'the container has exited, but the Docker daemon has not reported it'),
        );
    };
    const timer = setInterval(() => void poll(), POLL_INTERVAL_MS).unref();
    try {
      await engine.waitForExit(this.#reference, AbortSignal.any([this.#deps.closing, unreportedExit.signal]));
    } catch (error) {
      if (!unreportedExit.signal.aborted) this.#output?.onDisconnected();
      throw error;
    } finally {
      clearInterval(timer);
    }
  }

  /** Refreshes the container's state and returns whether it is running. */
  async #refresh(): Promise<boolean> {
    this.inspected = await this.#withRetry(() => this.#find());
    if (this.inspected?.State.Running !== true) return false;
    // The init process changes if the container was restarted externally.
    await this.#recordProcess(this.inspected);
    return true;
  }

  #withRetry<T>(request: (engine: DockerEngine) => Promise<T>): Promise<T> {
    const { reconnector, closing, engine } = this.#deps;
    return reconnector.retryWhileUnavailable(
      () => request(engine),
      closing,
      () => this.#isLost(),
    );
  }

  async #isLost(): Promise<boolean> {
    const { bootId, clock } = this.#deps;
    if (this.#process === undefined) return false;
    if (await isRunning(this.#process, bootId)) return false;
    const nowMs = clock.now().monotonicMs;
    this.#exitedAtMs ??= nowMs;
    return this.#killing.signal.aborted || nowMs - this.#exitedAtMs > EXIT_STATUS_TIMEOUT_MS;
  }
}

/** Removes a container, with retries. If Docker keeps refusing, the container is left for the next agent start. */
export async function removeContainer(
  name: string,
  { reconnector, closing, engine, logger }: Pick<DockerContainerDeps, 'reconnector' | 'closing' | 'engine' | 'logger'>,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await reconnector.retryWhileUnavailable(() => engine.remove(name), closing);
    } catch (error) {
      if (closing.aborted) return;
      if (tries === MAX_REMOVE_ATTEMPTS) {
        logger.warn(
          { container: name, reason: getErrorMessage(error) },
          'failed to remove a terminated Docker container; giving up',
        );
        return;
      }
    }
    await delay(ERROR_RETRY_MS, undefined, { signal: closing, ref: false }).catch(() => undefined);
  }
}
