/**
 * The main thread's handle on a Raft member. It starts and connects the Raft worker and the log worker, matches replies
 * to requests, and answers watchdog pings. It makes no decisions and never blocks on the disk.
 *
 * Invariants: each request settles once; `onEnded` is called at most once, and all later requests reject; mutating
 * requests that are pending at that point reject with OUTCOME_UNKNOWN; no request times out because the process was
 * suspended.
 */
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { fromPlainError } from '../../base/plain-error.js';
import { type Deferred, deferred } from '../../base/system/deferred.js';
import { setRunningTimeout } from '../../base/system/running-timeout.js';
import { openWorker } from '../../base/system/worker.js';
import type { NodeIdentity } from '../../security/identity.js';
import type { MemberId } from '../core/configuration.js';
import { toTransferList } from '../sqlite/pack.js';
import type {
  LeadershipView,
  RaftMembersView,
  RaftWorkerReply,
  RaftWorkerRequest,
  TlsIdentityUpdate,
} from './protocol.js';
import type { RaftSettings } from './settings.js';

export interface RaftMemberObserver {
  onLeadership(view: LeadershipView): void;
  /**
   * Receives the state machine's shared state, in full or as a delta, in log order and before the corresponding
   * results.
   */
  onShared?(data: Uint8Array): void;
  onLog(line: Extract<RaftWorkerReply, { readonly kind: 'log' }>): void;
  /** Called when the member has stopped. `error` is the cause if it failed. */
  onEnded(error: MesoError | undefined): void;
}

export interface RaftMemberOptions {
  readonly settings: RaftSettings;
  /** Starts the log worker thread (`runLogWorker`), which owns the directory, and passes it `port`. */
  openLogWorker(port: MessagePort): Worker;
  readonly observer: RaftMemberObserver;
}

export interface MemberIdAndAddress {
  readonly memberId: MemberId;
  /** Raft address (HOST:PORT) that peers dial. */
  readonly raftAddress: string;
}

/** The open and propose timeouts match the Mesos defaults for --registry_fetch_timeout and --registry_store_timeout. */
const OPEN_TIMEOUT_MS = 60_000;
export const PROPOSE_TIMEOUT_MS = 20_000;
const READ_TIMEOUT_MS = 10_000;
const STATE_TIMEOUT_MS = 60_000;
const SNAPSHOT_TIMEOUT_MS = 10 * 60_000;
/** Time allowed for a new member to connect and catch up. */
const MEMBERSHIP_TIMEOUT_MS = 60_000;
const CLOSE_TIMEOUT_MS = 10_000;

type WorkerResponse = Extract<RaftWorkerReply, { readonly requestId: number }>;
type WorkerRequest = Extract<RaftWorkerRequest, { readonly requestId: number }>;
type RequestFields<Kind extends WorkerRequest['kind']> = Omit<
  Extract<WorkerRequest, { readonly kind: Kind }>,
  'requestId' | 'kind'
>;

interface Pending {
  readonly resolve: (response: WorkerResponse) => void;
  readonly reject: (error: MesoError) => void;
  readonly cancelTimeout: () => void;
  readonly changes: boolean;
}

/** The Raft worker has not answered a request in time. If the request changes something, it may still take effect. */
export class RaftTimeoutError extends MesoError {
  constructor(kind: string, timeoutMs: number, changes: boolean) {
    super(changes ? 'OUTCOME_UNKNOWN' : 'TIMEOUT', `the Raft request ${kind} timed out after ${timeoutMs / 1000} s`);
  }
}

export class RaftMember {
  readonly #options: RaftMemberOptions;
  readonly #raft: Worker;
  readonly #log: Worker;
  readonly #pending = new Map<number, Pending>();
  readonly #opened = deferred<MemberIdAndAddress>();
  #lastRequest = 0;
  #end: { readonly error: MesoError | undefined } | undefined;
  #closed: Deferred<void> | undefined;

