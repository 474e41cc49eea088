/**
 * The leader's admission state machine (src/raft/DESIGN.md#corebootstrap). It adds masters that an operator announced,
 * replaces members that lost their work directory, and removes members. It makes one membership change at a time. New
 * members start as learners and become voters once they have caught up. The machine lives from the leader becoming
 * ready until it steps down. All history that it needs is in the configuration, so a new leader can continue the work.
 *
 * A name never confers a vote: a new work directory has a new id, and the old id is removed before the new one receives
 * the log. Uncommitted configurations are never announced, because the next leader may not have them.
 */
import { unreachable } from '../../../base/assert.js';
import type { Instant } from '../../../base/clock.js';
import type { Core } from '../../../base/core.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { type Configuration, isJoint, isMember, type Member, type MemberId } from '../configuration.js';
import type { MembershipChange, RequestId, RequestRejectionReason } from '../protocol.js';
import { type KnownPeer, KnownPeers } from './peers.js';
import type {
  AdmissionEffect,
  AdmissionEvent,
  ConfiguredPeer,
  FollowerProgressById,
  JoinRejectionCode,
} from './protocol.js';

export interface AdmissionTiming {
  /** Maximum election timeout: the longest time that a live member can be silent. */
  readonly electionMaxMs: number;
  /** Interval for resending messages and retrying changes that had no effect. */
  readonly retryMs: number;
  /** Maximum time that a connection can outlive its process. After it, two peers with one name are real duplicates. */
  readonly duplicateMs: number;
  /** Timeout for an operator's add or remove request. */
  readonly requestMs: number;
}

export const DEFAULT_ADMISSION_TIMING: AdmissionTiming = {
  electionMaxMs: 1_600,
  retryMs: 500,
  duplicateMs: 20_000,
  requestMs: 60_000,
};

export interface AdmissionOptions {
  /** The leader itself, with its current name and address. */
  readonly member: Member;
  readonly clusterId: string;
  /** The latest configuration in the log, located at `configurationIndex`. */
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  /** Maximum number of pending operator requests. */
  readonly maxRequests: number;
  readonly timing: AdmissionTiming;
}

export type MemberAdmissionCore = Core<AdmissionEvent, AdmissionEffect>;

/** Creates the admission state machine for a leader that has become ready. */
export function createMemberAdmissionCore(options: AdmissionOptions): MemberAdmissionCore {
  return new AdmissionMachine(options);
}

type OperatorEvent = Extract<AdmissionEvent, { readonly kind: 'add' | 'remove' }>;

type Request = { readonly requestId: RequestId; readonly deadlineMs: number } & (
  | { readonly kind: 'add'; readonly peer: ConfiguredPeer }
  | { readonly kind: 'remove'; readonly name: string; readonly id: MemberId }
);

const TOO_MANY = reject('unavailable', 'too many pending membership changes; try again later');

