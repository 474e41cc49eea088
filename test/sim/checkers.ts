/**
 * What must hold after every step (thesis, figure 3.2), checked against everything that any member ever did. Each checker
 * looks only at what the step changed; together they are exact:
 *   log matching       an (index, term) names one entry with one predecessor, whoever wrote it
 *   election safety    a term has one leader
 *   leader completeness  who comes to lead holds every entry that was committed in an earlier term
 *   state machine safety  an index is applied with one entry everywhere
 *   one vote           an id votes once in a term, and never before a configuration named it a voter
 *   one cluster        no two directories that exist are members of different clusters, and only one cluster ever commits
 *   durable election   who leads a term has that term and its own vote on its disk (thesis, figure 3.1)
 *   no early word      nobody is told that it is in or was removed by a configuration that is not committed
 *   progress           a snapshot that its receiver needs no more is not sent again and again; one that it needs is sent on
 */
import { assert } from '../../src/base/assert.js';
import type { BootstrapMessage, BootstrapState } from '../../src/raft/core/bootstrap/protocol.js';
import { type Configuration, isMember, type MemberId } from '../../src/raft/core/configuration.js';
import type { Entry, Message, PersistBatch, VoteResponse } from '../../src/raft/core/protocol.js';
import type { Member } from './member.js';

export class Violation extends Error {
  override readonly name = 'Violation';
}

interface Known {
  readonly entry: Entry;
  readonly prevTerm: number | undefined;
}

export class Checkers {
  readonly #leaders = new Map<number, string>();
  readonly #entries = new Map<number, Map<number, Known>>();
  /** Of the directories that exist. */
  readonly #memberships = new Map<Member, string>();
  /** Every id that any configuration ever named a voter. */
  readonly #voters = new Set<string>();
  readonly #votes = new Map<string, string>();
  #committedCluster: string | undefined;
  readonly snapshots = new SnapshotChecker();
  /** The newest that somebody applied; undefined: the first is in force. */
  #configuration: { readonly index: number; readonly configuration: Configuration } | undefined;
  /** Who was told that it was removed, by the newest configuration of which index. */
  readonly #farewells = new Map<string, number>();
  /** What a member was told although a newer configuration than the speaker's had it. */
  readonly #lies = new Set<BootstrapMessage>();
  /** Term of the entry at each index that somebody applied. */
  readonly committed: number[] = [0];
  /** Of each entry, the term in which it was committed, or a later one. */
  readonly #committedIn: number[] = [0];

  get elections(): number {
    return this.#leaders.size;
  }
  get commits(): number {
    return this.committed.length - 1;
  }

  onBatch(member: Member, { entries }: PersistBatch): void {
    for (const entry of entries) {
      if (entry.body.kind === 'configuration') this.#nameVoters(entry.body.configuration);
      const prevTerm = member.disk.termAt(entry.index - 1);
      const ofTerm = this.#entries.get(entry.term) ?? new Map<number, Known>();
      this.#entries.set(entry.term, ofTerm);
      const known = ofTerm.get(entry.index);
      if (known === undefined) ofTerm.set(entry.index, { entry, prevTerm });
      else if (known.prevTerm !== prevTerm || !isSame(known.entry, entry))
        throw new Violation(`log matching: ${member.id} holds another entry ${entry.index} of term ${entry.term}`);
    }
  }

