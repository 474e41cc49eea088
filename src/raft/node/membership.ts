/**
 * Runs the bootstrap and admission state machines (core/bootstrap) alongside the Raft core, and maintains the list of
 * peers to dial. It only routes events and effects.
 *
 * Invariants: `start` is called once; request ids count down from -1, so they never collide with the main thread's.
 */
import { assertPresent, unreachable } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import { CoreLoop } from '../../base/system/core-loop.js';
import { createMemberAdmissionCore, DEFAULT_ADMISSION_TIMING } from '../core/bootstrap/admission.js';
import { createBootstrap, DEFAULT_BOOTSTRAP_TIMING } from '../core/bootstrap/bootstrap.js';
import type {
  AdmissionEffect,
  AdmissionEvent,
  BootstrapEffect,
  BootstrapEvent,
  BootstrapMessage,
  BootstrapState,
  FollowerProgressById,
  PeerAnnouncement,
} from '../core/bootstrap/protocol.js';
import {
  type Configuration,
  EMPTY_CONFIGURATION,
  isMember,
  type Member,
  type MemberId,
} from '../core/configuration.js';
import type { LeadershipStatus, MembershipChange, RequestRejectionReason, StoredState } from '../core/protocol.js';
import type { StoredMemberIdentity } from '../sqlite/protocol.js';
import type { Transport } from '../transport/transport.js';
import { rejectionReasonToError, rejectionToError } from './refusals.js';
import type { NamedAddress, RaftSettings } from './settings.js';

const MAX_REQUESTS = 100;
/** Maximum number of non-members that are dialled back at a time. */
const MAX_DIALED_NON_MEMBERS = 16;

export interface MembershipOptions {
  readonly settings: RaftSettings;
  readonly clock: Clock;
  readonly transport: Pick<Transport, 'announce' | 'sendBootstrap' | 'setAddresses'>;
  /** Generates a new cluster id. */
  newId(): string;
  /** Persists the bootstrap state. The owner confirms with `onBootstrapStatePersisted`. */
  persistBootstrapState(bootstrapState: BootstrapState, configuration: Configuration | undefined): void;
  /** Starts the Raft core, once the directory belongs to a cluster. */
  start(clusterId: string, configuration: Configuration): void;
  /** Submits a change to the Raft core. The owner responds with `onChanged` or `onRefused`. */
  changeMembership(requestId: number, changes: readonly MembershipChange[]): void;
  /** Returns the leader's follower progress and commit index. */
  progress(): { readonly followers: FollowerProgressById; readonly commit: number };
  /** Completes an operator's `add` or `remove` request. `error` is undefined on success. */
  answer(requestId: number, error: MesoError | undefined): void;
  log(level: 'info' | 'warn', fields: Readonly<Record<string, unknown>>, message: string): void;
  onFailed(error: unknown): void;
}

/** The feature level, client API address and version that a member has announced. */
export type AnnouncedMemberInfo = Pick<PeerAnnouncement, 'features' | 'apiAddress' | 'version'>;

export class Membership {
  readonly #options: MembershipOptions;
  /** The latest status of each connected peer. */
  readonly #connectedPeers = new Map<MemberId, PeerAnnouncement>();
  readonly #announced = new Map<MemberId, AnnouncedMemberInfo>();
  #self: Member | undefined;
  #clusterId: string | undefined;
  #bootstrap: CoreLoop<BootstrapEvent, BootstrapEffect> | undefined;
  #admission: CoreLoop<AdmissionEvent, AdmissionEffect> | undefined;
  #changeRequest = 0;
  #isLeader = false;
  #knowsLeader = false;
  #expected: readonly string[] = [];
  #configuration: Configuration = EMPTY_CONFIGURATION;
  /** Log index of `#configuration`. */
  #configurationIndex = 0;
  #requiredFeatures = 0;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /** The latest configuration in the log. */
  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The last announcement of each member, including disconnected ones. */
  get announced(): ReadonlyMap<MemberId, AnnouncedMemberInfo> {
    return this.#announced;
  }

  /** The feature level that the committed state is known to need. */
  get requiredFeatures(): number {
    return this.#requiredFeatures;
  }

  requireFeatures(features: number): void {
    this.#requiredFeatures = features;
    this.#admission?.post({ kind: 'required-features', features });
  }