class AdmissionMachine implements MemberAdmissionCore {
  readonly #options: AdmissionOptions;
  readonly #peers = new KnownPeers();
  #configuration: Configuration;
  #configurationIndex: number;
  /** The last commit index reported to this machine. */
  #commit = 0;
  #followers: FollowerProgressById = new Map();
  /**
   * The first `heardMs` reported for each follower. It does not prove contact, because a new leader initializes it to
   * the start of its term.
   */
  #firstHeardMs = new Map<MemberId, number>();
  /** Operator requests whose validation is waiting for a committed configuration. */
  #unvalidated: OperatorEvent[] = [];
  #requests: Request[] = [];
  /** The membership change that is pending in the Raft core. */
  #change: readonly MembershipChange[] | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  /** Time of each learner's last promotion attempt, for round-robin order. */
  readonly #promotedMs = new Map<MemberId, number>();
  #expected = '';
  #requiredFeatures = 0;
  #isDeposed = false;
  #nowMs = 0;
  #effects: AdmissionEffect[] = [];

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#configuration = options.configuration;
    this.#configurationIndex = options.configurationIndex;
  }

  step(events: readonly AdmissionEvent[], now: Instant): readonly AdmissionEffect[] {
    this.#nowMs = now.monotonicMs;
    for (const event of events) if (!this.#isDeposed) this.#handle(event);
    if (!this.#isDeposed) this.#advance();
    this.#expect();
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  nextDeadlineMs(): number | undefined {
    return this.#isDeposed ? undefined : this.#nowMs + this.#options.timing.retryMs;
  }

  /* ------------------------------------------------------------ events */

  #handle(event: AdmissionEvent): void {
    switch (event.kind) {
      case 'announcement':
        if (event.announcement.member.id !== this.#options.member.id)
          this.#peers.record(event.announcement, this.#nowMs);
        return;
      case 'disconnected':
        this.#peers.forget(event.id);
        return;
      case 'configured':
        this.#configuration = event.configuration;
        this.#configurationIndex = event.index;
        return;
      case 'followers':
        this.#commit = event.commit;
        this.#updateFollowers(event.followers);
        return;
      case 'required-features':
        this.#requiredFeatures = event.features;
        return;
      case 'add':
      case 'remove':
        if (this.#unvalidated.length < this.#options.maxRequests) this.#unvalidated.push(event);
        else this.#answer(event.requestId, TOO_MANY);
        return;
      case 'changed':
        this.#commit = Math.max(this.#commit, event.index);
        this.#change = undefined;
        return;
      case 'refused':
        this.#handleRefused(event.reason);
        return;
      case 'deposed':
        this.#isDeposed = true;
        for (const { requestId } of [...this.#unvalidated, ...this.#requests])
          this.#answer(
            requestId,
            reject(
              'unavailable',
              "leadership changed during the membership change; check 'mesoctl master list', and retry if needed",
            ),
          );
        this.#unvalidated = [];
        this.#requests = [];
        return;
      case 'tick':
        return;
      default:
        unreachable(event);
    }
  }

  #updateFollowers(followers: FollowerProgressById): void {
    this.#followers = followers;
    const first = this.#firstHeardMs;
    this.#firstHeardMs = new Map([...followers].map(([id, { heardMs }]) => [id, first.get(id) ?? heardMs]));
  }

  #validateRequest(operatorEvent: OperatorEvent): void {
    if (operatorEvent.kind === 'add') this.#handleAdd(operatorEvent.requestId, operatorEvent.peer);
    else this.#handleRemove(operatorEvent.requestId, operatorEvent.name);
  }

  #handleAdd(requestId: RequestId, peer: ConfiguredPeer): void {
    const { members, learners } = this.#configuration;
    const sameName = members.find(({ name }) => name === peer.name);
    const isWaited = this.#requests.some((request) => request.kind === 'add' && request.peer.name === peer.name);
    if (sameName !== undefined && !learners.includes(sameName.id))
      this.#answer(requestId, reject('conflict', `${peer.name} is already a member, at ${sameName.address}`));
    else if (sameName !== undefined)
      this.#answer(
        requestId,
        reject('conflict', `${peer.name} is already a member and is catching up; it will become a voter automatically`),
      );
    else if (isWaited) this.#answer(requestId, reject('conflict', `${peer.name} is already being added`));
    else this.#admitRequest({ kind: 'add', requestId, peer, deadlineMs: this.#deadlineMs });
  }

  #handleRemove(requestId: RequestId, name: string): void {
    const { members, voters } = this.#configuration;
    const member = members.find((known) => known.name === name);
    if (member === undefined) {
      const names = members.map((known) => known.name).sort();
      this.#answer(requestId, reject('not-found', `master ${name} not found; the members are ${names.join(', ')}`));
      return;
    }
    if (voters.length === 1 && voters[0] === member.id) {
      this.#answer(requestId, reject('conflict', `${name} is the only voter; add another master before removing it`));
      return;
    }
    const error = this.#validateRemoval(member);
    if (error !== undefined) {
      this.#answer(requestId, error);
      return;
    }
    this.#admitRequest({ kind: 'remove', requestId, name, id: member.id, deadlineMs: this.#deadlineMs });
  }

  /**
   * Rejects a removal if the remaining voters would have no reachable majority. No later membership change could repair
   * that.
   */
  #validateRemoval({ id: leaving, name }: Pick<Member, 'id' | 'name'>): Rejection | undefined {
    const { voters } = this.#configuration;
    const remaining = voters.filter((id) => id !== leaving);
    if (remaining.length === voters.length) return undefined;
    const dead = remaining.filter((id) => !this.#isReachable(id));
    if (remaining.length - dead.length > remaining.length / 2) return undefined;
    const names = dead.map((id) => this.#nameOf(id)).sort();
    const text = `removing ${name} would leave no majority: cannot reach ${names.join(', ')}; start or remove the unreachable masters first`;
    return reject('conflict', text);
  }

  #admitRequest(request: Request): void {
    if (this.#requests.length < this.#options.maxRequests) this.#requests.push(request);
    else this.#answer(request.requestId, TOO_MANY);
  }

  get #deadlineMs(): number {
    return this.#nowMs + this.#options.timing.requestMs;
  }

  #handleRefused(reason: RequestRejectionReason): void {
    if (reason === 'invalid')
      this.#effects.push({
        type: 'now',
        kind: 'log',
        level: 'warn',
        message: 'membership change rejected as invalid',
        fields: { changes: this.#change },
      });
    this.#change = undefined;
    this.#retryAtMs = this.#nowMs + this.#options.timing.retryMs;
  }

  /* ------------------------------------------------------------ periodic work */

  #advance(): void {
    const isCommitted = this.#configurationIndex <= this.#commit;
    const isStable = this.#change === undefined && isCommitted && !isJoint(this.#configuration);
    if (isStable) {
      this.#answerDone();
      for (const operatorEvent of this.#unvalidated.splice(0)) this.#validateRequest(operatorEvent);
    }
    this.#expireRequests();
    for (const peer of [...this.#peers.all()]) this.#admitOrRefuse(peer, isStable);
    if (!isStable || this.#nowMs < this.#retryAtMs) return;
    this.#change =
      this.#nextRemoval() ?? this.#nextNewcomer() ?? this.#nextDescription() ?? this.#nextPromotion() ?? undefined;
    if (this.#change !== undefined)
      this.#effects.push({ type: 'now', kind: 'change-membership', changes: this.#change });
  }

  #answerDone(): void {
    const { members, voters } = this.#configuration;
    this.#requests = this.#requests.filter((request) => {
      const isDone =
        request.kind === 'remove'
          ? !isMember(this.#configuration, request.id)
          : members.some(({ id, name }) => name === request.peer.name && voters.includes(id));
      if (isDone) this.#answer(request.requestId, undefined);
      return !isDone;
    });
  }

  #expireRequests(): void {
    this.#requests = this.#requests.filter((request) => {
      if (this.#nowMs < request.deadlineMs) return true;
      this.#answer(request.requestId, reject('timeout', this.#missingFor(request)));
      return false;
    });
  }

  #missingFor(request: Request): string {
    if (request.kind === 'remove')
      return `timed out removing ${request.name}: a majority has not committed the change; 'mesoctl master list' shows which masters are reachable`;
    const { name, address } = request.peer;
    if (this.#configuration.members.some((member) => member.name === name))
      return `${name} was added and is catching up; it will become a voter automatically (see 'mesoctl master list')`;
    return `timed out waiting for master ${name} at ${address}: start it with --name ${name} --join, then add it again`;
  }

  /** Sends `admit` to a learner that has not started Raft yet, or `refuse` to a peer that cannot join. */
  #admitOrRefuse(peer: KnownPeer, isStable: boolean): void {
    const { member, bootstrapState, clusterId } = peer.announcement;
    const hasBegun = bootstrapState === 'member';
    if (hasBegun && clusterId !== this.#options.clusterId)
      this.#refuse(
        peer,
        'wrong-cluster',
        `${member.name} belongs to cluster ${clusterId}, but this cluster is ${this.#options.clusterId}`,
      );
    else if (!isStable) return;
    else if (this.#configuration.learners.includes(member.id)) {
      if (!hasBegun) this.#sendThrottled(peer, { kind: 'admit', clusterId: this.#options.clusterId });
    } else if (isMember(this.#configuration, member.id)) return;
    else if (hasBegun) this.#refuse(peer, 'removed', `${member.name} was removed from this cluster`);
    else if (peer.announcement.features < this.#requiredFeatures) this.#refuseOlderRelease(peer);
    else this.#checkNonMember(peer);
  }

  /** Refuses a peer that would stop on the first entry it cannot apply. As a voter, it could cost the quorum. */
  #refuseOlderRelease(peer: KnownPeer): void {
    const { name } = peer.announcement.member;
    const message = `master ${name} runs a version that cannot read this cluster's state: upgrade it first`;
    // An older release could not decode a more specific code.
    this.#refuse(peer, 'not-expected', message);
    const request = this.#requestFor(name);
    if (request === undefined) return;
    this.#requests = this.#requests.filter((other) => other !== request);
    this.#answer(request.requestId, reject('conflict', message));
  }

  /** Refuses an unknown non-member if its name is unexpected or belongs to a live member. */
  #checkNonMember(peer: KnownPeer): void {
    const { name } = peer.announcement.member;
    const sameName = this.#configuration.members.find((member) => member.name === name);
    if (sameName === undefined) {
      if (this.#requestFor(name) === undefined)
        this.#refuse(peer, 'not-expected', `master ${name} has not been added to this cluster`);
      return;
    }
    if (this.#isLiveDuplicate(sameName.id, peer))
      this.#refuse(peer, 'name-in-use', `another master named ${name} is running at ${sameName.address}`);
  }

  /**
   * Whether member `id` is running at the same time as the new peer with its name, rather than being a stale
   * connection.
   */
  #isLiveDuplicate(id: MemberId, { firstSeenMs }: KnownPeer): boolean {
    const { electionMaxMs, duplicateMs } = this.#options.timing;
    if (id === this.#options.member.id) return true;
    const heardMs = this.#followers.get(id)?.heardMs ?? Number.NEGATIVE_INFINITY;
    if (heardMs !== this.#firstHeardMs.get(id) && heardMs - firstSeenMs >= electionMaxMs) return true;
    return this.#peers.find(id) !== undefined && this.#nowMs - firstSeenMs >= duplicateMs;
  }

  #nextRemoval(): readonly MembershipChange[] | undefined {
    for (const request of this.#requests) {
      if (request.kind !== 'remove') continue;
      const error = this.#validateRemoval(request);
      if (error === undefined) return [{ kind: 'remove', id: request.id }];
      this.#requests = this.#requests.filter((other) => other !== request);
      this.#answer(request.requestId, error);
    }
    return undefined;
  }

  /** Returns the change that adds an announced master, or replaces a member that lost its work directory. */
  #nextNewcomer(): readonly MembershipChange[] | undefined {
    for (const { announcement } of this.#peers.all()) {
      const { member, bootstrapState } = announcement;
      if (bootstrapState === 'member' || isMember(this.#configuration, member.id)) continue;
      if (announcement.features < this.#requiredFeatures) continue;
      const sameName = this.#configuration.members.find(({ name }) => name === member.name);
      if (sameName !== undefined) {
        if (!this.#mayBeAlive(sameName.id))
          return [
            { kind: 'remove', id: sameName.id },
            { kind: 'add-learner', member },
          ];
      } else if (this.#isAnnounced(member)) return [{ kind: 'add-learner', member }];
    }
    return undefined;
  }

  #isAnnounced(member: Member): boolean {
    const request = this.#requestFor(member.name);
    if (request === undefined || request.peer.address === member.address) return request !== undefined;
    this.#requests = this.#requests.filter((other) => other !== request);
    const { requestId, peer } = request;
    this.#answer(
      requestId,
      reject(
        'conflict',
        `${peer.name} advertises ${member.address}, not ${peer.address}: add it with the advertised address`,
      ),
    );
    return false;
  }

  #requestFor(name: string): Extract<Request, { kind: 'add' }> | undefined {
    for (const request of this.#requests) if (request.kind === 'add' && request.peer.name === name) return request;
    return undefined;
  }

  /** Returns the change that records a member's new name or address, including the leader's own. */
  #nextDescription(): readonly MembershipChange[] | undefined {
    const { members } = this.#configuration;
    const announcedMembers = [...this.#peers.all()].map(({ announcement }) => announcement.member);
    for (const member of [this.#options.member, ...announcedMembers]) {
      const known = members.find(({ id }) => id === member.id);
      if (known === undefined || (known.name === member.name && known.address === member.address)) continue;
      if (!members.some(({ id, name }) => name === member.name && id !== member.id))
        return [{ kind: 'describe', member }];
    }
    return undefined;
  }

  /** Picks the next responsive learner to promote, round-robin. The Raft core rejects learners that lag. */
  #nextPromotion(): readonly MembershipChange[] | undefined {
    const triedMs = (id: MemberId) => this.#promotedMs.get(id) ?? Number.NEGATIVE_INFINITY;
    const id = this.#configuration.learners
      .filter((learner) => (this.#followers.get(learner)?.match ?? 0) > 0 && this.#isHeard(learner))
      .sort((a, b) => triedMs(a) - triedMs(b))[0];
    if (id === undefined) return undefined;
    this.#promotedMs.set(id, this.#nowMs);
    return [{ kind: 'promote', id }];
  }

  #isHeard(id: MemberId): boolean {
    const heardMs = this.#followers.get(id)?.heardMs ?? Number.NEGATIVE_INFINITY;
    return this.#nowMs - heardMs < this.#options.timing.electionMaxMs;
  }

  /** Whether the member is both connected and has responded recently. */
  #isReachable(id: MemberId): boolean {
    return id === this.#options.member.id || (this.#peers.find(id) !== undefined && this.#isHeard(id));
  }

  /** Whether the member is connected or has responded recently. */
  #mayBeAlive(id: MemberId): boolean {
    return id === this.#options.member.id || this.#peers.find(id) !== undefined || this.#isHeard(id);
  }

  #nameOf(id: MemberId): string {
    return this.#configuration.members.find((member) => member.id === id)?.name ?? id;
  }

  /* ------------------------------------------------------------ effects */

  /**
   * Refuses a peer, which makes its process exit. A deposed leader could otherwise refuse peers that its successor
   * admitted, so it first waits longer than a leader can last without a quorum. `wrong-cluster` does not depend on the
   * leader and is sent immediately.
   */
  #refuse(peer: KnownPeer, code: JoinRejectionCode, message: string): void {
    const knownMs = this.#nowMs - peer.stateChangedMs;
    if (code !== 'wrong-cluster' && knownMs < this.#options.timing.electionMaxMs) return;
    this.#sendThrottled(peer, { kind: 'refuse', code, message });
  }

  #sendThrottled(peer: KnownPeer, message: Extract<AdmissionEffect, { kind: 'send' }>['message']): void {
    if (this.#nowMs - peer.lastSentMs < this.#options.timing.retryMs) return;
    peer.lastSentMs = this.#nowMs;
    this.#effects.push({ type: 'now', kind: 'send', to: peer.announcement.member.id, message });
  }

  #answer(requestId: RequestId, rejection: Rejection | undefined): void {
    this.#effects.push({ type: 'now', kind: 'answer', requestId, rejection });
  }

  #expect(): void {
    const addresses = this.#requests.flatMap((request) => (request.kind === 'add' ? [request.peer.address] : []));
    const text = addresses.join(' ');
    if (text === this.#expected) return;
    this.#expected = text;
    this.#effects.push({ type: 'now', kind: 'expect', addresses });
  }
}
