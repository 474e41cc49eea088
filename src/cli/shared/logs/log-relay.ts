/**
 * Streams a task's stdout and stderr while it runs, and drains them after it terminates. A temporarily unreachable
 * agent delays output but does not lose it.
 */

import { BackOff } from '../../../base/backoff.js';
import { getErrorMessage, isNotFound, MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import { LogFollower } from '../../../client/log-follower.js';
import { type AgentFileClient, createFileSource } from '../../../client/relocating-agent-client.js';
import { AttachedLogReader } from './attached-log.js';

export interface LogRelayOptions {
  readonly agent: AgentFileClient;
  /** The sandbox path, as returned by `sandboxPath`. */
  readonly sandbox: string;
  /** The streams to copy. Defaults to both. */
  readonly names?: readonly ('stdout' | 'stderr')[] | undefined;
  /** Existing followers to resume. Streams without one are read from the start. */
  readonly starts?: Readonly<Partial<Record<'stdout' | 'stderr', Pick<LogFollower, 'step'>>>> | undefined;
  /** True for the client that launched the task. The task then waits for it instead of losing output. */
  readonly isAttached?: boolean | undefined;
  /** Number of concurrent relays, by default 1. With more relays, each polls less often. */
  readonly readers?: number | undefined;
  /** Consumes a chunk and resolves when it is ready for the next. */
  readonly write: (stream: 'stdout' | 'stderr', data: Uint8Array) => Promise<void>;
  /** Receives warnings about missing output. */
  readonly warn: (text: string) => void;
  /** Called if the agent keeps denying access. Without it, the relay retries until the task ends. */
  readonly onDenied?: ((error: MesoError) => void) | undefined;
}

const ACTIVE_POLL_MS = 60;
const IDLE_POLL_MS = 250;
/** Up to this many relays poll at the full rate. */
const MAX_FULL_RATE_READERS = 5;
/** Time without output after which polling slows down. */
const IDLE_AFTER_MS = 2_000;
/** How long to retry an unreachable agent for the remaining output of a terminated task. */
const DRAIN_DEADLINE_MS = 15_000;
/** Number of access denials before `onDenied` is called. A recovering agent may deny access briefly. */
const MAX_DENIALS = 5;
const RETRY = { firstMs: 100, maxMs: 2_000 };

export class LogRelay {
  readonly #options: LogRelayOptions;
  readonly #ended = new AbortController();
  readonly #stopping = new AbortController();
  readonly #copies: Promise<unknown>;
  #hasLost = false;

  /** Starts copying immediately. */
  constructor(options: LogRelayOptions) {
    this.#options = options;
    this.#copies = Promise.all((options.names ?? ['stdout', 'stderr']).map((name) => this.#copy(name)));
  }

  /** Whether any of the task's output is missing. */
  get hasLost(): boolean {
    return this.#hasLost;
  }

  /** Call this when the task has terminated. Resolves when all output is written or reported as missing. */
  async drain(): Promise<void> {
    this.#ended.abort();
    await this.#copies;
  }

  /** Stops without reading the remaining output. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.drain();
  }

  async #copy(name: 'stdout' | 'stderr'): Promise<void> {
    const { agent, isAttached = false, sandbox, starts } = this.#options;
    const follower = starts?.[name] ?? new LogFollower(createFileSource(agent, sandbox, this.#stopping.signal), name);
    if (!isAttached) return this.#pump(name, follower);
    const causes = 'the disk was full, the task changed its log, or the connection to Docker was interrupted';
    const log = new AttachedLogReader({
      agent,
      path: `${sandbox}/${name}`,
      fallback: follower,
      onLoss: () => this.#lose(`the agent could not record all of the task's ${name}: ${causes}`),
      signal: this.#stopping.signal,
    });
    await this.#pump(name, log).finally(() => log.detach());
  }

  async #pump(name: 'stdout' | 'stderr', follower: Pick<LogFollower, 'step'>): Promise<void> {
    const retry = new BackOff(RETRY, systemRandom);
    let denials = 0;
    let hasSandbox = false;
    let lastDataMs = nowMs();
    let drainStartedMs: number | undefined;
    while (!this.#stopping.signal.aborted) {
      const isFinal = this.#ended.signal.aborted;
      if (isFinal) drainStartedMs ??= nowMs();
      try {
        const { data, skipped, isAtEnd } = await follower.step(isFinal);
        if (skipped) this.#lose(`some of the task's ${name} was rotated away before it could be read`);
        for (const part of data) await this.#options.write(name, part);
        retry.reset();
        denials = 0;
        hasSandbox = true;
        drainStartedMs = undefined;
        if (isFinal && isAtEnd) return;
        if (data.length > 0) lastDataMs = nowMs();
        else if (isAtEnd) await pause(this.#pollMs(nowMs() - lastDataMs), this.#ended.signal);
      } catch (error) {
        if (isFinal && isNotFound(error) && !hasSandbox) return;
        if (error instanceof MesoError && error.code === 'NOT_ALLOWED' && ++denials === MAX_DENIALS)
          this.#options.onDenied?.(error);
        if (drainStartedMs !== undefined && nowMs() - drainStartedMs > DRAIN_DEADLINE_MS) {
          this.#lose(`the rest of the task's ${name} could not be read: ${getErrorMessage(error)}`);
          return;
        }
        await pause(retry.nextMs(), isFinal ? this.#stopping.signal : this.#ended.signal);
      }
    }
  }

  #pollMs(silentMs: number): number {
    const slowdown = Math.max(1, (this.#options.readers ?? 1) / MAX_FULL_RATE_READERS);
    return slowdown * (silentMs < IDLE_AFTER_MS ? ACTIVE_POLL_MS : IDLE_POLL_MS);
  }

  #lose(text: string): void {
    this.#hasLost = true;
    this.#options.warn(text);
  }
}

function nowMs(): number {
  return systemClock.now().monotonicMs;
}
