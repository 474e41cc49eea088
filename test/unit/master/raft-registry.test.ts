import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Instant } from '../../../src/base/clock.js';
import { MesoError } from '../../../src/base/error.js';
import { RaftRegistry, type RegistryRaftMember } from '../../../src/daemon/master/registry/raft-registry.js';
import { isLeadershipLost } from '../../../src/daemon/master/registry/registry.js';
import { encodeResults } from '../../../src/daemon/master/registry/registry-codec.js';
import type { LeadershipView } from '../../../src/raft/node/protocol.js';
import { RaftTimeoutError } from '../../../src/raft/node/raft-member.js';
import { MemoryRegistryStore } from '../../harness/memory-registry.js';
import { encodeRegistryState } from '../../harness/registry-state.js';

const OPERATION = { update_weights: { weight_infos: [{ role: 'web', weight: 2 }] } };
const NO_STATE = encodeRegistryState(new MemoryRegistryStore().state());

interface Entry {
  commit(): void;
  fail(error: MesoError): void;
}

/** A registry on a fake Raft member whose proposals the test commits or fails. */
class Rig {
  readonly entries: Entry[] = [];
  readonly told: string[] = [];
  readonly fatal: unknown[] = [];
  readonly registry: RaftRegistry;
  #nowMs = 0;
  #wake: (() => void) | undefined;

  constructor() {
    this.registry = new RaftRegistry({
      clock: { now: (): Instant => ({ monotonicMs: this.#nowMs, unixMs: this.#nowMs }) },
      onFatal: (error) => this.#note(this.fatal, error),
    });
    const unasked = () => Promise.reject(new Error('nobody asks this here'));
    const member: RegistryRaftMember = {
      propose: () =>
        new Promise((resolve, reject) => {
          const index = this.entries.length + 1;
          const result = encodeResults([{ ok: true }]);
          this.#note(this.entries, { commit: () => resolve({ index, result }), fail: reject });
        }),
      readState: () => Promise.resolve({ index: 1, state: NO_STATE }),
      readBarrier: unasked,
      query: () => Promise.resolve(new Uint8Array()),
      requireFeatures: () => undefined,
      members: unasked,
      addMember: unasked,
      removeMember: unasked,
      transfer: unasked,
      saveSnapshot: unasked,
      close: () => Promise.resolve(),
    };
    this.registry.attach(member, {
      masterInfo: { id: 'a', ip: 0, port: 5050, hostname: 'm1' },
      onLeadership: ({ kind }) => this.#note(this.told, kind),
    });
  }

  passMs(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  picture(role: 'leader' | 'follower', term: number): void {
    const leader = role === 'leader' ? 'id1' : undefined;
    const picture: LeadershipView = {
      ...{ term, role, leader, isReady: true },
      ...{ memberId: 'id1', clusterId: 'c1', voters: 3, notice: undefined },
    };
    this.registry.onLeadershipView(picture);
  }

  /** Waits for the proposed entry number `count`, counting from 1. */
  async entry(count: number): Promise<Entry> {
    await this.#until(() => this.entries.length >= count);
    return this.entries[count - 1] as Entry;
  }

  async isTold(kind: string): Promise<void> {
    await this.#until(() => this.told.at(-1) === kind);
  }

  async firstFatal(): Promise<unknown> {
    await this.#until(() => this.fatal.length > 0);
    return this.fatal[0];
  }

  async lead(term: number): Promise<void> {
    const count = this.entries.length + 1;
    this.picture('leader', term);
    (await this.entry(count)).commit();
    await this.isTold('leading');
  }

  #note<T>(list: T[], item: T): void {
    list.push(item);
    this.#wake?.();
  }

  async #until(isSo: () => boolean): Promise<void> {
    while (!isSo())
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
  }
}

const unknown = () => new MesoError('OUTCOME_UNKNOWN', 'it was not answered');
const timedOut = () => new RaftTimeoutError('propose', 20_000, true);
const failureOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

describe('RaftRegistry', () => {
  test('a write that stalls for 20 s on a current leader is a TIMEOUT, not a leadership loss', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const failure = failureOf(rig.registry.propose([OPERATION]));
    const entry = await rig.entry(2);
    entry.fail(timedOut());
    expect(await failure).toMatchObject({ code: 'TIMEOUT', message: expect.stringContaining('within 20 s') });
    expect(isLeadershipLost(await failure)).toBe(false);
  });

  test('a suspended leader that learns of its successor from a failed write reports a leadership loss', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const failure = failureOf(rig.registry.propose([OPERATION]));
    const entry = await rig.entry(2);
    rig.passMs(60_000);
    entry.fail(unknown());
    expect(await failure).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  });

  test('a write is retried for 20 s while the log is overloaded, not counting a suspension', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const rig = new Rig();
    await rig.lead(3);
    const failure = failureOf(rig.registry.propose([OPERATION]));
    await rig.entry(2);
    rig.passMs(60_000);
    for (let attempt = 0; attempt <= 20_000 / 20; attempt++) {
      expect(rig.entries).toHaveLength(attempt + 2);
      rig.entries.at(-1)?.fail(new MesoError('OVERLOADED', 'too many entries are uncommitted'));
      await vi.advanceTimersByTimeAsync(20);
    }
    expect(await failure).toMatchObject({ code: 'TIMEOUT' });
  });