  /** A directory is what it says from now on, whatever happens, short of its loss. */
  onStanding(member: Member, standing: BootstrapState, configuration: Configuration | undefined): void {
    if (standing.kind !== 'member') return;
    for (const [other, clusterId] of this.#memberships)
      if (clusterId !== standing.clusterId)
        throw new Violation(`one cluster: ${member.id} is in ${standing.clusterId}, ${other.id} in ${clusterId}`);
    this.#memberships.set(member, standing.clusterId);
    if (configuration !== undefined) this.#nameVoters(configuration);
  }

  onWiped(member: Member): void {
    this.#memberships.delete(member);
  }

  onVote({ from, to, term }: VoteResponse): void {
    const key = `${from} ${term}`;
    const earlier = this.#votes.get(key) ?? to;
    if (earlier !== to) throw new Violation(`one vote: ${from} votes for ${earlier} and ${to} in term ${term}`);
    this.#votes.set(key, to);
    if (!this.#voters.has(from)) throw new Violation(`one vote: ${from} votes, and no configuration lets it`);
  }

  #nameVoters({ voters }: Configuration): void {
    for (const id of voters) this.#voters.add(id);
  }

  onWord(member: Member, to: MemberId, message: BootstrapMessage): void {
    const { id, configurationIndex: index } = member;
    if (message.kind === 'refuse' && message.code === 'not-expected' && this.#isMemberAfter(index, to))
      this.#lies.add(message);
    const isAboutMembers = message.kind === 'admit' || (message.kind === 'refuse' && message.code === 'removed');
    if (!isAboutMembers) return;
    if (index > member.core.status.commit)
      throw new Violation(`no early word: ${id} says ${message.kind}, and configuration ${index} is not committed`);
    if (message.kind === 'refuse') this.#farewells.set(to, index);
  }

  /** It believed that. Who was not expected may be by the time it hears so; who was removed stays so. */
  onRefused({ id }: Member, word: BootstrapMessage | undefined): void {
    const isNews = word?.kind === 'refuse' && word.code === 'not-expected' && !this.#lies.has(word);
    if (!isNews && this.#isMemberAfter(this.#farewells.get(id) ?? 0, id))
      throw new Violation(`no early word: ${id} is sent away, and is a member`);
  }

  /** What is committed may not be applied yet, so only a newer configuration than that of `index` proves anything. */
  #isMemberAfter(index: number, id: MemberId): boolean {
    return (
      this.#configuration !== undefined &&
      this.#configuration.index > index &&
      isMember(this.#configuration.configuration, id)
    );
  }

  onLeader(member: Member, term: number): void {
    const { hardState } = member.disk;
    if (hardState.term !== term || hardState.vote !== member.id)
      throw new Violation(`durable election: ${member.id} leads term ${term}, its disk is in ${hardState.term}`);
    const known = this.#leaders.get(term);
    if (known !== undefined && known !== member.id)
      throw new Violation(`election safety: ${known} and ${member.id} both lead term ${term}`);
    if (known !== undefined) return;
    this.#leaders.set(term, member.id);
    // Votes may have been under way for long: there are leaders of later terms by then, and this one knows nothing of what they did.
    for (let index = member.disk.baseIndex + 1; index < this.committed.length; index++)
      if ((this.#committedIn[index] ?? 0) <= term && member.disk.termAt(index) !== this.committed[index])
        throw new Violation(
          `leader completeness: ${member.id} leads term ${term} without entry ${index} of term ${this.committed[index]}`,
        );
  }

  onApplied(member: Member, { index, term, body }: Entry): void {
    const clusterId = this.#memberships.get(member);
    this.#committedCluster ??= clusterId;
    if (clusterId !== this.#committedCluster)
      throw new Violation(`one cluster: both ${this.#committedCluster} and ${clusterId} commit`);
    const known = this.committed[index];
    if (known === undefined) {
      assert(index === this.committed.length, 'entries are applied in order');
      this.committed.push(term);
      this.#committedIn.push(member.core.status.term);
      if (body.kind === 'configuration') this.#configuration = { index, configuration: body.configuration };
    } else if (known !== term)
      throw new Violation(`state machine safety: ${member.id} applied entry ${index} of term ${term}, not ${known}`);
  }

  onInstalled(member: Member, { applied, term }: { readonly applied: number; readonly term: number }): void {
    if (this.committed[applied] !== term)
      throw new Violation(`state machine safety: ${member.id} installed ${applied} of term ${term}`);
  }
}

/** A leader that was answered often enough that a snapshot is obsolete knows it. */
const MAX_NEEDLESS_SNAPSHOTS = 5;

class SnapshotChecker {
  /** By leadership and follower: the snapshot that is being sent, and the newest that was answered as obsolete. */
  readonly #sent = new Map<string, { readonly id: string; readonly index: number }>();
  readonly #obsolete = new Map<string, { readonly index: number; times: number }>();

  onSent(message: Message): void {
    if (message.kind !== 'snapshot-chunk') return;
    const { from, to, term, snapshot, offset } = message;
    this.#sent.set(`${from} ${term} ${to}`, snapshot);
    const obsolete = this.#obsolete.get(`${from} ${term} ${to}`);
    if (obsolete === undefined || snapshot.index > obsolete.index || offset > 0) return;
    obsolete.times += 1;
    if (obsolete.times > MAX_NEEDLESS_SNAPSHOTS)
      throw new Violation(`progress: ${from} sends ${to} a snapshot up to ${snapshot.index} again, which it has`);
  }

  onDelivered(message: Message): void {
    if (message.kind !== 'snapshot-response' || !message.isObsolete) return;
    const key = `${message.to} ${message.term} ${message.from}`;
    const sent = this.#sent.get(key);
    if (sent?.id !== message.snapshotId || sent.index <= (this.#obsolete.get(key)?.index ?? 0)) return;
    this.#obsolete.set(key, { index: sent.index, times: 0 });
  }
}

function isSame(a: Entry, b: Entry): boolean {
  if (a.body === b.body) return true;
  if (a.body.kind !== b.body.kind) return false;
  if (a.body.kind === 'data' && b.body.kind === 'data') return Buffer.compare(a.body.data, b.body.data) === 0;
  return a.body.kind === 'no-op';
}
