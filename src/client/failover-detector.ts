/**
 * Detects a leader change early. A frozen or partitioned leader does not close its connections, and call and heartbeat
 * timeouts are long. So while a response is overdue, this polls `GET /leader` on the other masters. Apache Mesos lacks
 * that endpoint, so there only the timeouts apply.
 *
 * Invariants: it polls only while a response is overdue, one round at a time and with backoff. No callback runs after
 * `close`.
 */
import type { Address } from '../net/address.js';
import type { NodeAccess } from './access.js';
import { readBody, sendRequest } from './http-request.js';

export interface FailoverDetectorOptions {
  readonly others: readonly Address[];
  readonly access: NodeAccess | undefined;
  /** MasterInfo.id of the current leader, which may also appear in `others` under another address. */
  readonly leaderId: string;
  /** Returns when a response or heartbeat from the leader became due, by `performance.now()`. */
  dueMs(): number;
  onSuccessor(): void;
}

/** One master's response to `GET /leader`. */
interface LeaderReport {
  readonly leader?: { readonly id?: unknown };
  readonly self?: unknown;
}

const POLL_INTERVAL_MS = 250;
/** How overdue a response must be before polling starts. No election finishes sooner. */
const OVERDUE_THRESHOLD_MS = 1_000;
/** Delay before the next round, as a fraction of the time already overdue. */
const BACKOFF_FRACTION = 0.25;
const REQUEST_TIMEOUT_MS = 1_500;
const MAX_RESPONSE_BYTES = 16 * 1024;

export class FailoverDetector {
  readonly #options: FailoverDetectorOptions;
  readonly #timer: NodeJS.Timeout;
  #nextRoundMs = 0;
  #isClosed = false;

  constructor(options: FailoverDetectorOptions) {
    this.#options = options;
    this.#timer = setInterval(() => void this.#poll(), POLL_INTERVAL_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  async #poll(): Promise<void> {
    const nowMs = performance.now();
    const overdueMs = nowMs - this.#options.dueMs();
    if (overdueMs < OVERDUE_THRESHOLD_MS || nowMs < this.#nextRoundMs) return;
    this.#nextRoundMs = Number.POSITIVE_INFINITY;
    const { leaderId, onSuccessor, others } = this.#options;
    const reports = await Promise.all(others.map((address) => this.#queryLeader(address).catch(() => undefined)));
    this.#nextRoundMs = nowMs + overdueMs * BACKOFF_FRACTION;
    // A master that claims leadership may be deposed without knowing it, or belong to another cluster. Be cautious,
    // because disconnecting from a live leader can tear down the framework.
    const isFollowed = reports.some((report) => report?.leader?.id === leaderId);
    if (this.#isClosed || isFollowed || !reports.some((report) => report?.self === true)) return;
    this.close();
    onSuccessor();
  }

  async #queryLeader(address: Address): Promise<LeaderReport | undefined> {
    const { access } = this.#options;
    const deadlines = { connectTimeoutMs: REQUEST_TIMEOUT_MS, responseTimeoutMs: REQUEST_TIMEOUT_MS };
    const response = await sendRequest({ address, access, path: '/leader', headers: {}, ...deadlines });
    const body = await readBody(response, { maxBytes: MAX_RESPONSE_BYTES, timeoutMs: REQUEST_TIMEOUT_MS });
    return response.status === 200 ? (JSON.parse(body.toString('utf8')) as LeaderReport) : undefined;
  }
}
