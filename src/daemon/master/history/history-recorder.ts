/** Loads the cluster history when this master is elected, and persists new entries in the store. See DESIGN.md. */

import { setImmediate as nextTick } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { replaceControlChars } from '../../../base/text/sanitize.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import { type ClusterChange, StoredHistoryState } from '../../../wire/gen/mesoctl-history.js';
import type { ProblemTransition } from '../problems/problem-tracker.js';
import { isLeadershipLost, type RegistryLeadership } from '../registry/registry.js';
import type { InternalStore } from '../store/internal-store.js';
import { HistoryLog } from './history-log.js';

const HISTORY_NAMESPACE = '_history';
const STATE_KEY = 'state';
/** How often an idle leader writes the history state, so that the next leader can tell when recording stopped. */
const HEARTBEAT_SECONDS = 60;
/**
 * The shortest leaderless period that is recorded as a gap. A shorter period is ignored, because it fits between two
 * runs of problem detection.
 */
const MIN_GAP_SECONDS = 5;
const MAX_TITLE_CHARS = 400;

interface RecorderDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Pick<InternalStore, 'read' | 'write'>;
  readonly masterName: string;
  /** Returns each master's known version, keyed by master name. The empty key holds the agents' versions. */
  readVersions(): Promise<Readonly<Record<string, string>>>;
}

interface Term {
  readonly electedAt: number;
  loading?: Promise<HistoryLog> | undefined;
  log?: HistoryLog;
  writing: Promise<unknown>;
  versionsReadAt: number;
}

export class HistoryRecorder {
  #term: Term | undefined;
  #hasLeader = false;
  /** When this master last lost a leader, or 0 if it has known none since it started. */
  #lostLeaderAt = 0;

  constructor(private readonly deps: RecorderDeps) {}

  /** The current time in Unix seconds. If the clock was set back, reading it also shifts the history back. */
  get now(): number {
    const now = this.deps.clock.now().unixMs / 1000;
    this.log?.followClock(now);
    return now;
  }

  /** The history of the current term. Undefined unless this master leads and has loaded it. */
  get log(): HistoryLog | undefined {
    return this.#term?.log;
  }

