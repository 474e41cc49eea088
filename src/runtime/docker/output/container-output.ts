/**
 * Copies a container's output into its sandbox. Normally a separate copier process reads a Docker attach connection,
 * and keeps running while the agent is down. If the container has no copier, as after a restart of Docker, the agent
 * reads Docker's log instead.
 */
import { lstat } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { nextBackoffMs } from '../../../base/backoff.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { LOG_NAMES } from '../../sandbox/continuous-log.js';
import { markCursorDataLoss } from '../../sandbox/output-cursor.js';
import type { DockerEngine, EngineContainer } from '../engine/engine.js';
import { isRunning } from '../init-process.js';
import { openSandboxDirectory } from './log-file.js';
import { LogPoller } from './log-poller.js';
import { type CopierOptions, MAX_EXCESS_BYTES, readCopierEnd, startCopier } from './output-copier.js';
import { OutputFiles } from './output-files.js';
import { readOutputProgress } from './output-record.js';

export interface ContainerOutputOptions extends CopierOptions {
  readonly engine: Pick<DockerEngine, 'attach' | 'findContainer' | 'logs'>;
  /** The Docker id or name of the container. */
  readonly container: string;
  readonly logger: Logger;
}

const POLL_INTERVAL_MS = 1_000;
const INITIAL_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 5_000;
/** Consecutive rejected log requests before giving up. Docker rejects every request for an unreadable log. */
const MAX_FAILURES = 5;

/** Attaches to the container and starts its copier. Throws Docker's errors and system errors. */
export async function attachCopier(options: ContainerOutputOptions, hasTerminal: boolean): Promise<void> {
  const connection = await options.engine.attach(options.container, { hasInput: false });
  await startCopier(connection, hasTerminal, options).finally(() => connection.destroy());
}

/** Reports to the attached client, if there is one, that output may be missing. Never rejects. */
export async function flagIncompleteOutput(sandboxDir: string): Promise<void> {
  const sandbox = await openSandboxDirectory(sandboxDir).catch(() => undefined);
  if (sandbox === undefined) return;
  await Promise.allSettled(LOG_NAMES.map((name) => markCursorDataLoss(sandbox, name)));
  await sandbox.close();
}

export class ContainerOutput {
  /** Resolves when all output of the exited container is copied or known to be unavailable. Never rejects. */
  readonly finished: Promise<void>;
  readonly #options: ContainerOutputOptions;
  readonly #closing = new AbortController();
  /** Aborted when the container exits or the agent stops, which ends the pause between two polls. */
  readonly #ending = new AbortController();
  #wasDisconnected = false;

  constructor(options: ContainerOutputOptions) {
    const { container, logger } = options;
    const onGap = (reason: string) =>
      logger.warn({ container, reason }, 'container output may be missing from the sandbox');
    this.#options = { ...options, onGap, signal: this.#closing.signal };
    this.finished = this.#run().catch((error: unknown) => {
      logger.warn({ container, reason: getErrorMessage(error) }, 'failed to write container output to the sandbox');
      return flagIncompleteOutput(options.sandboxDir);
    });
  }

  /** Records the container's exit. Must be called when Docker reports it. */
  async onExited(): Promise<void> {
    const { maxBytes, sandboxDir } = this.#options;
    this.#ending.abort();
    // A file this far above its limit means that the copier is blocked by a slow client, so Docker has discarded the
    // rest of the output.
    const files = await Promise.all(LOG_NAMES.map((name) => lstat(`${sandboxDir}/${name}`).catch(() => undefined)));
    if (files.some((file) => (file?.size ?? 0) >= maxBytes + MAX_EXCESS_BYTES)) await flagIncompleteOutput(sandboxDir);
  }

  /**
   * Records that the attach connection may close before the output is complete. Must be called when a connection to
   * Docker breaks.
   */
  onDisconnected(): void {
    this.#wasDisconnected = true;
  }

  /** Stops watching the output. The container and its copier keep running, and a restarted agent resumes watching. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#ending.abort();
    await this.finished;
  }

  async #run(): Promise<void> {
    const { bootId, recordPath } = this.#options;
    const { signal } = this.#closing;
    for (;;) {
      const copier = (await readOutputProgress(recordPath))?.copier;
      while (copier !== undefined && !signal.aborted && (await isRunning(copier, bootId))) await this.#pause();
      const endedAtMs = await readCopierEnd(recordPath);
      if ((endedAtMs !== undefined && (await this.#hadExitedBy(endedAtMs))) || signal.aborted) return;
      const files = await OutputFiles.open(this.#options, endedAtMs);
      if (await this.#copyLog(files).finally(() => files.close())) return;
      const found = await this.#inspect();
      if (found === undefined || hasExited(found)) return;
      this.#wasDisconnected = false;
      await attachCopier(this.#options, found.Config.Tty);
    }
  }

  /**
   * Whether the container is known to have exited by `atMs`. The end of the attach connection does not prove that,
   * because a stopping Docker daemon closes it too.
   */
  async #hadExitedBy(atMs: number): Promise<boolean> {
    const found = await this.#inspect().catch(() => undefined);
    return (
      !this.#wasDisconnected && found !== undefined && hasExited(found) && Date.parse(found.State.FinishedAt) <= atMs
    );
  }

  /**
   * Copies Docker's log until the container has exited or is removed, or `close` is called. If Docker repeatedly
   * refuses to read the log, reports a gap in the output and returns false.
   */
  async #copyLog(files: OutputFiles): Promise<boolean> {
    const { container, engine } = this.#options;
    const { signal } = this.#closing;
    const poller = new LogPoller(files);
    let delayMs = INITIAL_BACKOFF_MS;
    for (let failures = 0; !signal.aborted;) {
      try {
        // Inspect before reading the log: the read is known to be complete only if the container had already exited.
        const found = await this.#inspect();
        if (found === undefined) break;
        await poller.poll(found, (part) => engine.logs(container, { ...part, hasTerminal: found.Config.Tty }, signal));
        if (hasExited(found)) break;
        delayMs = INITIAL_BACKOFF_MS;
        failures = 0;
        await this.#pause();
      } catch (error) {
        failures = error instanceof MesoError && error.code === 'ENGINE_REFUSED' ? failures + 1 : 0;
        if (failures === MAX_FAILURES) {
          await files.reportGap(
            `the connection to the container was lost, and its log cannot be read: ${getErrorMessage(error)}`,
          );
          return false;
        }
        delayMs = failures > 0 ? INITIAL_BACKOFF_MS * 2 ** failures : nextBackoffMs(delayMs, MAX_BACKOFF_MS);
        await delay(delayMs, undefined, { signal, ref: false }).catch(() => undefined);
      }
    }
    return true;
  }

  #inspect(): Promise<EngineContainer | undefined> {
    return this.#options.engine.findContainer(this.#options.container, this.#closing.signal);
  }

  async #pause(): Promise<void> {
    const { signal } = this.#ending;
    if (signal.aborted) await delay(INITIAL_BACKOFF_MS);
    else await delay(POLL_INTERVAL_MS, undefined, { signal, ref: false }).catch(() => undefined);
  }
}

function hasExited({ State }: EngineContainer): boolean {
  return State.Status === 'exited' || State.Status === 'dead';
}
