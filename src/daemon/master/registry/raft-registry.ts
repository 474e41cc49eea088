/**
 * The registry on the replicated log: hands operations to it (proposal-lane.ts), follows who leads, and reads the whole registry when this master is
 * elected.
 *
 * Invariants: results come in the order of the proposals; `onLeadership` says `leading` only when the registry of that term is
 * read and this master's address is in the log; after it said anything else no result of that term is told any more.
 */

import { present } from '../../../base/assert.js';
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { LeadershipPicture, MembersPicture } from '../../../raft/node/protocol.js';
import type { RaftMember } from '../../../raft/node/raft-member.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import * as registry from '../../../wire/gen/mesoctl-registry.js';
import * as mesos from '../../../wire/gen/mesos.js';
import type { RegistryResult } from '../core/protocol.js';
import { Lineage } from './lineage.js';
import { LoggedRecords } from './logged-records.js';
import { ProposalLane, type ProposalLaneOptions } from './proposal-lane.js';
import { isLossOfOffice, type Registry, type RegistryLeadership } from './registry.js';
import { decodeRegistryState } from './registry-codec.js';

export interface RaftRegistryOptions {
  readonly clock: Clock;
  /** This master cannot go on. */
  onFatal(error: unknown): void;
}

/** Whom the registry is kept for. */
export interface RegistryOwner {
  /** Who this master is in the term that it would lead now. */
  readonly masterInfo: mesos.MasterInfo;
  onLeadership(leadership: RegistryLeadership): void;
}

/** What the registry asks of its Raft member. */
export type RegistryMember = Pick<
  RaftMember,
  | 'propose'
  | 'readBarrier'
  | 'readState'
  | 'query'
  | 'members'
  | 'addMember'
  | 'removeMember'
  | 'transfer'
  | 'saveSnapshot'
  | 'close'
>;

export class RaftRegistry implements Registry {
  readonly records = new LoggedRecords((operations) => this.propose(operations));
  readonly lineage = new Lineage();
  readonly #options: RaftRegistryOptions;
  #parts: { readonly member: RegistryMember; readonly owner: RegistryOwner } | undefined;
  readonly #lane: ProposalLane;
  readonly #storeLane: ProposalLane;
  /** The term that this master leads; 0: it does not. */
  #leadTerm = 0;
  #toldFollowing: RegistryLeadership | undefined;
  #ensembleSize = 0;

  constructor(options: RaftRegistryOptions) {
    this.#options = options;
    const lane: ProposalLaneOptions = {
      clock: options.clock,
      leadTerm: () => this.#leadTerm,
      propose: (data, features) => this.#attached.member.propose(data, features),
    };
    this.#lane = new ProposalLane(lane);
    this.#storeLane = new ProposalLane(lane);
  }

  /** `member`: whose pictures come to `onPicture`. Called once, before anything else. */
  attach(member: RegistryMember, owner: RegistryOwner): void {
    this.#parts = { member, owner };
  }

  /** Masters that vote, as this one knows; 0: it is in no cluster yet. */
  get ensembleSize(): number {
    return this.#ensembleSize;
  }

  onPicture(picture: LeadershipPicture): void {
    this.#ensembleSize = picture.voters;
    if (picture.role === 'leader') {
      if (this.#leadTerm !== picture.term) this.#takeOffice(picture);
      this.lineage.onPicture(picture);
      return;
    }
    if (this.#leadTerm !== 0) this.#leaveOffice();
    this.lineage.onPicture(picture);
    this.#tellWhoLeads(picture);
  }

  propose(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return this.#lane.propose(operations);
  }

  proposeToStore(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return this.#storeLane.propose(operations);
  }

  async askStore(question: registry.StoreQuestion): Promise<registry.StoreAnswer> {
    const data = await this.#attached.member.query(encodeProtobuf(registry.StoreQuestion, question));
    const answer = decodeProtobuf(registry.StoreAnswer, data);
    if (isRejection(answer)) throw new MesoError('INTERNAL', `an answer of the store: ${answer.message}`);
    return answer;
  }

  async readFormat(): Promise<{ readonly format: number; readonly hasStore: boolean }> {
    const { format, namespaces = [] } = await this.askStore({ format: true, all_namespaces: true });
    return { format: present(format, 'a database has a format'), hasStore: namespaces.length > 0 };
  }

  readBarrier(): Promise<void> {
    return this.#attached.member.readBarrier();
  }

  members(): Promise<MembersPicture> {
    return this.#attached.member.members();
  }

  addMember(name: string, address: string): Promise<void> {
    return this.#attached.member.addMember(name, address);
  }

  removeMember(name: string): Promise<void> {
    return this.#attached.member.removeMember(name);
  }

  transferLeadership(name: string): Promise<void> {
    return this.#attached.member.transfer(name);
  }

  saveSnapshot(path: string): Promise<{ readonly index: number; readonly sizeBytes: number }> {
    return this.#attached.member.saveSnapshot(path);
  }

  async close(): Promise<void> {
    if (this.#leadTerm !== 0) this.#leaveOffice();
    await this.#parts?.member.close();
  }

  get #attached() {
    return present(this.#parts, 'a registry is attached first');
  }

  #takeOffice(picture: LeadershipPicture): void {
    // Deposed and elected again before it was told: what waits was decided in a term that is over.
    if (this.#leadTerm !== 0) this.#leaveOffice();
    this.#leadTerm = picture.term;
    this.#toldFollowing = undefined;
    this.#attached.owner.onLeadership({ kind: 'recovering', term: picture.term });
    this.#recover(picture).catch((error: unknown) => {
      // Whoever leads instead is told of by the next picture.
      if (this.#leadTerm === picture.term && !isLossOfOffice(error)) this.#options.onFatal(error);
    });
  }

  /** This master's address goes into the log first, so that everybody finds it; then the registry is whole and is read. */
  async #recover({ term, clusterId }: LeadershipPicture): Promise<void> {
    const [told] = await this.#lane.commit([{ set_master: { master_info: this.#attached.owner.masterInfo } }]);
    if (told?.ok === false) throw new MesoError('REFUSED', `nobody would find this master: ${told.message}`);
    const { state } = await this.#attached.member.readState();
    if (this.#leadTerm !== term) return;
    const read = decodeRegistryState(state);
    if (isRejection(read)) throw new MesoError('WORK_DIR_CORRUPT', `the registry cannot be read: ${read.message}`);
    this.#attached.owner.onLeadership({
      kind: 'leading',
      term,
      clusterId: present(clusterId, 'a leader is in a cluster'),
      registry: read,
    });
  }

  #leaveOffice(): void {
    this.#leadTerm = 0;
    this.#lane.leaveOffice();
    this.#storeLane.leaveOffice();
  }

  #tellWhoLeads({ clusterId, leader, term, notice }: LeadershipPicture): void {
    const info =
      leader === undefined || notice?.term !== term ? undefined : decodeProtobuf(mesos.MasterInfo, notice.data);
    const leadership: RegistryLeadership =
      info === undefined || isRejection(info) ? { kind: 'none' } : { kind: 'following', term, leader: info, clusterId };
    if (isSame(this.#toldFollowing, leadership)) return;
    this.#toldFollowing = leadership;
    this.#attached.owner.onLeadership(leadership);
  }
}

function isSame(a: RegistryLeadership | undefined, b: RegistryLeadership): boolean {
  if (a?.kind !== b.kind) return false;
  return a.kind !== 'following' || b.kind !== 'following' || (a.term === b.term && a.leader.id === b.leader.id);
}