  constructor(options: RaftMemberOptions) {
    this.#options = options;
    const { port1, port2 } = new MessageChannel();
    this.#log = options.openLogWorker(port1);
    this.#raft = openWorker(import.meta.url, 'raft-worker', {
      name: 'raft',
      workerData: { settings: options.settings, logPort: port2 },
      transferList: [port2],
    });
    this.#opened.promise.catch(() => undefined);
    this.#raft.on('message', (reply: RaftWorkerReply) => this.#onReply(reply));
    for (const [worker, name] of [
      [this.#raft, 'raft'],
      [this.#log, 'log'],
    ] as const) {
      worker.on('error', (error) => this.#onEnded(threadFailed(name, getErrorMessage(error), error)));
      worker.on('exit', () => this.#onEnded(threadFailed(name, 'unexpected exit')));
    }
  }

  /** Resolves when directory and port are open. Rejects with WORK_DIR_*, PORT_IN_USE, NOT_ALLOWED, DISK or BAD_INPUT. */
  opened(): Promise<MemberIdAndAddress> {
    const cancelTimeout = setRunningTimeout(OPEN_TIMEOUT_MS, () =>
      this.#onEnded(new MesoError('DISK', `opening the registry timed out after ${OPEN_TIMEOUT_MS / 1000} s`)),
    );
    return this.#opened.promise.finally(cancelTimeout);
  }

  /** Proposes an entry, and resolves to its index and result once it is committed and applied locally. */
  async propose(data: Uint8Array, features: number): Promise<{ readonly index: number; readonly result: Uint8Array }> {
    // Copy the data. A small Buffer is a view of Node's 8 KiB pool, all of which would be cloned and retained with the
    // entry.
    const own = new Uint8Array(data);
    const response = await this.#request('propose', { data: own, features }, PROPOSE_TIMEOUT_MS, true);
    return expect(response, 'result');
  }

  async readBarrier(): Promise<void> {
    await this.#request('read-barrier', {}, READ_TIMEOUT_MS);
  }

  async readState(): Promise<{ readonly index: number; readonly state: Uint8Array }> {
    return expect(await this.#request('read-state', {}, STATE_TIMEOUT_MS), 'state');
  }

  /** Queries the local state machine. The result is linearizable after a `readBarrier`. */
  async query(data: Uint8Array): Promise<Uint8Array> {
    return expect(await this.#request('query', { data }, READ_TIMEOUT_MS), 'queried').data;
  }

  async members(): Promise<RaftMembersView> {
    return expect(await this.#request('members', {}, READ_TIMEOUT_MS), 'members').members;
  }

  async addMember(name: string, address: string): Promise<void> {
    const timeoutMs = MEMBERSHIP_TIMEOUT_MS;
    await this.#request('add-member', { name, address, timeoutMs }, timeoutMs + READ_TIMEOUT_MS, true);
  }

  async removeMember(name: string): Promise<void> {
    await this.#request('remove-member', { name }, MEMBERSHIP_TIMEOUT_MS, true);
  }

  async transfer(name: string): Promise<void> {
    await this.#request('transfer', { name }, READ_TIMEOUT_MS, true);
  }

  async saveSnapshot(path: string): Promise<{ readonly index: number; readonly sizeBytes: number }> {
    return expect(await this.#request('save-snapshot', { path }, SNAPSHOT_TIMEOUT_MS), 'snapshot-saved');
  }

  /**
   * Declares that the committed state needs this feature level. As the leader, this member then admits no older member,
   * and no longer needs the members' announcements to accept proposals up to that level.
   */
  requireFeatures(features: number): void {
    this.#post({ kind: 'require-features', features });
  }

  /** Replaces the TLS identity for new connections. Existing connections stay open. */
  renewKeys(identity: NodeIdentity): void {
    const renewal: TlsIdentityUpdate = { kind: 'keys', identity };
    this.#raft.postMessage(renewal);
  }

  /** Hands over leadership if possible, then terminates both workers. Never rejects. */
  async close(): Promise<void> {
    if (this.#end === undefined) {
      this.#closed = deferred();
      this.#post({ kind: 'close' });
      const timer = setTimeout(() => this.#onEnded(undefined), CLOSE_TIMEOUT_MS);
      await this.#closed.promise;
      clearTimeout(timer);
    }
    await Promise.all([this.#raft.terminate(), this.#log.terminate()]);
  }

  #post(request: RaftWorkerRequest): void {
    this.#raft.postMessage(request, request.kind === 'propose' ? toTransferList(request.data) : []);
  }

  #request<Kind extends WorkerRequest['kind']>(
    kind: Kind,
    fields: RequestFields<Kind>,
    timeoutMs: number,
    changes = false,
  ): Promise<WorkerResponse> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) {
        reject(this.#end.error ?? new MesoError('NOT_LEADER', 'this master has shut down'));
        return;
      }
      this.#lastRequest += 1;
      const requestId = this.#lastRequest;
      const cancelTimeout = setRunningTimeout(timeoutMs, () =>
        this.#settle(requestId)?.reject(new RaftTimeoutError(kind, timeoutMs, changes)),
      );
      this.#pending.set(requestId, { resolve, reject, cancelTimeout, changes });
      this.#post({ kind, requestId, ...fields } as unknown as RaftWorkerRequest);
    });
  }

  #settle(requestId: number): Pending | undefined {
    const pending = this.#pending.get(requestId);
    if (pending === undefined) return undefined;
    this.#pending.delete(requestId);
    pending.cancelTimeout();
    return pending;
  }

  #onReply(reply: RaftWorkerReply): void {
    switch (reply.kind) {
      case 'opened':
        this.#opened.resolve({ memberId: reply.memberId, raftAddress: reply.raftAddress });
        return;
      case 'leadership':
        this.#options.observer.onLeadership(reply.view);
        return;
      case 'shared':
        this.#options.observer.onShared?.(reply.data);
        return;
      case 'ping':
        this.#post({ kind: 'pong', ping: reply.ping });
        return;
      case 'log':
        this.#options.observer.onLog(reply);
        return;
      case 'ended':
        this.#onEnded(reply.error === undefined ? undefined : fromPlainError(reply.error));
        return;
      case 'refused':
        this.#settle(reply.requestId)?.reject(fromPlainError(reply.error));
        return;
      default:
        this.#settle(reply.requestId)?.resolve(reply);
    }
  }

  #onEnded(error: MesoError | undefined): void {
    if (this.#end !== undefined) return;
    this.#end = { error };
    const reason = error ?? new MesoError('NOT_LEADER', 'this master has shut down');
    this.#opened.reject(reason);
    for (const requestId of [...this.#pending.keys()]) {
      const pending = this.#settle(requestId);
      pending?.reject(pending.changes ? new MesoError('OUTCOME_UNKNOWN', reason.message, { cause: reason }) : reason);
    }
    if (this.#closed === undefined) this.#options.observer.onEnded(error);
    else this.#closed.resolve();
  }
}

function expect<Kind extends WorkerResponse['kind']>(
  response: WorkerResponse,
  kind: Kind,
): Extract<WorkerResponse, { readonly kind: Kind }> {
  if (response.kind !== kind)
    throw new MesoError('INTERNAL', `unexpected reply from the raft thread: got ${response.kind}, expected ${kind}`);
  return response as Extract<WorkerResponse, { readonly kind: Kind }>;
}

function threadFailed(name: string, what: string, cause?: unknown): MesoError {
  return new MesoError('INTERNAL', `the ${name} thread failed: ${what}`, { cause });
}
