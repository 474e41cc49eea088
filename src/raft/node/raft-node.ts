/**
 * Wires up a running Raft member inside the Raft worker. It routes events and effects between the log worker,
 * transport, core and membership, and replies to the main thread (the host). It makes no decisions.
 *
 * Invariants: every host request gets one reply, or has an unknown outcome after `ended`; no Raft message is sent
 * before the directory belongs to a cluster; nothing is sent, written or answered after the first failure.
 */
import { assertPresent, unreachable } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { fromPlainError, toPlainError } from '../../base/plain-error.js';
import type { Random } from '../../base/random.js';
import { hostAndPort } from '../../net/address.js';
import { type Configuration, listVoters, type Member } from '../core/configuration.js';
import { DivergedLogError, LostEntriesError } from '../core/follower.js';
import type { LeadershipStatus, StoredState } from '../core/protocol.js';
import { createRaftCore, type RaftCore } from '../core/raft-core.js';
import type { LogWorkerReply, LogWorkerRequest, StateMachineNotice, StoredMemberIdentity } from '../sqlite/protocol.js';
import type { PeerTransportFailure, Transport, TransportObserver } from '../transport/transport.js';
import { CoreDriver, type NotificationEffect } from './core-driver.js';
import {
  addressesToProbe,
  duplicateMemberError,
  type IdentityCheckInput,
  MemberIdentityCheck,
  selfJoinError,
} from './identity-check.js';
import { buildMembersView } from './members-view.js';
import { Membership } from './membership.js';
import { PendingProposals } from './proposals.js';
import type { RaftWorkerReply, RaftWorkerRequest } from './protocol.js';
import { peersLostDataError, rejectionReasonToError } from './refusals.js';
import type { RaftSettings } from './settings.js';
import { PING_INTERVAL_MS, Watchdog, type WatchdogAction } from './watchdog.js';

export interface RaftNodeOptions {
  readonly settings: RaftSettings;
  readonly clock: Clock;
  readonly random: Random;
  newId(): string;
  sendToLogWorker(request: LogWorkerRequest): void;
  createTransport(observer: TransportObserver): Transport;
  sendToHost(reply: RaftWorkerReply): void;
  /** Kills the process, after the watchdog has given up on the main thread. */
  killProcess(): void;
}

/** Maximum wait for the leadership handover during shutdown. */
const HANDOVER_TIMEOUT_MS = 1_000;
/** Fraction of the election timeout by which leases are shortened to allow for clock drift. */
const LEASE_DRIFT = 0.1;
/** The feature level that every release supports, assumed for members that have not announced one. */
const FIRST_FEATURES = 2;

export class RaftNode {
  readonly #options: RaftNodeOptions;
  readonly #transport: Transport;
  readonly #membership: Membership;
  readonly #identityCheck = new MemberIdentityCheck();
  readonly #proposals = new PendingProposals();
  readonly #watchdog: Watchdog;
  readonly #watchdogTimer: NodeJS.Timeout;
  #identity: StoredMemberIdentity | undefined;
  #predecessorId: string | undefined;
  #stored: StoredState | undefined;
  #self: Member | undefined;
  #core: RaftCore | undefined;
  #driver: CoreDriver | undefined;
  #clusterId: string | undefined;
  #leadership: LeadershipStatus = { term: 0, role: 'follower', leader: undefined, isReady: false };
  #notice: StateMachineNotice;
  #handover: NodeJS.Timeout | undefined;
  #isClosing = false;
  #isEnded = false;

