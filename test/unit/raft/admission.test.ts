/** How a leader handles membership requests and connecting peers, in cases that the golden scripts do not cover. */
import { describe, expect, it } from 'vitest';
import { createMemberAdmissionCore, DEFAULT_ADMISSION_TIMING } from '../../../src/raft/core/bootstrap/admission.js';
import type { AdmissionEffect, AdmissionEvent, PeerAnnouncement } from '../../../src/raft/core/bootstrap/protocol.js';
import type { Configuration, Member } from '../../../src/raft/core/configuration.js';

const member = (id: string) => ({ id, name: id.slice(0, 2), address: `${id.slice(0, 2)}:5060` });
const clusterOf = (voters: readonly string[], learners: readonly string[] = []): Configuration => ({
  members: [...voters, ...learners].map(member),
  voters,
  outgoing: [],
  learners,
});
const announce = (id: string, change: Partial<PeerAnnouncement> = {}): AdmissionEvent => ({
  kind: 'announcement',
  announcement: {
    member: member(id),
    bootstrapState: 'empty',
    clusterId: undefined,
    peersDigest: undefined,
    features: 1,
    ...change,
  },
});
const IN_CLUSTER = { bootstrapState: 'member', clusterId: 'c1' } as const;

class Leader {
  nowMs = 10_000;
  readonly #admission;
  constructor(configuration: Configuration) {
    this.#admission = createMemberAdmissionCore({
      member: configuration.members.find(({ id }) => id === 'm1.1') as Member,
      clusterId: 'c1',
      configuration,
      configurationIndex: 0,
      maxRequests: 2,
      timing: DEFAULT_ADMISSION_TIMING,
    });
  }
  step(...events: AdmissionEvent[]): readonly AdmissionEffect[] {
    return this.#admission.step(events, { monotonicMs: this.nowMs, unixMs: this.nowMs });
  }
  heard(...ids: string[]): AdmissionEvent {
    const followers = new Map(ids.map((id) => [id, { match: 5, heardMs: this.nowMs }]));
    return { kind: 'followers', followers, commit: 2 };
  }
}

const answers = (effects: readonly AdmissionEffect[]) =>
  effects.flatMap((effect) => (effect.kind === 'answer' ? [effect.rejection?.message ?? 'done'] : []));
const changes = (effects: readonly AdmissionEffect[]) =>
  effects.flatMap((effect) => (effect.kind === 'change-membership' ? effect.changes : []));
const refusals = (effects: readonly AdmissionEffect[]) =>
  effects.flatMap((effect) =>
    effect.kind === 'send' && effect.message.kind === 'refuse' ? [`${effect.to} ${effect.message.code}`] : [],
  );
const add = (name: string, address = `${name}:5060`): AdmissionEvent => ({
  kind: 'add',
  requestId: 1,
  peer: { name, address },
});

describe('adding a member', () => {
  it('waits for the master, adds it as a learner, promotes it and then responds', () => {
    const leader = new Leader(clusterOf(['m1.1']));
    expect(leader.step(add('m2'))).toEqual([{ type: 'now', kind: 'expect', addresses: ['m2:5060'] }]);
    expect(changes(leader.step(announce('m2.1')))).toEqual([{ kind: 'add-learner', member: member('m2.1') }]);
    const learning = clusterOf(['m1.1'], ['m2.1']);
    const admitted = leader.step(
      { kind: 'configured', configuration: learning, index: 1 },
      { kind: 'changed', index: 1 },
    );
    expect(admitted).toContainEqual({
      type: 'now',
      kind: 'send',
      to: 'm2.1',
      message: { kind: 'admit', clusterId: 'c1' },
    });
    expect(changes(leader.step(announce('m2.1', IN_CLUSTER), leader.heard('m2.1')))).toEqual([
      { kind: 'promote', id: 'm2.1' },
    ]);
    expect(changes(leader.step({ kind: 'refused', reason: 'lagging' }))).toEqual([]);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.retryMs;
    expect(changes(leader.step(leader.heard('m2.1')))).toEqual([{ kind: 'promote', id: 'm2.1' }]);
    const voting = clusterOf(['m1.1', 'm2.1']);
    expect(
      answers(leader.step({ kind: 'configured', configuration: voting, index: 2 }, { kind: 'changed', index: 2 })),
    ).toEqual(['done']);
  });

  it('explains a duplicate request, a timeout and an address mismatch', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1']));
    expect(answers(leader.step(add('m2')))).toEqual(['m2 is already a member, at m2:5060']);
    leader.step(add('m3'));
    expect(answers(leader.step(add('m3')))).toEqual(['m3 is already being added']);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.requestMs;
    expect(answers(leader.step({ kind: 'tick' }))[0]).toContain('start it with --name m3 --join');
    leader.step(add('m4', 'elsewhere:1'));
    expect(answers(leader.step(announce('m4.1')))).toEqual([
      'm4 advertises m4:5060, not elsewhere:1: add it with the advertised address',
    ]);
  });

  it('refuses a new or replacing master that lacks the required feature level', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1', 'm3.1']));
    const effects = leader.step(
      { kind: 'required-features', features: 5 },
      add('m4'),
      announce('m4.1'),
      announce('m3.2'),
    );
    expect(changes(effects)).toEqual([]);
    expect(answers(effects)).toEqual([expect.stringMatching(/master m4 runs a version .* upgrade it first/)]);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs;
    expect(refusals(leader.step({ kind: 'tick' }))).toEqual(['m4.1 not-expected', 'm3.2 not-expected']);
    expect(changes(leader.step(announce('m3.2', { features: 5 })))).toContainEqual({
      kind: 'add-learner',
      member: member('m3.2'),
    });
  });

  it('fails pending requests when leadership is lost', () => {
    const leader = new Leader(clusterOf(['m1.1']));
    leader.step(add('m2'));
    expect(answers(leader.step({ kind: 'deposed' }))[0]).toContain('leadership changed during the membership change');
  });
});

