/**
 * Supervises the services subprocess: starts, health-checks, restarts and stops it. It can never block the master, and
 * never outlives it (`startWorkerTiedToParent`).
 */

import { nextBackoffMs } from '../../base/backoff.js';
import { getErrorMessage } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { servicesHeapFlags } from '../../base/system/heap-flags.js';
import type { Logger } from '../../base/system/logger.js';
import type { ExpiringAuthorization } from '../../client/renewed-access.js';
import type { AccessMessageFromServices } from '../../client/services-access-channel.js';
import type { MessageFromServices, MessageToServices, ServicesSettings } from '../../client/services-channel.js';
import type { ChildProcess } from '../../runtime/process/start-process.js';
import { startWorkerTiedToParent } from '../../runtime/process/tied-process.js';
import type { ServicesAccessHandler } from './auth/services-access.js';

export interface ServicesSupervisorOptions {
  readonly logger: Logger;
  /** The subprocess's heap limit. Beyond it, the process exits and is restarted. */
  readonly memoryBytes: number;
  /** Returns the settings. Called on every start. */
  settings(): Promise<ServicesSettings>;
  /** Issues a ticket with which the subprocess authenticates to the masters. Undefined in an open cluster. */
  readonly ticket?: (() => Promise<ExpiringAuthorization>) | undefined;
  /** Handles authentication requests and audit lines of the process. */
  readonly access?: Pick<ServicesAccessHandler, 'handle'> | undefined;
  /** Called with the API's URL after every start. */
  readonly onServing?: ((url: string) => void) | undefined;
  /** Overrides the health-check interval, for tests. */
  readonly pingIntervalMs?: number | undefined;
  /** Overrides how the process is spawned. The default runs the services worker. */
  readonly startProcess?: ((flags: readonly string[]) => ChildProcess) | undefined;
}

/** Initial restart delay. It doubles with each restart, and resets once the process has run for `STABLE_UPTIME_MS`. */
const FIRST_DELAY_MS = 200;
const MAX_DELAY_MS = 30_000;
const STABLE_UPTIME_MS = 60_000;
/**
 * Health-check interval. The process is considered hung after three missed pings, plus any extra time that it has
 * requested with `graceMs`.
 */
const PING_INTERVAL_MS = 5_000;
const MAX_UNANSWERED = 3;
/**
 * Timeout for the `ready` message. It doubles after each expiry, so that a slow machine does not restart the process
 * forever.
 */
const START_DEADLINE_MS = 30_000;
const MAX_START_DEADLINE_MS = 240_000;
/** Grace period for the process to release its lease and respond to pending requests. */
const STOP_DEADLINE_MS = 3_000;
/** Lowers the subprocess's CPU priority in favour of the master's offers, heartbeats and links. */
const NICENESS = 5;

export class ServicesProcessSupervisor {
  readonly #options: ServicesSupervisorOptions;
  #child: ChildProcess | undefined;
  #startedAtMs = 0;
  #delayMs = FIRST_DELAY_MS;
  #startDeadlineMs = START_DEADLINE_MS;
  #pingsLeft = 0;
  #restart: NodeJS.Timeout | undefined;
  #watch: NodeJS.Timeout | undefined;
  #isStopping = false;

