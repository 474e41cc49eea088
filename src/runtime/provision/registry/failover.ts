/**
 * Chooses the source for each attempt of one download. After a failure the next source is tried at once. Sources with transient failures
 * are retried with exponential backoff until they have delivered nothing for the stall timeout.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { backoffMs } from '../../../base/backoff.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { describeSystemError } from '../../util/system-error.js';
import { ImageFailure, ImageRefusal, RateLimited } from '../image-source.js';
import type { RegistryClient } from './registry-client.js';
import { RetryableStatus } from './registry-error.js';
import { errorCodeOf, type RequestLimits } from './transport.js';

const FIRST_BACKOFF_MS = 200;
const MAX_BACKOFF_MS = 5_000;
/** Attempt limit for a source that has never responded, and for mirrors after the registry has rejected the image. */
const MAX_SHORT_ATTEMPTS = 3;
/** The stall timeout of the first attempt at a mirror, so that a dead mirror does not delay each pull by the full timeout. */
const MIRROR_TIMEOUT_MS = 10_000;
/** Error codes that are transient even before the first response. Others usually indicate a wrong name or address. */
const TRANSIENT_CODES: readonly string[] = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'EAI_AGAIN'];

interface SourceState {
  readonly client: RegistryClient;
  /** Consecutive attempts without progress. */
  failures: number;
  failingSinceMs: number;
  /** Earliest time of the next attempt. Infinity once the source is abandoned. */
  dueAtMs: number;
  failure?: ImageFailure;
}

interface Attempt {
  readonly client: RegistryClient;
  readonly limits: RequestLimits;
  /** Records the failure. After progress, the same source is resumed first. */
  fail(error: unknown, hasProgressed: boolean): void;
}

export class Failover {
  readonly #sources: readonly SourceState[];

  /** `clients` are in order of preference. `registry` is the one among them that is not a mirror. */
  constructor(
    clients: readonly RegistryClient[],
    private readonly registry: RegistryClient | undefined,
    private readonly limits: RequestLimits,
  ) {
    this.#sources = clients.map((client) => ({ client, failures: 0, failingSinceMs: 0, dueAtMs: 0 }));
  }

  /** The sources that have not been abandoned, in the order in which they are due. */
  get remaining(): readonly RegistryClient[] {
    return this.#queue().map(({ client }) => client);
  }

  /** Waits until a source is due. Throws ImageFailure if none is left, and the abort reason after an abort. */
  async next(): Promise<Attempt> {
    const { signal, stallTimeoutMs } = this.limits;
    signal.throwIfAborted();
    const [source] = this.#queue();
    if (source === undefined) throw this.#summarize();
    const waitMs = source.dueAtMs - performance.now();
    if (waitMs > 0) await delay(clampTimerDelay(Math.ceil(waitMs)), undefined, { signal });
    const { client, failures } = source;
    if (failures === 0) source.failingSinceMs = performance.now();
    const isUntriedMirror = client !== this.registry && !client.hasResponded && failures === 0;
    return {
      client,
      limits: isUntriedMirror ? { signal, stallTimeoutMs: Math.min(stallTimeoutMs, MIRROR_TIMEOUT_MS) } : this.limits,
      fail: (error, hasProgressed) => this.#record(source, error, hasProgressed),
    };
  }

  #queue(): readonly SourceState[] {
    return this.#sources.filter(({ dueAtMs }) => Number.isFinite(dueAtMs)).sort((a, b) => a.dueAtMs - b.dueAtMs);
  }

  #record(source: SourceState, error: unknown, hasProgressed: boolean): void {
    source.dueAtMs = Number.POSITIVE_INFINITY;
    if (error instanceof ImageFailure) {
      source.failure = error;
      return;
    }
    const retryAfterMs = retryAfterOf(error);
    const note = retryAfterMs > 0 ? ` (Retry-After: ${formatElapsedMs(retryAfterMs)})` : '';
    const message = `cannot be pulled from ${source.client.name}: ${describeSystemError(error)}${note}`;
    source.failure =
      error instanceof RetryableStatus && error.isRateLimit
        ? new RateLimited(
            message,
            'repeat it later, log in with a pull secret, or give the agents a registry mirror',
            error,
          )
        : new ImageFailure(message, undefined, error);
    source.failure.unavailableRegistry = source.client.name;
    source.failures = hasProgressed ? 0 : source.failures + 1;
    const retryDelayMs = backoffMs(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, source.failures - 1);
    if (hasProgressed) source.dueAtMs = 0;
    else if (this.#mayRetry(source, error)) source.dueAtMs = performance.now() + Math.max(retryDelayMs, retryAfterMs);
  }

  #mayRetry({ client, failingSinceMs, failures }: SourceState, error: unknown): boolean {
    const { stallTimeoutMs } = this.limits;
    const hasTime = performance.now() - failingSinceMs < stallTimeoutMs;
    const hasAttempts = failures < MAX_SHORT_ATTEMPTS;
    if (!client.hasResponded) return hasTime && hasAttempts && TRANSIENT_CODES.includes(errorCodeOf(error));
    if (retryAfterOf(error) > stallTimeoutMs) return false;
    const registry = this.#sources.find((source) => source.client === this.registry && source.client !== client);
    if (registry?.client.hasResponded === true && !Number.isFinite(registry.dueAtMs) && !hasAttempts) return false;
    // Retry once even if the first connection stalled for the whole timeout.
    return hasTime || failures === 1;
  }

  #summarize(): ImageFailure {
    const failures = this.#sources.flatMap(({ failure }) => failure ?? []);
    const main = this.#sources.find(({ client }) => client === this.registry)?.failure ?? failures[0];
    if (main === undefined) return new ImageFailure('not found in any registry');
    const others = failures.map(({ message }) => message).filter((message) => message !== main.message);
    // The failure is permanent only if every endpoint refused. An endpoint that failed otherwise may have the image.
    const Failure = failures.every((failure) => failure instanceof ImageRefusal) ? ImageRefusal : ImageFailure;
    return others.length === 0
      ? main
      : new Failure(`${main.message}; mirrors: ${others.join('; ')}`, main.remedy, main);
  }
}

function retryAfterOf(error: unknown): number {
  if (error instanceof RetryableStatus) return error.retryAfterMs;
  return error instanceof Error ? retryAfterOf(error.cause) : 0;
}