  test("it is fatal if the log rejects the entry with the leader's address", async () => {
    const rig = new Rig();
    rig.picture('leader', 3);
    (await rig.entry(1)).fail(new MesoError('BAD_INPUT', 'the entry exceeds the size limit of the Raft log'));
    expect(await rig.firstFatal()).toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('the entry exceeds the size limit of the Raft log'),
    });
    expect(rig.told).toEqual(['recovering']);
  });

  test("it is fatal if a leader's first entry is not committed within 20 s", async () => {
    const rig = new Rig();
    rig.picture('leader', 3);
    const entry = await rig.entry(1);
    entry.fail(timedOut());
    expect(await rig.firstFatal()).toMatchObject({ code: 'TIMEOUT' });
    expect(rig.told).toEqual(['recovering']);
  });

  test('a timeout after a leadership loss is not fatal', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const failure = failureOf(rig.registry.propose([OPERATION]));
    const entry = await rig.entry(2);
    rig.picture('follower', 4);
    entry.fail(timedOut());
    expect(isLeadershipLost(await failure)).toBe(true);
    expect(rig.fatal).toEqual([]);
  });

  test('registry proposals do not wait for a pending store write', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const written = rig.registry.proposeToStore([OPERATION]);
    const stored = await rig.entry(2);
    const admitted = rig.registry.propose([OPERATION]);
    // The store's entry is still uncommitted.
    (await rig.entry(3)).commit();
    expect(await admitted).toEqual([{ ok: true }]);
    stored.commit();
    expect(await written).toEqual([{ ok: true }]);
  });

  test('a store write timeout is not fatal', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const failure = failureOf(rig.registry.proposeToStore([OPERATION]));
    const entry = await rig.entry(2);
    entry.fail(timedOut());
    expect(await failure).toMatchObject({ code: 'TIMEOUT' });
    expect(rig.fatal).toEqual([]);
  });

  test('proposals queued in an earlier term are not proposed in a later term', async () => {
    const rig = new Rig();
    await rig.lead(3);
    const first = failureOf(rig.registry.propose([OPERATION]));
    await rig.entry(2);
    const second = failureOf(rig.registry.propose([OPERATION]));
    rig.picture('leader', 5);
    (await rig.entry(2)).fail(unknown());
    (await rig.entry(3)).commit();
    await rig.isTold('leading');
    expect(await Promise.all([first, second])).toMatchObject([{ code: 'OUTCOME_UNKNOWN' }, { code: 'NOT_LEADER' }]);
    expect(rig.entries).toHaveLength(3);
  });
});