  onLeadership(kind: RegistryLeadership['kind']): void {
    const { now } = this;
    if (this.#hasLeader) this.#lostLeaderAt = now;
    this.#hasLeader = kind === 'leading' || kind === 'following';
    this.#term = undefined;
    if (kind !== 'leading') return;
    this.#term = { electedAt: now, writing: Promise.resolve(), versionsReadAt: 0 };
    const id = this.deps.masterName;
    void this.record([
      { time: now, kind: 'election', subject: { kind: 'master', id }, title: `master ${id}: became the leader` },
    ]);
  }

  /**
   * Returns the history, loaded once per term. Rejects if this master does not lead or cannot read the store. The next
   * call then tries again.
   */
  async load(): Promise<HistoryLog> {
    const term = this.#term;
    if (term === undefined) throw new MesoError('NOT_LEADER', 'this master is no longer the leader');
    term.loading ??= this.#read(term).catch((error: unknown) => {
      term.loading = undefined;
      throw error;
    });
    return term.loading;
  }

  /** Adds `changes` to the history and flushes all pending writes. Resolves to false on failure, and never rejects. */
  async record(changes: readonly ClusterChange[]): Promise<boolean> {
    const term = this.#term;
    const log = await this.load().catch(() => undefined);
    if (term === undefined || log === undefined) return false;
    for (const change of changes) {
      const title = replaceControlChars(change.title.slice(0, MAX_TITLE_CHARS));
      log.add({ time: change.time, until: change.time, change: { ...change, title } });
    }
    return this.#flush(term, log);
  }

  /**
   * Records the transitions found by one run of problem detection. Every `HEARTBEAT_SECONDS`, also records upgrades and
   * writes a heartbeat. Never rejects.
   */
  async onEvaluated(transitions: readonly ProblemTransition[], unconfirmed: ReadonlySet<string>): Promise<void> {
    const [term, { log, now }] = [this.#term, this];
    if (term === undefined || log === undefined) return;
    for (const transition of transitions) log.apply(transition, now);
    log.markUnconfirmed((id) => unconfirmed.has(id), now);
    const isDue = Math.abs(now - term.versionsReadAt) >= HEARTBEAT_SECONDS;
    if (isDue) await this.#recordUpgrades(term, log).catch(() => undefined);
    await this.#flush(term, log, isDue);
  }

  async #recordUpgrades(term: Term, log: HistoryLog): Promise<void> {
    const time = this.now;
    term.versionsReadAt = time;
    const versions = await this.deps.readVersions();
    for (const [id, before] of Object.entries(log.state.versions ?? {})) {
      if ((versions[id] ?? before) === before) continue;
      const subject = id === '' ? { kind: 'agents', id: 'all' } : { kind: 'master', id };
      const title = `${id === '' ? 'agents' : `master ${id}`}: release changed from ${before} to ${versions[id]}`;
      log.add({ time, until: time, change: { time, kind: 'upgrade', subject, title } });
    }
    log.state = { ...log.state, versions: { ...log.state.versions, ...versions } };
  }

  async #read(term: Term): Promise<HistoryLog> {
    const [{ electedAt }, lostLeaderAt] = [term, this.#lostLeaderAt];
    const entries = await this.deps.store.read(HISTORY_NAMESPACE);
    const stored = entries.find(({ key }) => key === STATE_KEY)?.value;
    const state = stored && decodeProtobuf(StoredHistoryState, stored);
    const log = new HistoryLog(state && !isRejection(state) ? state : { started_at: electedAt, written_at: electedAt });
    for (const [index, { key, value = new Uint8Array() }] of entries.entries()) {
      log.load(key, value);
      if (index % 500 === 499) await nextTick();
    }
    const { written_at } = log.state;
    // The gap normally starts when the previous leader was lost. If that leader wrote no recent heartbeat, it
    // presumably ran a release that records no history, so the gap starts at the last write.
    const time = lostLeaderAt < written_at + 1.5 * HEARTBEAT_SECONDS ? Math.max(lostLeaderAt, written_at) : written_at;
    if (electedAt - time >= MIN_GAP_SECONDS) log.add({ time, until: electedAt, gap: 'no leader recorded the history' });
    log.markUnconfirmed(() => true, time);
    term.log = log;
    return log;
  }

  /** Writes all unwritten changes to the store. Writes run sequentially, so a burst of changes is batched. */
  #flush(term: Term, log: HistoryLog, isHeartbeat = false): Promise<boolean> {
    const write = async () => {
      if (term !== this.#term) return false;
      const { now } = this;
      log.trim(now);
      if (log.unwritten.size === 0 && !isHeartbeat) return true;
      log.state = { ...log.state, written_at: now, evicted_until: Object.fromEntries(log.evictedUntil) };
      const changes = Array.from(log.unwritten, ([key, value]) => ({ key, value }));
      const state = { key: STATE_KEY, value: encodeProtobuf(StoredHistoryState, log.state) };
      const isStored = await this.deps.store.write(HISTORY_NAMESPACE, [...changes, state]);
      // Clear the pending changes that were written. If the write was skipped because the registry format has no store
      // yet, still clear the deletions, since there is nothing to delete.
      for (const { key, value } of changes)
        if (log.unwritten.get(key) === value && (isStored || value === undefined)) log.unwritten.delete(key);
      return true;
    };
    const written = term.writing.then(write).catch((error: unknown) => {
      if (term === this.#term && !isLeadershipLost(error))
        this.deps.logger.warn({ error: getErrorMessage(error) }, 'cannot store the history; retrying');
      return false;
    });
    term.writing = written;
    return written;
  }
}
