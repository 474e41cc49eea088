/**
 * The process of services beside a master: started, watched, started again, and ended with it. Nothing that it does or fails to do delays the
 * master, and nothing that befalls the master leaves it behind (`startTiedWorker`).
 */
import { messageOf } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import type { Shown } from '../../client/renewed-access.js';
import type { AccessRequest } from '../../client/services-access-channel.js';
import type { FromServices, ServicesSettings, ToServices } from '../../client/services-channel.js';
import { type ChildProcess, startTiedWorker } from '../../runtime/process/start-process.js';
import type { ServicesAccess } from './callers/services-access.js';

export interface ServicesChildOptions {
  readonly logger: Logger;
  /** For what it knows; beyond that it ends, and begins anew. */
  readonly memoryBytes: number;
  /** Asked at each start. */
  settings(): Promise<ServicesSettings>;
  /** What shows masters who it is; undefined: the cluster is open. */
  readonly ticket?: (() => Promise<Shown>) | undefined;
  /** Handles authentication requests and audit lines of the process. */
  readonly access?: Pick<ServicesAccess, 'handle'> | undefined;
  /** Its API answers there; after each start. */
  readonly onServing?: ((url: string) => void) | undefined;
  /** Between two questions whether it still answers; for tests. */
  readonly pingIntervalMs?: number | undefined;
  /** Left out: the program itself. */
  readonly startProcess?: ((flags: readonly string[]) => ChildProcess) | undefined;
}

/** Between its end and the next start: doubling, and from the beginning when it has lived for a while. */
const FIRST_DELAY_MS = 200;
const MAX_DELAY_MS = 30_000;
const GOOD_LIFE_MS = 60_000;
/** One that leaves three questions unanswered hangs. */
const PING_INTERVAL_MS = 5_000;
const MAX_UNANSWERED = 3;
/** From its start to the first word: doubled when it has passed, or a machine that is too slow for it would try for ever. */
const START_DEADLINE_MS = 30_000;
const MAX_START_DEADLINE_MS = 240_000;
/** It gives its office back, and tells those who wait. */
const STOP_DEADLINE_MS = 3_000;
/** Offers, heartbeats and links of the master go first. */
const NICENESS = 5;

export class ServicesChild {
  readonly #options: ServicesChildOptions;
  #child: ChildProcess | undefined;
  #startedAtMs = 0;
  #delayMs = FIRST_DELAY_MS;
  #startDeadlineMs = START_DEADLINE_MS;
  #unanswered = 0;
  #restart: NodeJS.Timeout | undefined;
  #watch: NodeJS.Timeout | undefined;
  #isStopping = false;

  constructor(options: ServicesChildOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#isStopping) return;
    this.#startedAtMs = systemClock.now().monotonicMs;
    let child: ChildProcess;
    try {
      child = this.#startProcess();
    } catch (error) {
      this.#onEnded(messageOf(error));
      return;
    }
    this.#child = child;
    child.on('message', (message) => this.#take(message as FromServices));
    child.once('error', (error) => this.#onGone(child, messageOf(error)));
    child.once('exit', (status, signal) => this.#onGone(child, signal ?? `status ${status}`));
    this.#watch = setTimeout(() => {
      this.#startDeadlineMs = Math.min(MAX_START_DEADLINE_MS, 2 * this.#startDeadlineMs);
      this.#kill('it did not start');
    }, this.#startDeadlineMs);
  }

  /** Whatever it has to know by now. One that is away is told at its next start. */
  tell(message: ToServices): void {
    if (this.#child?.connected === true) this.#child.send(message, () => undefined);
  }

  /** Resolves when it has ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    const child = this.#child;
    if (child === undefined) return;
    const ended = new Promise<void>((resolve) => {
      child.once('exit', () => resolve()).once('error', () => resolve());
    });
    this.tell({ kind: 'stop' });
    const deadline = setTimeout(() => child.kill('SIGKILL'), STOP_DEADLINE_MS);
    await ended;
    clearTimeout(deadline);
  }

  #startProcess(): ChildProcess {
    const { memoryBytes, startProcess } = this.#options;
    const flags = [`--max-old-space-size=${Math.floor(memoryBytes / 2 ** 20)}`];
    if (startProcess !== undefined) return startProcess(flags);
    // By its place in the program: this room knows nothing of services.
    return startTiedWorker(import.meta.url, '../../services/services-worker', {
      environment: {},
      flags,
      niceness: NICENESS,
    });
  }

  #take(message: FromServices): void {
    const { logger } = this.#options;
    switch (message.kind) {
      case 'ready':
        void this.#tellSettings();
        this.#pingNowAndThen();
        return;
      case 'pong':
        this.#unanswered = 0;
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

  async #tellSettings(): Promise<void> {
    const child = this.#child;
    const settings = await this.#options.settings();
    // It may have ended meanwhile, and the next one asks itself.
    if (child === this.#child) this.tell({ kind: 'start', settings });
  }

  async #answerAccess(request: AccessRequest): Promise<void> {
    const child = this.#child;
    const reply = await this.#options.access?.handle(request);
    // A restarted process numbers its requests from 1 again, and must not get this reply.
    if (reply !== undefined && child === this.#child) this.tell(reply);
  }

  async #answerTicket(number: number): Promise<void> {
    const ticket = await Promise.resolve(this.#options.ticket?.()).catch((error: unknown) => ({
      error: messageOf(error),
    }));
    this.tell({ kind: 'ticket', number, ticket: ticket ?? { error: 'this cluster gives no tickets' } });
  }

  #pingNowAndThen(): void {
    clearTimeout(this.#watch);
    this.#unanswered = 0;
    this.#watch = setInterval(() => {
      if (this.#unanswered === MAX_UNANSWERED) return this.#kill('it does not answer');
      this.#unanswered += 1;
      this.tell({ kind: 'ping' });
    }, this.#options.pingIntervalMs ?? PING_INTERVAL_MS);
  }

  #kill(reason: string): void {
    this.#options.logger.error({ reason, pid: this.#child?.pid }, 'the process of services is killed');
    this.#child?.kill('SIGKILL');
  }

  /** Once for each. */
  #onGone(child: ChildProcess, reason: string): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    clearTimeout(this.#watch);
    this.#onEnded(reason);
  }

  #onEnded(reason: string): void {
    if (this.#isStopping) return;
    const livedMs = Math.round(systemClock.now().monotonicMs - this.#startedAtMs);
    if (livedMs >= GOOD_LIFE_MS) this.#delayMs = FIRST_DELAY_MS;
    const retryInMs = this.#delayMs;
    this.#delayMs = Math.min(MAX_DELAY_MS, this.#delayMs * 2);
    this.#options.logger.warn({ reason, livedMs, retryInMs }, 'the process of services has ended: it starts again');
    this.#restart = setTimeout(() => this.start(), retryInMs);
  }
}
