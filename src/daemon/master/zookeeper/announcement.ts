/**
 * Announces one leadership term in ZooKeeper by maintaining a session and the leader's znodes until `end`. It
 * reconciles from what it reads, never from what it wrote, so a lost response, an expired session and a deleted znode
 * are all handled alike. It never throws; problems go to `report`.
 */
import { backoffMs } from '../../../base/backoff.js';
import { getErrorMessage } from '../../../base/error.js';
import { shuffle } from '../../../base/random.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import { type Address, formatAddress } from '../../../net/address.js';
import type { ZooKeeperUrl } from '../../config/zookeeper-flags.js';
import { ZooKeeperConnection } from './connection.js';
import { ElectionPathClient } from './leader-path.js';
import { type AnnouncementDecision, decideAnnouncement, type Leader } from './nodes.js';
import { digestAuthRequest, type Session, ZooKeeperError } from './requests.js';

export interface AnnouncementStatus {
  /** Whether ZooKeeper clients find this leader, as far as it knows. */
  readonly isAnnounced: boolean;
  /** A human-readable problem and its fix. */
  readonly problem?: string | undefined;
}

export interface AnnouncementOptions {
  readonly url: ZooKeeperUrl;
  readonly sessionTimeoutMs: number;
  readonly leader: Leader;
  /** Reports the status. Called repeatedly, even without a change, but never after `end`. */
  report(status: AnnouncementStatus): void;
}

/**
 * Minimum delay between checks and between connections, in ms. It prevents a busy loop under constant deletions or
 * disconnections.
 */
const MIN_DELAY_MS = 100;
/** Maximum of the exponential backoff while no server responds, in ms. */
const MAX_BACKOFF_MS = 2_000;
/** Polling interval in ms. Polling is needed because no watch fires when ACLs are fixed. */
const POLL_INTERVAL_MS = 5_000;
/**
 * Initial connect timeout in ms, doubled each round. It is short because a server often dies together with the previous
 * leader.
 */
const INITIAL_CONNECT_TIMEOUT_MS = 1_000;

export class Announcement {
  readonly #options: AnnouncementOptions;
  readonly #ended = new AbortController();
  /** The servers, least recently tried first. */
  #servers: readonly Address[];
  #connection: ZooKeeperConnection | undefined;
  #session: Session | undefined;
  /** Aborted when the last read may be stale. */
  #invalidated = new AbortController();
  #isAnnounced = false;

  constructor(options: AnnouncementOptions) {
    this.#options = options;
    this.#servers = shuffle([...options.url.servers], systemRandom);
    void this.#run();
  }

  /**
   * Stops immediately and closes the session, which removes its znodes. Nothing is deleted by name, so a successor's
   * are safe.
   */
  end(): void {
    this.#ended.abort();
    this.#invalidated.abort();
    this.#connection?.leave();
  }