  begin({ bootstrapState }: StoredMemberIdentity, stored: StoredState, member: Member): void {
    const { settings, clock, newId, transport } = this.#options;
    this.#self = member;
    this.#announced.set(member.id, settings);
    const core = createBootstrap({
      member,
      peers: settings.peers,
      isJoining: settings.join !== undefined,
      bootstrapState,
      first: stored.base.index === 0 ? stored.base.configuration : EMPTY_CONFIGURATION,
      features: settings.features,
      apiAddress: settings.apiAddress,
      version: settings.version,
      newClusterId: newId,
      timing: { ...DEFAULT_BOOTSTRAP_TIMING, quietMs: settings.quietMs },
    });
    transport.announce(core.announcement);
    const bootstrap = new CoreLoop<BootstrapEvent, BootstrapEffect>({
      core,
      clock,
      ticks: () => [{ kind: 'tick' }],
      perform: (effects) => bootstrap.each(effects, (effect) => this.#performBootstrap(effect)),
      onFatal: (error) => this.#options.onFailed(error),
    });
    this.#bootstrap = bootstrap;
    bootstrap.tick();
    for (const announcement of this.#connectedPeers.values()) bootstrap.post({ kind: 'announcement', announcement });
    this.#updateAddresses();
  }

  stop(): void {
    this.#bootstrap?.stop();
    this.#admission?.stop();
  }

  /* ------------------------------------------------------------ operators */

  add(requestId: number, peer: NamedAddress): void {
    this.#submit({ kind: 'add', requestId, peer });
  }

  remove(requestId: number, name: string): void {
    this.#submit({ kind: 'remove', requestId, name });
  }

  #submit(event: Extract<AdmissionEvent, { readonly requestId: number }>): void {
    if (this.#admission !== undefined) this.#admission.post(event);
    else this.#options.answer(event.requestId, rejectionReasonToError(this.#isLeader ? 'busy' : 'not-leader'));
  }

  /* ------------------------------------------------------------ transport, storage and core events */

  onAnnouncement(announcement: PeerAnnouncement): void {
    const { id } = announcement.member;
    this.#connectedPeers.set(id, announcement);
    this.#announced.set(id, announcement);
    this.#updateAddresses();
    this.#bootstrap?.post({ kind: 'announcement', announcement });
    this.#admission?.post({ kind: 'announcement', announcement });
  }

  onBootstrapMessage(from: PeerAnnouncement, message: BootstrapMessage): void {
    this.#bootstrap?.post({ kind: 'message', from, message });
  }

  onDisconnected(id: MemberId): void {
    this.#connectedPeers.delete(id);
    this.#updateAddresses();
    this.#bootstrap?.post({ kind: 'disconnected', id });
    this.#admission?.post({ kind: 'disconnected', id });
  }

  onBootstrapStatePersisted(): void {
    this.#bootstrap?.post({ kind: 'bootstrap-state-saved' });
  }

  onConfigured(configuration: Configuration, index: number): void {
    this.#configuration = configuration;
    this.#configurationIndex = index;
    this.#bootstrap?.post({ kind: 'configured', configuration });
    this.#admission?.post({ kind: 'configured', configuration, index });
    this.#updateAddresses();
  }

  onLeadership({ role, isReady, leader }: LeadershipStatus): void {
    this.#isLeader = role === 'leader';
    if (this.#knowsLeader !== (leader !== undefined)) {
      this.#knowsLeader = leader !== undefined;
      this.#updateAddresses();
    }
    if (this.#isLeader && isReady) this.#admission ??= this.#beginAdmission();
    if (this.#isLeader) return;
    // This is the machine's final event. Handling it fails all pending requests.
    this.#admission?.post({ kind: 'deposed' });
    this.#admission = undefined;
  }

  onChanged(requestId: number, index: number): void {
    if (requestId === this.#changeRequest) this.#admission?.post({ kind: 'changed', index });
  }

  /** Handles a rejection from the Raft core. Returns whether the request came from this class. */
  onRefused(requestId: number, reason: RequestRejectionReason): boolean {
    if (requestId === this.#changeRequest) this.#admission?.post({ kind: 'refused', reason });
    return requestId < 0;
  }

  /* ------------------------------------------------------------ bootstrap and admission effects */

  #performBootstrap(effect: BootstrapEffect): void {
    const options = this.#options;
    switch (effect.kind) {
      case 'save-bootstrap-state':
        options.persistBootstrapState(effect.bootstrapState, effect.configuration);
        return;
      case 'send':
        options.transport.sendBootstrap(effect.to, effect.message);
        return;
      case 'announce':
        options.transport.announce(effect.announcement);
        return;
      case 'start':
        this.#clusterId = effect.clusterId;
        options.start(effect.clusterId, effect.configuration);
        return;
      case 'abort':
        options.onFailed(new MesoError('REFUSED', effect.message, { suggestions: [effect.suggestion] }));
        return;
      case 'log':
        options.log(effect.level, effect.fields, effect.message);
        return;
      default:
        unreachable(effect);
    }
  }

  #beginAdmission(): CoreLoop<AdmissionEvent, AdmissionEffect> {
    const { settings, clock, progress, onFailed } = this.#options;
    const core = createMemberAdmissionCore({
      member: assertPresent(this.#self, 'membership must be initialized on a leader'),
      clusterId: assertPresent(this.#clusterId, 'a leader must have a cluster ID'),
      configuration: this.#configuration,
      configurationIndex: this.#configurationIndex,
      maxRequests: MAX_REQUESTS,
      timing: { ...DEFAULT_ADMISSION_TIMING, electionMaxMs: settings.timing.electionMaxMs },
    });
    const admission = new CoreLoop<AdmissionEvent, AdmissionEffect>({
      core,
      clock,
      ticks: () => [{ kind: 'followers', ...progress() }, { kind: 'tick' }],
      perform: (effects) => admission.each(effects, (effect) => this.#performAdmission(effect)),
      onFatal: (error) => onFailed(error),
    });
    admission.tick();
    admission.post({ kind: 'required-features', features: this.#requiredFeatures });
    for (const announcement of this.#connectedPeers.values()) admission.post({ kind: 'announcement', announcement });
    return admission;
  }

  #performAdmission(effect: AdmissionEffect): void {
    const options = this.#options;
    switch (effect.kind) {
      case 'change-membership':
        this.#changeRequest -= 1;
        options.log('info', { changes: effect.changes }, 'changing cluster membership');
        options.changeMembership(this.#changeRequest, effect.changes);
        return;
      case 'send':
        options.transport.sendBootstrap(effect.to, effect.message);
        return;
      case 'expect':
        this.#expected = effect.addresses;
        this.#updateAddresses();
        return;
      case 'answer':
        options.answer(
          effect.requestId,
          effect.rejection === undefined ? undefined : rejectionToError(effect.rejection),
        );
        return;
      case 'log':
        options.log(effect.level, effect.fields, effect.message);
        return;
      default:
        unreachable(effect);
    }
  }

  /* ------------------------------------------------------------ addresses */

  /**
   * Updates the addresses to dial: members at their configured and announced addresses, expected new masters, and
   * connected non-members, since messages flow only from the dialling side. While no leader is known, the command-line
   * addresses are included too, because all addresses may have changed at once.
   */
  #updateAddresses(): void {
    const { settings, transport } = this.#options;
    const self = this.#self;
    const addresses = new Set(this.#configuration.members.map(({ address }) => address));
    for (const address of this.#expected) addresses.add(address);
    for (const { member } of this.#connectedPeers.values())
      if (isMember(this.#configuration, member.id)) addresses.add(member.address);
    if (!this.#knowsLeader || self === undefined || !isMember(this.#configuration, self.id)) {
      for (const { address } of settings.peers ?? []) addresses.add(address);
      if (settings.join !== undefined) addresses.add(settings.join);
    }
    for (const address of this.#nonMemberAddresses()) addresses.add(address);
    addresses.delete(self?.address ?? '');
    transport.setAddresses([...addresses].filter((address) => address !== ''));
  }

  /**
   * Returns the addresses of connected non-members. This includes removed members and those of other clusters, which
   * must receive a refusal.
   */
  #nonMemberAddresses(): readonly string[] {
    return [...this.#connectedPeers.values()]
      .filter(({ member }) => !isMember(this.#configuration, member.id))
      .map(({ member }) => member.address)
      .slice(0, MAX_DIALED_NON_MEMBERS);
  }
}