  constructor(options: RaftNodeOptions) {
    this.#options = options;
    this.#transport = options.createTransport({
      onAnnouncement: (announcement) => {
        this.#identityCheck.onAnnouncement(announcement);
        this.#membership.onAnnouncement(announcement);
      },
      onOtherCluster: (announcement) => this.#identityCheck.onOtherCluster(announcement),
      onMessage: (message) => this.#driver?.post({ kind: 'message', message }),
      onBootstrapMessage: (from, message) => this.#membership.onBootstrapMessage(from, message),
      onDisconnected: (id) => {
        this.#driver?.post({ kind: 'peer-disconnected', id });
        this.#membership.onDisconnected(id);
      },
      onConnectionError: (failure) => this.#onTransportError(failure),
    });
    this.#membership = new Membership({
      settings: options.settings,
      clock: options.clock,
      transport: this.#transport,
      newId: options.newId,
      persistBootstrapState: (bootstrapState, configuration) =>
        options.sendToLogWorker({ kind: 'save-bootstrap-state', bootstrapState, configuration }),
      start: (clusterId, configuration) => this.#start(clusterId, configuration),
      changeMembership: (requestId, changes) => this.#driver?.post({ kind: 'change-membership', requestId, changes }),
      progress: () => this.#core?.status ?? { followers: new Map(), commit: 0 },
      answer: (requestId, error) => {
        if (error === undefined) options.sendToHost({ kind: 'done', requestId });
        else this.#refuse(requestId, error);
      },
      log: (level, fields, message) => this.#log(level, fields, message),
      onFailed: (error) => this.#fail(error),
    });
    this.#watchdog = new Watchdog(this.#nowMs);
    this.#watchdogTimer = setInterval(() => this.#watch(), PING_INTERVAL_MS);
  }

  /* ------------------------------------------------------------ the main thread */

  onRequest(request: RaftWorkerRequest): void {
    if (this.#isEnded) return;
    switch (request.kind) {
      case 'propose':
        this.#propose(request);
        return;
      case 'read-barrier':
        this.#whenStarted(request.requestId, (driver) => driver.post({ kind: 'read', requestId: request.requestId }));
        return;
      case 'read-state':
      case 'query':
      case 'save-snapshot':
        this.#options.sendToLogWorker(request);
        return;
      case 'members':
        this.#answerMembers(request.requestId);
        return;
      case 'add-member': {
        const { requestId, name, address } = request;
        this.#membership.add(requestId, { name, address });
        return;
      }
      case 'remove-member':
        this.#membership.remove(request.requestId, request.name);
        return;
      case 'transfer':
        this.#transfer(request.requestId, request.name);
        return;
      case 'require-features':
        this.#membership.requireFeatures(request.features);
        return;
      case 'pong':
        this.#actAll(this.#watchdog.onPong(this.#nowMs));
        return;
      case 'close':
        this.#close();
        return;
      default:
        unreachable(request);
    }
  }

  #propose({ requestId, data, features }: Extract<RaftWorkerRequest, { kind: 'propose' }>): void {
    const behind = this.#membership.configuration.members.find(
      ({ id }) => id !== this.#self?.id && (this.#membership.announced.get(id)?.features ?? FIRST_FEATURES) < features,
    );
    if (behind !== undefined && features > this.#membership.requiredFeatures) {
      const what = `master ${behind.name} runs a version that does not support this operation: upgrade it first`;
      this.#refuse(requestId, new MesoError('REFUSED', what));
      return;
    }
    this.#whenStarted(requestId, (driver) => driver.post({ kind: 'propose', requestId, data: [data] }));
  }

  #answerMembers(requestId: number): void {
    const plaintext = this.#transport
      .status()
      .flatMap(({ id, isPlaintext }) => (isPlaintext && id !== undefined ? [id] : []));
    const members = buildMembersView({
      configuration: this.#membership.configuration,
      status: this.#core?.status,
      selfId: this.#self?.id ?? '',
      clusterId: this.#clusterId,
      connected: this.#transport.connected(),
      plaintext: new Set(plaintext),
      announced: this.#membership.announced,
      nowMs: this.#nowMs,
    });
    this.#options.sendToHost({ kind: 'members', requestId, members });
  }

  #transfer(requestId: number, name: string): void {
    const target = this.#membership.configuration.members.find((member) => member.name === name);
    if (target === undefined) {
      const names = this.#membership.configuration.members.map((member) => member.name).sort();
      const message = `master ${name} not found; the members are ${names.join(', ')}`;
      this.#refuse(requestId, new MesoError('NOT_FOUND', message));
      return;
    }
    this.#whenStarted(requestId, (driver) => driver.post({ kind: 'transfer', requestId, to: target.id }));
  }

  #whenStarted(requestId: number, act: (driver: CoreDriver) => void): void {
    if (this.#driver === undefined) this.#refuse(requestId, rejectionReasonToError('not-leader'));
    else act(this.#driver);
  }

  #refuse(requestId: number, error: MesoError): void {
    this.#options.sendToHost({ kind: 'refused', requestId, error: toPlainError(error) });
  }

  #publishLeadership(): void {
    const { memberId = '' } = this.#identity ?? {};
    const { voters } = this.#membership.configuration;
    const about = { memberId, clusterId: this.#clusterId, voters: voters.length, notice: this.#notice };
    const predecessorId = this.#predecessorId;
    this.#options.sendToHost({ kind: 'leadership', view: { ...this.#leadership, ...about, predecessorId } });
  }

  #log(level: 'debug' | 'info' | 'warn' | 'error', fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#options.sendToHost({ kind: 'log', level, message, fields });
  }

  /* ------------------------------------------------------------ the log worker */

  onLog(reply: LogWorkerReply): void {
    if (this.#isEnded) return;
    switch (reply.kind) {
      case 'opened':
        this.#onOpened(reply);
        return;
      case 'persisted':
        this.#driver?.onPersisted(reply.batch);
        return;
      case 'applied':
        this.#onApplied(reply);
        return;
      case 'installed':
        this.#onInstalled(reply);
        return;
      case 'bootstrap-state-saved':
        this.#membership.onBootstrapStatePersisted();
        return;
      case 'log-read':
      case 'snapshot-opened':
      case 'snapshot-read':
      case 'compacted':
        this.#driver?.post(reply);
        return;
      case 'state':
      case 'queried':
        this.#options.sendToHost(reply);
        return;
      case 'snapshot-saved':
        this.#onSnapshotSaved(reply);
        return;
      case 'closed':
        this.#finish(undefined);
        return;
      case 'failed':
        this.#finish(fromPlainError(reply.error));
        return;
      default:
        unreachable(reply);
    }
  }

  /** Stops the member after the log worker exited. The outcome of its unanswered requests is unknown. */
  onLogClosed(): void {
    this.#finish(new MesoError('INTERNAL', 'the log thread exited unexpectedly'));
  }

  #onApplied({ index, results, notice, shared }: Extract<LogWorkerReply, { kind: 'applied' }>): void {
    const { sendToHost } = this.#options;
    this.#publishShared(shared);
    for (const outcome of this.#proposals.applied(index, results)) {
      const { requestId } = outcome;
      if (outcome.kind === 'applied')
        sendToHost({ kind: 'result', requestId, index: outcome.index, result: outcome.result });
      else this.#refuse(requestId, new MesoError('NOT_LEADER', 'a new leader overwrote the proposed log entry'));
    }
    this.#answerReads();
    this.#driver?.post({ kind: 'applied', index });
    if (notice === undefined) return;
    this.#notice = notice;
    this.#publishLeadership();
  }

  /**
   * Handles an installed snapshot. It may contain this member's earlier proposals but not their results, so those fail
   * with OUTCOME_UNKNOWN.
   */
  #onInstalled({ index, notice, shared }: Extract<LogWorkerReply, { kind: 'installed' }>): void {
    this.#publishShared(shared);
    const what =
      'leadership changed and a snapshot replaced the log: check whether the change was applied, and retry if needed';
    for (const requestId of this.#proposals.installed(index))
      this.#refuse(requestId, new MesoError('OUTCOME_UNKNOWN', what));
    this.#answerReads();
    this.#notice = notice;
    this.#publishLeadership();
  }

  #publishShared(data: Uint8Array | undefined): void {
    if (data !== undefined) this.#options.sendToHost({ kind: 'shared', data });
  }

  /** Completes the read barriers whose index has been applied. */
  #answerReads(): void {
    for (const requestId of this.#proposals.takeReads()) this.#options.sendToHost({ kind: 'done', requestId });
  }

  #onSnapshotSaved({ requestId, snapshot, error }: Extract<LogWorkerReply, { kind: 'snapshot-saved' }>): void {
    if (snapshot === undefined)
      this.#refuse(
        requestId,
        error === undefined ? new MesoError('DISK', 'failed to save the snapshot') : fromPlainError(error),
      );
    else {
      const { index, sizeBytes } = snapshot;
      this.#options.sendToHost({ kind: 'snapshot-saved', requestId, index, sizeBytes });
    }
  }

  /* ------------------------------------------------------------ becoming a member */

  #onOpened(opened: Extract<LogWorkerReply, { kind: 'opened' }>): void {
    const { identity, stored, notice, shared } = opened;
    this.#publishShared(shared);
    this.#identity = identity;
    this.#predecessorId = opened.predecessorId;
    this.#stored = stored;
    this.#notice = notice;
    this.#listen(opened).catch((error: unknown) => this.#fail(error));
  }

  async #listen({ identity, stored, replaced }: Extract<LogWorkerReply, { kind: 'opened' }>): Promise<void> {
    const { settings } = this.#options;
    const bootstrapState = identity.bootstrapState.kind;
    const clusterId = identity.bootstrapState.kind === 'empty' ? undefined : identity.bootstrapState.clusterId;
    const unbound = { id: identity.memberId, name: settings.name, address: '' };
    const peersDigest = undefined;
    const { features, apiAddress, version } = settings;
    const announcement = { member: unbound, bootstrapState, clusterId, peersDigest, features, apiAddress, version };
    this.#transport.announce(announcement);
    const { ip, port } = await this.#transport.listen();
    if (this.#isEnded) return;
    const listed = settings.peers?.find(({ name }) => name === settings.name)?.address;
    const address = listed ?? hostAndPort(settings.advertisedHost ?? ip, port);
    if (bootstrapState === 'empty' && settings.join === address) throw selfJoinError(address);
    this.#self = { ...unbound, address };
    this.#transport.announce({ ...announcement, member: this.#self });
    await this.#checkIdentity({ self: this.#self, listening: hostAndPort(ip, port), stored, replaced });
    if (this.#isEnded) return;
    if (identity.name !== settings.name) this.#options.sendToLogWorker({ kind: 'save-name', name: settings.name });
    this.#membership.begin(identity, stored, this.#self);
    this.#options.sendToHost({ kind: 'opened', memberId: identity.memberId, raftAddress: address });
  }

  async #checkIdentity(input: Omit<IdentityCheckInput, 'quietMs'>): Promise<void> {
    const { quietMs } = this.#options.settings;
    this.#transport.setAddresses(addressesToProbe(input));
    const address = await this.#identityCheck.run({ ...input, quietMs });
    if (address === undefined) return;
    const advice = 'correct --peers or --raft-advertise-ip, unless the other masters can reach that address';
    this.#log(
      'warn',
      { address, listening: input.listening, advice },
      'cannot reach this master at its advertised Raft address',
    );
  }

  /** Starts the Raft core, once the directory belongs to a cluster. */
  #start(clusterId: string, first: Configuration): void {
    const { settings, clock, random } = this.#options;
    const identity = assertPresent(this.#identity, 'the log store must be open');
    const found = assertPresent(this.#stored, 'the log store must be open');
    // Use the log read at startup, unless the directory has only just become a member.
    const stored = identity.bootstrapState.kind === 'member' ? found : newLog(first);
    this.#clusterId = clusterId;
    const core = createRaftCore({
      id: identity.memberId,
      stored,
      random,
      timing: settings.timing,
      limits: settings.limits,
      reads: settings.reads,
      leaseDrift: LEASE_DRIFT,
      nowMs: this.#nowMs,
    });
    this.#core = core;
    this.#stored = undefined;
    this.#driver = new CoreDriver({
      core,
      clock,
      sendToLogWorker: (request) => this.#options.sendToLogWorker(request),
      send: (message) => this.#transport.send(message),
      onNotification: (effect) => this.#onNotification(effect),
      onFatal: (error) => this.#fail(error),
    });
    this.#publishLeadership();
  }

  /* ------------------------------------------------------------ the Raft core */

  #onNotification(effect: NotificationEffect): void {
    switch (effect.kind) {
      case 'proposed':
        this.#proposals.proposed(effect.requestId, effect.term, effect.firstIndex);
        return;
      case 'dropped':
        for (const requestId of this.#proposals.dropped(effect.fromIndex))
          this.#refuse(
            requestId,
            new MesoError('OUTCOME_UNKNOWN', 'leadership was lost before the change was committed'),
          );
        return;
      case 'refused':
        if (!this.#membership.onRefused(effect.requestId, effect.reason))
          this.#refuse(effect.requestId, rejectionReasonToError(effect.reason));
        return;
      case 'read-ready':
        if (this.#proposals.addRead(effect.requestId, effect.index))
          this.#options.sendToHost({ kind: 'done', requestId: effect.requestId });
        return;
      case 'changed':
        this.#membership.onChanged(effect.requestId, effect.index);
        return;
      case 'transferred':
        this.#options.sendToHost({ kind: 'done', requestId: effect.requestId });
        return;
      case 'leadership':
        this.#onLeadership(effect.leadership);
        return;
      case 'configured':
        this.#membership.onConfigured(effect.configuration, effect.index);
        this.#publishLeadership();
        return;
      default:
        unreachable(effect);
    }
  }

  #onLeadership(leadership: LeadershipStatus): void {
    this.#leadership = leadership;
    this.#membership.onLeadership(leadership);
    if (leadership.role !== 'leader' && this.#handover !== undefined) this.#closeLog();
    this.#publishLeadership();
  }

  #onTransportError(failure: PeerTransportFailure): void {
    const { address, code, detail } = failure;
    this.#identityCheck.onConnectionError(failure);
    if (code === 'twin') this.#fail(duplicateMemberError(address));
    const level = code === 'unreachable' || code === 'queue-full' ? 'info' : 'warn';
    this.#log(level, { address, code, detail }, 'Raft peer connection error');
  }

  /* ------------------------------------------------------------ watchdog and shutdown */

  #watch(): void {
    const [first, second] = listVoters(this.#membership.configuration);
    const isOnlyVoter = first !== undefined && first === this.#self?.id && second === undefined;
    this.#actAll(this.#watchdog.tick(this.#nowMs, isOnlyVoter));
  }

  #actAll(actions: readonly WatchdogAction[]): void {
    for (const action of actions) this.#act(action);
  }

  #act(action: WatchdogAction): void {
    switch (action.kind) {
      case 'ping':
        this.#options.sendToHost({ kind: 'ping', ping: action.ping });
        return;
      case 'resign':
        this.#log('error', {}, 'main thread is unresponsive; giving up leadership');
        this.#driver?.post({ kind: 'candidacy', isAllowed: false });
        return;
      case 'recovered':
        if (!this.#isClosing) this.#driver?.post({ kind: 'candidacy', isAllowed: true });
        return;
      case 'end':
        this.#options.killProcess();
        return;
      default:
        unreachable(action);
    }
  }

  #close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    if (this.#leadership.role !== 'leader') {
      this.#closeLog();
      return;
    }
    this.#handover = setTimeout(() => this.#closeLog(), HANDOVER_TIMEOUT_MS);
    this.#driver?.post({ kind: 'candidacy', isAllowed: false });
  }

  #closeLog(): void {
    clearTimeout(this.#handover);
    this.#handover = undefined;
    this.#options.sendToLogWorker({ kind: 'close' });
  }

  #fail(error: unknown): void {
    // Record the data loss on disk, because the next leader could not detect it. The log worker replies with `failed`.
    if (error instanceof LostEntriesError)
      this.#options.sendToLogWorker({ kind: 'mark-data-loss', why: error.message });
    else if (error instanceof DivergedLogError) this.#finish(peersLostDataError(error));
    else
      this.#finish(
        error instanceof MesoError ? error : new MesoError('INTERNAL', getErrorMessage(error), { cause: error }),
      );
  }

  /** Stops all activity immediately. The main thread then terminates the workers. */
  #finish(error: MesoError | undefined): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    clearInterval(this.#watchdogTimer);
    clearTimeout(this.#handover);
    this.#driver?.stop();
    this.#membership.stop();
    const notifyEnded = () =>
      this.#options.sendToHost({ kind: 'ended', error: error === undefined ? undefined : toPlainError(error) });
    this.#transport.close().then(notifyEnded, notifyEnded);
  }

  get #nowMs(): number {
    return this.#options.clock.now().monotonicMs;
  }
}

/** Returns the empty log of a new member. */
function newLog(configuration: Configuration): StoredState {
  return {
    hardState: { term: 0, vote: undefined, commit: 0 },
    base: { index: 0, term: 0, configuration },
    terms: [],
    lastIndex: 0,
    configurations: [],
    recent: [],
    applied: 0,
  };
}
