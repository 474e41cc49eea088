/**
 * The log worker's loop. It receives requests on a port, executes them in order on a `LogStore`, and replies. Queued
 * requests share a transaction, which gives group commit: the next batch accumulates during each fsync. Entries are
 * applied in slices whenever no write is waiting.
 *
 * Invariants: no reply claims durability before `commit` has returned. After the first failure, every request gets
 * `failed`.
 */
import { type MessagePort, receiveMessageOnPort, type Transferable } from 'node:worker_threads';
import { unreachable } from '../../base/assert.js';
import { toPlainError } from '../../base/plain-error.js';
import type { LogStore } from './log-store.js';
import { packEntriesForTransfer, packIntoOneBuffer, toTransferList } from './pack.js';
import { APPLY_COMMIT_MAX_DELAY_MS, type LogWorkerReply, type LogWorkerRequest } from './protocol.js';

/**
 * Size of entries and snapshot chunks at which a group commit is closed. Further requests go into the next transaction.
 */
const MAX_GROUP_BYTES = 16 * 1024 * 1024;

export interface LogWorkerOptions {
  readonly port: MessagePort;
  /** Opens the store at startup. An exception is reported as `failed`. */
  open(): LogStore;
}

/** Starts the loop and returns immediately. The port is closed after the reply to `close`. */
export function runLogWorker({ port, open }: LogWorkerOptions): void {
  new LogWorker(port).start(open);
}

/** A request that must wait until the entries up to `index` are applied. */
interface Waiting {
  readonly index: number;
  readonly request: Extract<LogWorkerRequest, { kind: 'read-state' | 'query' | 'open-snapshot' | 'save-snapshot' }>;
}