  get #isEnded(): boolean {
    return this.#ended.signal.aborted;
  }

  async #run(): Promise<void> {
    for (let round = 0; !this.#isEnded;) {
      const wasReached = await this.#tryServers(round);
      round = wasReached ? 0 : round + 1;
      await pause(backoffMs(MIN_DELAY_MS, MAX_BACKOFF_MS, round), this.#ended.signal);
    }
  }

  /** Uses the first server that responds until the connection is lost. Returns false if none responded. */
  async #tryServers(round: number): Promise<boolean> {
    const failures: string[] = [];
    for (const server of this.#servers) {
      if (this.#isEnded) break;
      this.#servers = [...this.#servers.slice(1), server];
      const connection = new ZooKeeperConnection(server, () => this.#invalidated.abort());
      this.#connection = connection;
      let wasReached = false;
      try {
        const session = await this.#openSession(connection, INITIAL_CONNECT_TIMEOUT_MS * 2 ** round);
        wasReached = true;
        if (session === undefined) this.#fail('the session has expired: recreating the znodes');
        else await this.#keep(new ElectionPathClient(connection, this.#options.url), session);
      } catch (error) {
        const failure = `${formatAddress(server)}: ${reasonOf(error)}`;
        if (wasReached) this.#fail(`lost the connection to ${failure}`);
        else failures.push(failure);
      }
      if (!this.#isEnded) connection.drop(new Error('replaced by a new connection'));
      if (wasReached) return true;
    }
    // The first round uses a short timeout, so do not report its failure.
    if (round > 0) this.#fail(`cannot connect to any ZooKeeper server: ${failures.join('; ')}`);
    return false;
  }

  /** Opens or resumes the session and authenticates. Resolves to undefined if the session has expired. */
  async #openSession(connection: ZooKeeperConnection, connectTimeoutMs: number): Promise<Session | undefined> {
    const { sessionTimeoutMs, url } = this.#options;
    this.#session = await connection.handshake(
      sessionTimeoutMs,
      this.#session,
      Math.min(connectTimeoutMs, sessionTimeoutMs),
    );
    if (this.#session !== undefined && url.credentials !== undefined)
      await connection.request(digestAuthRequest(url.credentials));
    return this.#session;
  }

  /** Keeps the znodes up to date. Rejects when the connection is lost. */
  async #keep(path: ElectionPathClient, session: Session): Promise<void> {
    while (!this.#isEnded) {
      this.#invalidated = new AbortController();
      try {
        await this.#reconcile(path, session);
      } catch (error) {
        if (!(error instanceof ZooKeeperError) || ZooKeeperError.is(error, 'SESSIONEXPIRED', 'SESSIONMOVED'))
          throw error;
        if (ZooKeeperError.is(error, 'NONODE', 'BADVERSION')) this.#invalidated.abort();
        else this.#fail(this.#explain(error));
      }
      await Promise.all([pause(MIN_DELAY_MS, this.#ended.signal), pause(POLL_INTERVAL_MS, this.#invalidated.signal)]);
    }
  }

  async #reconcile(path: ElectionPathClient, session: Session): Promise<void> {
    const { leader } = this.#options;
    const reading = await path.read();
    // ZooKeeper delivers a watch event before any read shows the change, so without an event the reads are consistent.
    if (this.#invalidated.signal.aborted) return;
    const decision = decideAnnouncement(reading, leader, session.id);
    if (decision.kind !== 'write') return this.#report(statusOf(decision, this.#options.url));
    if (this.#isAnnounced) this.#fail('the znodes were deleted or changed externally: recreating them');
    await path.write(leader, reading, decision.stale);
  }

  #explain(zkError: ZooKeeperError): string {
    if (!ZooKeeperError.is(zkError, 'NOAUTH')) return zkError.message;
    const { credentials, path } = this.#options.url;
    const remedy = credentials === undefined ? 'add USER:PASSWORD@ to --zk' : 'check the user and password in --zk';
    return `${zkError.message}: ${remedy}; the master needs create, read, write and delete permissions on ${path}`;
  }

  #fail(problem: string): void {
    this.#report({ isAnnounced: false, problem });
  }

  #report(status: AnnouncementStatus): void {
    this.#isAnnounced = status.isAnnounced;
    if (!this.#isEnded) this.#options.report(status);
  }
}

function statusOf(
  decision: Exclude<AnnouncementDecision, { readonly kind: 'write' }>,
  { redacted }: ZooKeeperUrl,
): AnnouncementStatus {
  const remedy = 'stop that contender, or choose another path';
  switch (decision.kind) {
    case 'announced':
      return {
        isAnnounced: true,
        problem:
          decision.contender &&
          `${decision.contender} is also contending for ${redacted}, and takes it over when this leader steps down: ${remedy}`,
      };
    case 'foreign':
      return { isAnnounced: false, problem: `${redacted} belongs to ${decision.contender}: ${remedy}` };
    case 'superseded':
      return {
        isAnnounced: false,
        problem: `a newer leader of this cluster (term ${decision.term}) is already announced`,
      };
  }
}

/** Formats a connection error. For a host with several addresses, Node throws an AggregateError without a message. */
function reasonOf(error: unknown): string {
  return error instanceof AggregateError ? error.errors.map(getErrorMessage).join(', ') : getErrorMessage(error);
}
