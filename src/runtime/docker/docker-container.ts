/**
 * One container of a Docker engine, from its creation until nothing is left of it.
 *
 * Invariants: it is never started twice; its end is known once, when all that it wrote is in its sandbox. While no engine answers it is taken to run, as
 * long as its first process is seen, and some time longer.
 */
import { rm, stat } from 'node:fs/promises';
import { uptime } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../base/clock.js';
import { MesoError, messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import type { ContainerSpec, ContainerTermination } from '../containerizer.js';
import { sendSignal } from '../process/send-signal.js';
import { killedTermination } from '../termination.js';
import { containerName } from './container-config.js';
import type { Engine, EngineContainer, EngineContainerConfig } from './engine/engine.js';
import { type EngineAbsence, isAway, patienceOf } from './engine-absence.js';
import {
  type FirstProcess,
  findFirstProcess,
  isRunning,
  keepFirstProcess,
  recallFirstProcess,
} from './first-process.js';
import { ContainerOutput } from './output/container-output.js';
import { flagIncompleteOutput, hasAttachedClient } from './output/streamed-output.js';
import { signalNumberOf } from './signal-number.js';
import { ProgramConnection } from './streams/program-connection.js';
import { terminationOf } from './termination.js';

export interface DockerContainerSurroundings {
  readonly engine: Engine;
  readonly absence: EngineAbsence;
  /** Aborted when the agent ends; containers go on. */
  readonly closing: AbortSignal;
  /** For what is written down of containers; survives agents and reboots. Exists. */
  readonly recordDir: string;
  readonly bootId: string;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Of the engine, which has them for each container: they were told. */
  readonly warnings: Set<string>;
}

/** What is known of it without its engine. */
type Known = Pick<ContainerSpec, 'containerId' | 'containerInfo' | 'sandboxDir'>;

/** An engine may restart while it starts a container. */
const START_PATIENCE_MS = 60_000;
/** After the end of a container: an engine takes long to hand out what was written in a moment. */
const OUTPUT_PATIENCE_MS = 120_000;
/** Of somebody who wants it gone. */
const KILLED_OUTPUT_PATIENCE_MS = 10_000;
/** With a signal that can be given without the engine. */
const SIGNAL_PATIENCE_MS = 10_000;
/** After its first process is gone: an engine that comes back knows how it ended. */
const END_PATIENCE_MS = 300_000;
/** Between two questions that an engine refuses to answer, or a removal that it refuses. */
const REFUSAL_PAUSE_MS = 5_000;
const MAX_REMOVALS = 10;
const LOOK_INTERVAL_MS = 2_500;
/** In a row: an engine needs a moment to tell. */
const MAX_UNSEEN = 2;
const SIGTERM = 15;
const SIGKILL = 9;

export class DockerContainer {
  readonly containerId: string;
  readonly containerInfo: ContainerSpec['containerInfo'];
  readonly sandboxDir: string;
  /** As the engine knows it. */
  readonly name: string;
  resources: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** As it was last seen. */
  found: EngineContainer | undefined;
  readonly #surroundings: DockerContainerSurroundings;
  /** Aborted: it is to be no more. */
  readonly #killing = new AbortController();
  #output: ContainerOutput | undefined;
  #process: FirstProcess | undefined;
  #goneAtMs: number | undefined;
  #isElsewhere = false;
  #isLaunching = false;

  constructor(
    { containerId, containerInfo, sandboxDir }: Known,
    resources: DockerContainer['resources'],
    surroundings: DockerContainerSurroundings,
  ) {
    this.containerId = containerId;
    this.containerInfo = containerInfo;
    this.sandboxDir = sandboxDir;
    this.name = containerName(containerId);
    this.resources = resources;
    this.#surroundings = surroundings;
  }

  /** LAUNCH_FAILED: nobody wants it any more. */
  throwIfKilled(): void {
    if (this.#killing.signal.aborted)
      throw new MesoError('LAUNCH_FAILED', 'the container was destroyed while it was being started');
  }

  async create(config: EngineContainerConfig): Promise<void> {
    const { engine, logger, warnings } = this.#surroundings;
    this.#isLaunching = true;
    const { Warnings } = await engine.create(this.name, config);
    for (const warning of Warnings) {
      if (!warnings.has(warning)) logger.warn({ containerId: this.containerId, warning }, 'the Docker engine warns');
      warnings.add(warning);
    }
    if (!(await hasAttachedClient(this.sandboxDir))) return;
    const socket = await engine.attach(this.name, { hasInput: false });
    await this.#beginOutput(new ProgramConnection(socket, config.Tty === true));
  }

  /** Where the answer to a start was lost, it is looked at: it may have run and ended already. */
  async start(): Promise<EngineContainer> {
    const { absence, closing, engine } = this.#surroundings;
    const signal = AbortSignal.any([this.#killing.signal, closing, patienceOf(START_PATIENCE_MS)]);
    for (;;) {
      await engine.start(this.name).catch((error: unknown) => {
        if (!isAway(error)) throw error;
      });
      const found = await absence.untilAnswered(() => engine.findContainer(this.name), signal);
      if (found === undefined) throw new MesoError('LAUNCH_FAILED', 'somebody removed the container from the engine');
      this.found = found;
      if (found.State.Status === 'created') continue;
      await this.#noteProcess(found);
      return found;
    }
  }

  /**
   * After a restart of the agent. Returns how it ended if there is no more to come of it: it never began, or nobody knows; undefined: it runs, or its
   * end is to be told. `patience`: how long to wait for the engine; where it does not come, the container is taken to run.
   */
  async recover(patience: AbortSignal): Promise<ContainerTermination | undefined> {
    const { absence, bootId, clock, logger } = this.#surroundings;
    const { containerId } = this;
    this.#process = await recallFirstProcess(this.#processPath);
    try {
      this.found = await absence.untilAnswered(() => this.#find(patience), patience);
    } catch (error) {
      logger.warn({ containerId, reason: messageOf(error) }, 'nobody knows yet what became of a container');
      return undefined;
    }
    if (this.found?.State.Running === true) await this.#noteProcess(this.found);
    const nowMs = clock.now().unixMs;
    const termination = terminationOf(containerId, this.found, { nowMs, wasKilled: false });
    if (termination.startedAtMs === undefined) return termination;
    const wasBooted = this.#process !== undefined && this.#process.bootId !== bootId;
    if (!wasBooted || (termination.finishedAtMs ?? 0) < nowMs - 1000 * uptime()) return undefined;
    // The engine found it dead after the boot, and does not know of what. It still has what was written.
    await this.#beginOutput();
    return { containerId };
  }

  /** Settles when it has ended and all that it wrote is in its sandbox, or takes too long to get there. Rejects when the agent ends. */
  async end(): Promise<ContainerTermination> {
    const { clock, closing } = this.#surroundings;
    this.#isLaunching = false;
    await this.#beginOutput();
    const wasSeen = await this.#awaitEnd();
    if (wasSeen) await this.#awaitOutput();
    closing.throwIfAborted();
    const wasKilled = this.#killing.signal.aborted;
    if (wasSeen) return terminationOf(this.containerId, this.found, { nowMs: clock.now().unixMs, wasKilled });
    return wasKilled
      ? killedTermination(this.containerId, undefined)
      : { containerId: this.containerId, cause: 'the Docker engine does not answer', failureCause: 'docker-engine' };
  }

  /** What an image calls its stop signal stands for SIGTERM. */
  async signal(signalNumber: number): Promise<void> {
    const stopSignal = signalNumber === SIGTERM ? this.found?.Config.StopSignal : undefined;
    await this.#send(stopSignal || signalNumber);
  }

  async kill(): Promise<void> {
    this.#killing.abort();
    await this.#send(SIGKILL);
  }

  /** Nothing is left of it, once all that it wrote is in its sandbox and the engine answers. */
  async remove(): Promise<void> {
    // After a failed launch, an attach connection stays open until the container is removed.
    await (this.#isLaunching ? this.#output?.close() : this.#output?.finished);
    await removeContainer(this.#reference, this.#surroundings);
    await Promise.all([this.#recordPath, this.#processPath].map((path) => rm(path, { force: true })));
  }

  /** The container goes on. */
  async close(): Promise<void> {
    await this.#output?.close();
  }

  /** For the engine: somebody may have given it another name. */
  get #reference(): string {
    return this.found?.Id ?? this.name;
  }

  get #recordPath(): string {
    return `${this.#surroundings.recordDir}/${this.containerId}`;
  }

  get #processPath(): string {
    return `${this.#recordPath}.process`;
  }

  /** An engine gives signals to the first process. While it is away, that is done here. */
  async #send(signal: number | string): Promise<void> {
    const { bootId, engine } = this.#surroundings;
    const first = this.#process;
    try {
      if (this.#isElsewhere) throw new MesoError('ENGINE_AWAY', 'another Docker engine has the container');
      await engine.signal(this.#reference, signal, first && patienceOf(SIGNAL_PATIENCE_MS));
    } catch (error) {
      const signalNumber = signalNumberOf(signal);
      if (!isAway(error) || first === undefined || signalNumber === undefined) throw error;
      if (await isRunning(first, bootId)) sendSignal(first.pid, signalNumber);
    }
  }

  async #awaitOutput(): Promise<void> {
    const { closing } = this.#surroundings;
    const killed = this.#killing.signal;
    this.#output?.onExited();
    const finished = this.#output?.finished.then(() => true);
    const wait = (ms: number, signal: AbortSignal) =>
      Promise.race([finished, delay(ms, false, { signal, ref: false }).catch(() => false)]);
    let isComplete = await wait(OUTPUT_PATIENCE_MS, AbortSignal.any([closing, killed]));
    if (killed.aborted) isComplete = await wait(KILLED_OUTPUT_PATIENCE_MS, closing);
    if (isComplete === false && !closing.aborted) await flagIncompleteOutput(this.sandboxDir);
  }

  /** Throws ENGINE_AWAY where the engine is another than the one that has it: what that made goes on. */
  async #find(signal?: AbortSignal): Promise<EngineContainer | undefined> {
    const { bootId, engine } = this.#surroundings;
    const found = await engine.findContainer(this.#reference, signal);
    this.#isElsewhere = found === undefined && this.#process !== undefined && (await isRunning(this.#process, bootId));
    if (this.#isElsewhere)
      throw new MesoError(
        'ENGINE_AWAY',
        `this Docker engine does not know ${this.name}, which runs: give it its name back, or the agent the --docker-socket of before`,
      );
    return found;
  }

  async #noteProcess(found: EngineContainer): Promise<void> {
    const process = await findFirstProcess(found, this.#surroundings.bootId);
    if (process === undefined) return;
    this.#process = process;
    this.#goneAtMs = undefined;
    await keepFirstProcess(this.#processPath, process);
  }

  async #beginOutput(connection?: ProgramConnection): Promise<void> {
    const { bootId, closing, engine, logger, maxLogFiles, maxLogSizeBytes } = this.#surroundings;
    const owner = await stat(this.sandboxDir).catch(() => undefined);
    if (closing.aborted) return connection?.close();
    this.#output ??= new ContainerOutput({
      engine,
      container: this.#reference,
      sandboxDir: this.sandboxDir,
      owner,
      maxBytes: maxLogSizeBytes,
      oldFiles: maxLogFiles,
      recordPath: this.#recordPath,
      logger,
      connection,
      // Docker discards the output that it has not passed on two seconds after the container's exit.
      mustDrain: async () => this.#process === undefined || !(await isRunning(this.#process, bootId)),
    });
  }

  /** False: its engine did not come back to tell how it ended. */
  async #awaitEnd(): Promise<boolean> {
    const { closing, logger } = this.#surroundings;
    for (;;) {
      try {
        // An engine that was away when the agent started has yet to show it.
        if (this.found === undefined) await this.#look();
        do await this.#ask((engine) => this.#waitForEnd(engine));
        while (await this.#look());
        return true;
      } catch (error) {
        closing.throwIfAborted();
        if (isAway(error)) return false;
        logger.warn(
          { containerId: this.containerId, reason: messageOf(error) },
          'the Docker engine does not tell of a container',
        );
      }
      await delay(REFUSAL_PAUSE_MS, undefined, { signal: closing });
    }
  }

  /** An engine that is there and says nothing is as good as away once the process is gone. */
  async #waitForEnd(engine: Engine): Promise<void> {
    const silence = new AbortController();
    let unseen = 0;
    const look = async () => {
      const isSeen = this.#process === undefined || (await isRunning(this.#process, this.#surroundings.bootId));
      unseen = isSeen ? 0 : unseen + 1;
      if (unseen === MAX_UNSEEN)
        silence.abort(new MesoError('ENGINE_AWAY', 'the Docker engine does not tell that a container has ended'));
    };
    const timer = setInterval(() => void look(), LOOK_INTERVAL_MS).unref();
    try {
      await engine.waitForEnd(this.#reference, AbortSignal.any([this.#surroundings.closing, silence.signal]));
    } catch (error) {
      if (!silence.signal.aborted) this.#output?.onDisconnected();
      throw error;
    } finally {
      clearInterval(timer);
    }
  }

  /** Returns whether it runs. */
  async #look(): Promise<boolean> {
    this.found = await this.#ask(() => this.#find());
    if (this.found?.State.Running !== true) return false;
    // Another one if somebody has started it again.
    await this.#noteProcess(this.found);
    return true;
  }

  #ask<T>(question: (engine: Engine) => Promise<T>): Promise<T> {
    const { absence, closing, engine } = this.#surroundings;
    return absence.untilAnswered(
      () => question(engine),
      closing,
      () => this.#isLost(),
    );
  }

  async #isLost(): Promise<boolean> {
    const { bootId, clock } = this.#surroundings;
    if (this.#process === undefined) return false;
    if (await isRunning(this.#process, bootId)) return false;
    const nowMs = clock.now().monotonicMs;
    this.#goneAtMs ??= nowMs;
    return this.#killing.signal.aborted || nowMs - this.#goneAtMs > END_PATIENCE_MS;
  }
}

/** One that an engine does not give up now is left to the next agent. */
export async function removeContainer(
  name: string,
  { absence, closing, engine, logger }: Pick<DockerContainerSurroundings, 'absence' | 'closing' | 'engine' | 'logger'>,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await absence.untilAnswered(() => engine.remove(name), closing);
    } catch (error) {
      if (closing.aborted) return;
      if (tries === MAX_REMOVALS) {
        logger.warn(
          { container: name, reason: messageOf(error) },
          'the Docker engine keeps a container that has ended',
        );
        return;
      }
    }
    await delay(REFUSAL_PAUSE_MS, undefined, { signal: closing, ref: false }).catch(() => undefined);
  }
}