class LogWorker {
  readonly #port: MessagePort;
  #store: LogStore | undefined;
  /** Replies deferred until the transaction commits, in order. */
  #uncommitted: LogWorkerReply[] = [];
  #groupBytes = 0;
  #applyTo = 0;
  #resultsFrom = 0;
  #waiting: Waiting[] = [];
  #isRunScheduled = false;
  #commitTimer: NodeJS.Timeout | undefined;
  #failure: LogWorkerReply | undefined;
  #isClosed = false;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  start(open: () => LogStore): void {
    this.#attempt(() => {
      this.#store = open();
      const loaded = this.#store.load();
      const { entries, buffer } = packEntriesForTransfer(loaded.stored.recent);
      this.#post({ kind: 'opened', ...loaded, stored: { ...loaded.stored, recent: entries } }, [buffer]);
    });
    this.#port.on('message', (request: LogWorkerRequest) => this.#onRequests(request));
  }

  /** Handles `first` and all other requests already queued on the port. */
  #onRequests(first: LogWorkerRequest): void {
    let request: LogWorkerRequest | undefined = first;
    while (request !== undefined) {
      const current: LogWorkerRequest = request;
      if (this.#failure !== undefined) this.#refuse(current);
      else this.#attempt((store) => this.#execute(store, current));
      if (current.kind === 'close') return;
      request = receiveMessageOnPort(this.#port)?.message as LogWorkerRequest | undefined;
    }
    this.#runPending();
  }

  #execute(store: LogStore, request: LogWorkerRequest): void {
    switch (request.kind) {
      case 'persist':
        this.#persist(store, request);
        return;
      case 'apply':
        this.#applyTo = Math.max(this.#applyTo, request.index);
        this.#resultsFrom = request.resultsFrom ?? 0;
        return;
      case 'save-bootstrap-state':
        store.saveBootstrapState(request.bootstrapState, request.configuration);
        this.#uncommitted.push({ kind: 'bootstrap-state-saved' });
        return;
      case 'save-name':
        store.saveName(request.name);
        return;
      case 'read-log': {
        const { entries, buffer } = packEntriesForTransfer(
          store.readLog(request.fromIndex, request.toIndex, request.maxBytes),
        );
        this.#post({ kind: 'log-read', to: request.to, entries }, [buffer]);
        return;
      }
      case 'read-snapshot':
        this.#readSnapshot(store, request);
        return;
      case 'close-snapshot':
        store.closeSnapshot(request.snapshotId);
        return;
      case 'read-state':
      case 'query':
      case 'open-snapshot':
      case 'save-snapshot':
        this.#waiting.push({ index: this.#applyTo, request });
        return;
      case 'mark-data-loss':
        store.markDataLoss(request.why);
        return;
      case 'close':
        this.#close(store);
        return;
      default:
        unreachable(request);
    }
  }

  #persist(store: LogStore, { batch }: Extract<LogWorkerRequest, { kind: 'persist' }>): void {
    // Installing a snapshot also commits all earlier writes.
    const installed = store.persist(batch);
    if (installed !== undefined) {
      const { notice, shared } = store;
      this.#uncommitted.push({ kind: 'installed', index: installed, notice, shared });
    }
    this.#uncommitted.push({ kind: 'persisted', batch: batch.batch });
    this.#groupBytes += batch.chunk?.data.length ?? 0;
    for (const { body } of batch.entries) this.#groupBytes += body.kind === 'data' ? body.data.length : 0;
    if (this.#groupBytes >= MAX_GROUP_BYTES) this.#commit(store);
  }

  #commit(store: LogStore): void {
    store.commit();
    this.#groupBytes = 0;
    for (const reply of this.#uncommitted) this.#post(reply);
    this.#uncommitted = [];
  }

  /** Commits pending writes, applies one slice, and answers the requests that were waiting for it. */
  #runPending(): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    this.#attempt((store) => {
      if (this.#uncommitted.length > 0) this.#commit(store);
      if (store.applied < this.#applyTo) this.#apply(store);
      this.#answerWaiting(store);
      if (store.applied < this.#applyTo) this.#scheduleRun();
      this.#scheduleCommit(store);
    });
  }

  #apply(store: LogStore): void {
    const { index, results, notice, shared, compacted } = store.apply(this.#applyTo, this.#resultsFrom);
    const { views, buffer } = packIntoOneBuffer(results.map(({ result }) => result));
    const packed = results.map((entryResult, at) => ({ ...entryResult, result: views[at] as Uint8Array }));
    this.#post({ kind: 'applied', index, results: packed, notice, shared }, [buffer]);
    if (compacted !== undefined) this.#post({ kind: 'compacted', index: compacted });
  }

  #answerWaiting(store: LogStore): void {
    while (this.#waiting.length > 0 && (this.#waiting[0]?.index ?? 0) <= store.applied) {
      const request = this.#waiting.shift()?.request;
      if (request?.kind === 'read-state') this.#readState(store, request.requestId);
      else if (request?.kind === 'query') this.#query(store, request);
      else if (request?.kind === 'open-snapshot') this.#openSnapshot(store, request.to);
      else if (request?.kind === 'save-snapshot') this.#saveSnapshot(store, request);
    }
  }

  #readState(store: LogStore, requestId: number): void {
    const { index, state } = store.readState();
    this.#post({ kind: 'state', requestId, index, state }, toTransferList(state));
  }

  #query(store: LogStore, { requestId, data: query }: Extract<LogWorkerRequest, { kind: 'query' }>): void {
    const data = store.query(query);
    this.#post({ kind: 'queried', requestId, data }, toTransferList(data));
  }

  #openSnapshot(store: LogStore, to: string): void {
    void store.openSnapshot().then((snapshot) => {
      if (this.#failure === undefined) this.#post({ kind: 'snapshot-opened', to, snapshot });
      this.#runPending();
    });
  }

  #readSnapshot(store: LogStore, request: Extract<LogWorkerRequest, { kind: 'read-snapshot' }>): void {
    const { to, snapshotId, offset, maxBytes } = request;
    const data = store.readSnapshot(snapshotId, offset, maxBytes);
    // No reply is needed for a closed snapshot, because its transfer was abandoned.
    if (data !== undefined) this.#post({ kind: 'snapshot-read', to, snapshotId, offset, data }, toTransferList(data));
  }

  #saveSnapshot(store: LogStore, { requestId, path }: Extract<LogWorkerRequest, { kind: 'save-snapshot' }>): void {
    void store.saveSnapshot(path).then(
      (snapshot) => this.#post({ kind: 'snapshot-saved', requestId, snapshot, error: undefined }),
      (error: unknown) => {
        this.#post({ kind: 'snapshot-saved', requestId, snapshot: undefined, error: toPlainError(error) });
        this.#runPending();
      },
    );
  }

  #close(store: LogStore): void {
    this.#commit(store);
    store.close();
    this.#isClosed = true;
    clearTimeout(this.#commitTimer);
    this.#post({ kind: 'closed' });
    this.#port.close();
  }

  #scheduleRun(): void {
    if (this.#isRunScheduled) return;
    this.#isRunScheduled = true;
    setImmediate(() => {
      this.#isRunScheduled = false;
      this.#runPending();
    });
  }

  /** Ensures that an open transaction is committed within `APPLY_COMMIT_MAX_DELAY_MS`. */
  #scheduleCommit(store: LogStore): void {
    if (!store.isOpen || this.#commitTimer !== undefined) return;
    this.#commitTimer = setTimeout(() => {
      this.#commitTimer = undefined;
      if (this.#failure === undefined) this.#attempt((open) => this.#commit(open));
    }, APPLY_COMMIT_MAX_DELAY_MS);
  }

  #attempt(action: (store: LogStore) => void): void {
    try {
      action(this.#store as LogStore);
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#failure = { kind: 'failed', error: toPlainError(error) };
    this.#uncommitted = [];
    this.#waiting = [];
    clearTimeout(this.#commitTimer);
    this.#store?.abandon();
    this.#post(this.#failure);
  }

  #refuse(request: LogWorkerRequest): void {
    if (this.#failure !== undefined) this.#post(this.#failure);
    if (request.kind === 'close') this.#port.close();
  }

  #post(reply: LogWorkerReply, transfer: Transferable[] = []): void {
    this.#port.postMessage(reply, transfer);
  }
}
