/**
 * Copies a task's stdout and stderr to ours while it runs, and what is left of them when it ended. An agent that cannot be
 * reached for a while costs delay, not bytes.
 */
import { MesoError, messageOf } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { systemRandom } from '../../base/system/random.js';
import { BackOff, pause } from '../../client/back-off.js';
import { type FileSource, LogFollower } from '../../client/log-follower.js';
import type { AgentFiles } from '../../client/roaming-agent.js';
import { AttachedLog } from './attached-log.js';

export interface LogRelayOptions {
  readonly agent: AgentFiles;
  /** As `sandboxPath` makes it. */
  readonly sandbox: string;
  /** Default: both. */
  readonly names?: readonly ('stdout' | 'stderr')[] | undefined;
  /** Followers that have read some already; the others begin at the beginning. */
  readonly starts?: Readonly<Partial<Record<'stdout' | 'stderr', LogFollower>>> | undefined;
  /** True for the client that launched the task. The task then waits for it instead of losing output. */
  readonly isAttached?: boolean | undefined;
  /** How many read at the same time, each of which then looks less often. Default 1. */
  readonly readers?: number | undefined;
  /** Resolves when the bytes may be followed by more. */
  readonly write: (stream: 'stdout' | 'stderr', data: Uint8Array) => Promise<void>;
  /** Says what is missing from the output. */
  readonly warn: (text: string) => void;
  /** Called if the agent keeps denying access. Without it, the relay retries until the task ends. */
  readonly onDenied?: ((error: MesoError) => void) | undefined;
}

const LIVELY_POLL_MS = 60;
const IDLE_POLL_MS = 250;
/** So many are no burden to anybody. */
const FREE_READERS = 5;
/** After that long without output we look less often. */
const LIVELY_FOR_MS = 2_000;
/** What an unreachable agent gets to hand out the rest of the output of a task that ended. */
const DRAIN_DEADLINE_MS = 15_000;
/** An agent that is recovering may deny access for a moment. */
const MAX_DENIALS = 5;
const RETRY = { firstMs: 100, maxMs: 2_000 };

export class LogRelay {
  readonly #options: LogRelayOptions;
  readonly #ended = new AbortController();
  readonly #leaving = new AbortController();
  readonly #copies: Promise<unknown>;
  #hasLost = false;

  /** Begins at once. */
  constructor(options: LogRelayOptions) {
    this.#options = options;
    this.#copies = Promise.all((options.names ?? ['stdout', 'stderr']).map((name) => this.#copy(name)));
  }

  /** Something that the task wrote is missing. */
  get hasLost(): boolean {
    return this.#hasLost;
  }

  /** The task ended: resolves when all that it wrote is out, or after saying what could not be had. */
  async drain(): Promise<void> {
    this.#ended.abort();
    await this.#copies;
  }

  /** Stops where it is. */
  async stop(): Promise<void> {
    this.#leaving.abort();
    await this.drain();
  }

  async #copy(name: 'stdout' | 'stderr'): Promise<void> {
    const { agent, isAttached = false, sandbox, starts } = this.#options;
    const follower = starts?.[name] ?? new LogFollower(this.#source(), name);
    if (!isAttached) return this.#pump(name, follower);
    const causes = 'the disk was full, the task changed its log, or the connection to Docker was interrupted';
    const log = new AttachedLog({
      agent,
      path: `${sandbox}/${name}`,
      fallback: follower,
      onLoss: () => this.#lose(`the agent could not record all of the task's ${name}: ${causes}`),
      signal: this.#leaving.signal,
    });
    await this.#pump(name, log).finally(() => log.detach());
  }

  async #pump(name: 'stdout' | 'stderr', follower: Pick<LogFollower, 'step'>): Promise<void> {
    const retry = new BackOff(RETRY, systemRandom);
    let denials = 0;
    let hasSandbox = false;
    let lastDataMs = nowMs();
    let drainStartedMs: number | undefined;
    while (!this.#leaving.signal.aborted) {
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
        if (isFinal && isMissing(error) && !hasSandbox) return;
        if (error instanceof MesoError && error.code === 'NOT_ALLOWED' && ++denials === MAX_DENIALS)
          this.#options.onDenied?.(error);
        if (drainStartedMs !== undefined && nowMs() - drainStartedMs > DRAIN_DEADLINE_MS) {
          this.#lose(`the rest of the task's ${name} could not be read: ${messageOf(error)}`);
          return;
        }
        await pause(retry.nextMs(), isFinal ? this.#leaving.signal : this.#ended.signal);
      }
    }
  }

  #pollMs(silentMs: number): number {
    const crowd = Math.max(1, (this.#options.readers ?? 1) / FREE_READERS);
    return crowd * (silentMs < LIVELY_FOR_MS ? LIVELY_POLL_MS : IDLE_POLL_MS);
  }

  #lose(text: string): void {
    this.#hasLost = true;
    this.#options.warn(text);
  }

  #source(): FileSource {
    const { agent, sandbox } = this.#options;
    const signal = this.#leaving.signal;
    return {
      list: () => agent.listFiles(sandbox, signal),
      read: (name, offset) => agent.readFile(`${sandbox}/${name}`, offset, undefined, signal),
    };
  }
}

function nowMs(): number {
  return systemClock.now().monotonicMs;
}

/** A task that never started has no sandbox. */
function isMissing(error: unknown): boolean {
  return error instanceof MesoError && error.code === 'NOT_FOUND';
}