describe('removing a member', () => {
  const remove = (name: string): AdmissionEvent => ({ kind: 'remove', requestId: 2, name });

  it('can remove the leader, but not the last voter or an unknown name', () => {
    const alone = new Leader(clusterOf(['m1.1']));
    expect(answers(alone.step(remove('m9')))).toEqual(['master m9 not found; the members are m1']);
    expect(answers(alone.step(remove('m1')))).toEqual(['m1 is the only voter; add another master before removing it']);
    const leader = new Leader(clusterOf(['m1.1', 'm2.1']));
    const touch = [announce('m2.1', IN_CLUSTER), leader.heard('m2.1')];
    expect(changes(leader.step(...touch, remove('m1')))).toEqual([{ kind: 'remove', id: 'm1.1' }]);
  });

  it('is refused if no reachable majority would remain', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1', 'm3.1']));
    leader.step(announce('m2.1', IN_CLUSTER), leader.heard('m2.1'));
    expect(answers(leader.step(remove('m2')))[0]).toContain('would leave no majority: cannot reach m3');
    expect(changes(leader.step(remove('m3')))).toEqual([{ kind: 'remove', id: 'm3.1' }]);
  });
});

describe('admission of connecting peers', () => {
  it('rejects unexpected, removed, duplicate and foreign peers with a reason', () => {
    const leader = new Leader(clusterOf(['m1.1']));
    const arrivals = [announce('m8.1'), announce('m7.1', IN_CLUSTER), announce('m1.2')];
    expect(refusals(leader.step(...arrivals))).toEqual([]);
    expect(refusals(leader.step(announce('m6.1', { bootstrapState: 'member', clusterId: 'c2' })))).toEqual([
      'm6.1 wrong-cluster',
    ]);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs;
    const told = ['m8.1 not-expected', 'm7.1 removed', 'm1.2 name-in-use'];
    expect(refusals(leader.step({ kind: 'tick' }))).toEqual(expect.arrayContaining(told));
  });

  it('delays a rejection by an election timeout, in case a newer leader admitted the peer', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1', 'm3.1']));
    leader.step(announce('m4.1'));
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs - 1;
    expect(refusals(leader.step(announce('m4.1', IN_CLUSTER)))).toEqual([]);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs - 1;
    expect(refusals(leader.step({ kind: 'tick' }))).toEqual([]);
    leader.nowMs += 1;
    expect(refusals(leader.step({ kind: 'tick' }))).toEqual(['m4.1 removed']);
  });

  it('does not act on an uncommitted configuration', () => {
    const both = clusterOf(['m1.1', 'm2.1']);
    const leader = new Leader(both);
    leader.step(announce('m2.1', IN_CLUSTER), leader.heard('m2.1'));
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs;
    // The last step of the previous leader's change is appended but not committed.
    const settled: AdmissionEvent = { kind: 'configured', configuration: clusterOf(['m1.1']), index: 7 };
    const progress = (commit: number): AdmissionEvent => ({ kind: 'followers', followers: new Map(), commit });
    const early = leader.step(settled, progress(6), { kind: 'remove', requestId: 9, name: 'm2' });
    expect([...refusals(early), ...answers(early), ...changes(early)]).toEqual([]);
    const late = leader.step(progress(7));
    expect(refusals(late)).toEqual(['m2.1 removed']);
    expect(answers(late)).toEqual(['master m2 not found; the members are m1']);
  });

  it('rejects a duplicate name if the member responds, and replaces the member otherwise', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1']));
    leader.step(leader.heard('m2.1'));
    expect(leader.step(announce('m2.2'))).toEqual([]);
    leader.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs;
    expect(refusals(leader.step(leader.heard('m2.1')))).toEqual(['m2.2 name-in-use']);
    const other = new Leader(clusterOf(['m1.1', 'm2.1', 'm3.1']));
    other.step(other.heard('m2.1', 'm3.1'), announce('m3.2'));
    other.nowMs += DEFAULT_ADMISSION_TIMING.electionMaxMs;
    expect(changes(other.step({ kind: 'tick' }))).toEqual([
      { kind: 'remove', id: 'm3.1' },
      { kind: 'add-learner', member: member('m3.2') },
    ]);
  });

  it('updates the address of a member that moved', () => {
    const leader = new Leader(clusterOf(['m1.1', 'm2.1']));
    const moved = { ...member('m2.1'), address: 'm2:6000' };
    expect(changes(leader.step(announce('m2.1', { ...IN_CLUSTER, member: moved })))).toEqual([
      { kind: 'describe', member: moved },
    ]);
  });
});
