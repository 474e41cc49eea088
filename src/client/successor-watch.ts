/**
 * Detects a leader change early. A frozen or partitioned leader does not close its connections, and call and heartbeat
 * timeouts are long. So while a response is overdue, this polls `GET /leader` on the other masters. Apache Mesos lacks
 * that endpoint, so there only the timeouts apply.
 *
 * Invariants: it polls only while a response is overdue, one round at a time and with backoff. No callback runs after
 * `close`.
 */
import type { Address } from '../net/address.js';
import type { AccessTo } from './access.js';
import { readBody, sendRequest } from './http-request.js';

export interface SuccessorWatchOptions {
  readonly others: readonly Address[];
  readonly access: AccessTo | undefined;
  /** MasterInfo.id of the current leader, which may also appear in `others` under another address. */
  readonly leaderId: string;
  /** Returns when a response or heartbeat from the leader became due, by `performance.now()`. */
  dueMs(): number;
  onSuccessor(): void;
}

/** One master's response to `GET /leader`. */
interface Word {
  readonly leader?: { readonly id?: unknown };
  readonly self?: unknown;
}

const LOOK_MS = 250;
/** How overdue a response must be before polling starts. No election finishes sooner. */
const PATIENCE_MS = 1_000;
/** Delay before the next round, as a fraction of the time already overdue. */
const PAUSE_PART = 0.25;
const ANSWER_MS = 1_000;
const MAX_ANSWER_BYTES = 16 * 1024;

export class SuccessorWatch {
  readonly #options: SuccessorWatchOptions;
  readonly #timer: NodeJS.Timeout;
  #nextRoundMs = 0;
  #isClosed = false;

  constructor(options: SuccessorWatchOptions) {
    this.#options = options;
    this.#timer = setInterval(() => void this.#look(), LOOK_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  async #look(): Promise<void> {
    const nowMs = performance.now();
    const overdueMs = nowMs - this.#options.dueMs();
    if (overdueMs < PATIENCE_MS || nowMs < this.#nextRoundMs) return;
    this.#nextRoundMs = Number.POSITIVE_INFINITY;
    const { leaderId, onSuccessor, others } = this.#options;
    const words = await Promise.all(others.map((address) => this.#ask(address).catch(() => undefined)));
    this.#nextRoundMs = nowMs + overdueMs * PAUSE_PART;
    // A master that claims leadership may be deposed without knowing it, or belong to another cluster. Be cautious,
    // because disconnecting from a live leader can tear down the framework.
    const isFollowed = words.some((word) => word?.leader?.id === leaderId);
    if (this.#isClosed || isFollowed || !words.some((word) => word?.self === true)) return;
    this.close();
    onSuccessor();
  }

  async #ask(address: Address): Promise<Word | undefined> {
    const { access } = this.#options;
    const deadlines = { connectTimeoutMs: ANSWER_MS, responseTimeoutMs: ANSWER_MS };
    const response = await sendRequest({ address, access, path: '/leader', headers: {}, ...deadlines });
    const body = await readBody(response, { maxBytes: MAX_ANSWER_BYTES, timeoutMs: ANSWER_MS });
    return response.status === 200 ? (JSON.parse(body.toString('utf8')) as Word) : undefined;
  }
}