  constructor(options: ServicesSupervisorOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#isStopping) return;
    this.#startedAtMs = systemClock.now().monotonicMs;
    let child: ChildProcess;
    try {
      child = this.#startProcess();
    } catch (error) {
      this.#onEnded(getErrorMessage(error));
      return;
    }
    this.#child = child;
    child.on('message', (message) => this.#onMessage(message as MessageFromServices));
    child.once('error', (error) => this.#onGone(child, getErrorMessage(error)));
    child.once('exit', (status, signal) => this.#onGone(child, signal ?? `status ${status}`));
    this.#watch = setTimeout(() => {
      this.#startDeadlineMs = nextBackoffMs(this.#startDeadlineMs, MAX_START_DEADLINE_MS);
      this.#kill('startup timed out');
    }, this.#startDeadlineMs);
  }

  /** Sends a message if the process is running. A restarted process gets the current state with its settings. */
  send(message: MessageToServices): void {
    if (this.#child?.connected === true) this.#child.send(message, () => undefined);
  }

  /** Stops the process and resolves when it has exited. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    const child = this.#child;
    if (child === undefined) return;
    const ended = new Promise<void>((resolve) => {
      child.once('exit', () => resolve()).once('error', () => resolve());
    });
    this.send({ kind: 'stop' });
    const deadline = setTimeout(() => child.kill('SIGKILL'), STOP_DEADLINE_MS);
    await ended;
    clearTimeout(deadline);
  }

  #startProcess(): ChildProcess {
    const { memoryBytes, startProcess } = this.#options;
    const flags = servicesHeapFlags(memoryBytes);
    if (startProcess !== undefined) return startProcess(flags);
    // Refer to the worker by path, because this layer must not import services.
    return startWorkerTiedToParent(import.meta.url, '../../services/services-worker', {
      environment: {},
      flags,
      niceness: NICENESS,
    });
  }

  #onMessage(message: MessageFromServices): void {
    const { logger } = this.#options;
    switch (message.kind) {
      case 'ready':
        void this.#sendSettings();
        this.#startPinging();
        return;
      case 'pong':
        this.#pingsLeft = MAX_UNANSWERED + Math.ceil((message.graceMs ?? 0) / PING_INTERVAL_MS);
        return;
      case 'serving':
        this.#options.onServing?.(message.url);
        return;
      case 'ticket':
        void this.#answerTicket(message.number);
        return;
      case 'authenticate':
      case 'audit':
        void this.#answerAccess(message);
        return;
      case 'log':
        logger[message.level](message.fields, message.message);
    }
  }

  async #sendSettings(): Promise<void> {
    const child = this.#child;
    const settings = await this.#options.settings();
    // The process may have exited in the meantime. Its replacement requests its own settings.
    if (child === this.#child) this.send({ kind: 'start', settings });
  }

  async #answerAccess(request: AccessMessageFromServices): Promise<void> {
    const child = this.#child;
    const reply = await this.#options.access?.handle(request);
    // A restarted process numbers its requests from 1 again, and must not get this reply.
    if (reply !== undefined && child === this.#child) this.send(reply);
  }

  async #answerTicket(number: number): Promise<void> {
    const ticket = await Promise.resolve(this.#options.ticket?.()).catch((error: unknown) => ({
      error: getErrorMessage(error),
    }));
    this.send({ kind: 'ticket', number, ticket: ticket ?? { error: 'this cluster does not issue tickets' } });
  }

  #startPinging(): void {
    clearTimeout(this.#watch);
    this.#pingsLeft = MAX_UNANSWERED;
    this.#watch = setInterval(() => {
      if (this.#pingsLeft === 0) return this.#kill('no response to pings');
      this.#pingsLeft -= 1;
      this.send({ kind: 'ping' });
    }, this.#options.pingIntervalMs ?? PING_INTERVAL_MS);
  }

  #kill(reason: string): void {
    this.#options.logger.error({ reason, pid: this.#child?.pid }, 'killing the services process');
    this.#child?.kill('SIGKILL');
  }

  /** Handles a process's exit or error, at most once per process. */
  #onGone(child: ChildProcess, reason: string): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    clearTimeout(this.#watch);
    this.#onEnded(reason);
  }

  #onEnded(reason: string): void {
    if (this.#isStopping) return;
    const livedMs = Math.round(systemClock.now().monotonicMs - this.#startedAtMs);
    if (livedMs >= STABLE_UPTIME_MS) this.#delayMs = FIRST_DELAY_MS;
    const retryInMs = this.#delayMs;
    this.#delayMs = nextBackoffMs(this.#delayMs, MAX_DELAY_MS);
    this.#options.logger.warn({ reason, livedMs, retryInMs }, 'the services process exited; restarting it');
    this.#restart = setTimeout(() => this.start(), retryInMs);
  }
}
