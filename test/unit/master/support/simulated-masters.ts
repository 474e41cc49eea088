/**
 * Simulated masters that share a log, without disks or networks. Leadership changes at random. A deposed leader keeps
 * acting as the leader for a while, and its pending proposals may or may not be committed. The registry, state machine
 * and store are real. Time comes from Vitest's fake timers.
 */
import Sqlite from 'better-sqlite3';
import { MesoError } from '../../../../src/base/error.js';
import type { Random } from '../../../../src/base/random.js';
import { systemClock } from '../../../../src/base/system/clock.js';
import { RaftRegistry, type RegistryRaftMember } from '../../../../src/daemon/master/registry/raft-registry.js';
import { RegistryStateMachine } from '../../../../src/daemon/master/registry/registry-state-machine.js';
import { MIGRATIONS } from '../../../../src/daemon/master/registry/sqlite/registry-schema.js';
import { storeLimits } from '../../../../src/daemon/master/store/limits.js';
import { StoreService } from '../../../../src/daemon/master/store/store-service.js';

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

interface Proposal {
  readonly data: Uint8Array;
  index?: number;
}

export class SimulatedCluster {
  readonly masters: readonly SimulatedMaster[];
  readonly random: Random;
  /** Committed entries. */
  readonly log: Uint8Array[] = [];
  leader: SimulatedMaster | undefined;
  term = 0;

  constructor(random: Random, size = 3) {
    this.random = random;
    this.masters = Array.from({ length: size }, (_, i) => new SimulatedMaster(this, `m${i}`));
  }

  /** Sleeps for a random time of up to `ms`. */
  pause(ms: number): Promise<void> {
    return sleep(this.random.next() * ms);
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[Math.floor(this.random.next() * items.length)];
  }

  /** Starts a new term with a random leader, possibly the same one. The old leader learns of it after a delay. */
  elect(): void {
    const before = this.leader;
    const next = this.pick(this.masters) as SimulatedMaster;
    this.term += 1;
    this.leader = next;
    const term = this.term;
    before?.inherit();
    // While the old leader is partitioned, it keeps acting as the leader.
    if (before !== undefined && before !== next) void this.pause(5_000).then(() => before.follow(term));
    void this.pause(50).then(() => this.leader === next && this.term === term && next.lead(term));
  }

  close(): void {
    for (const master of this.masters) master.close();
  }
}

export class SimulatedMaster {
  readonly name: string;
  readonly desk: StoreService;
  isLeading = false;
  readonly #cluster: SimulatedCluster;
  readonly #database = new Sqlite(':memory:');
  readonly #machine: RegistryStateMachine;
  readonly #registry: RaftRegistry;
  readonly #results: Uint8Array[] = [];
  #pending: Proposal[] = [];
  /** The highest term that this master has seen. */
  #heard = 0;
  readonly #waking = new Set<() => void>();

  constructor(cluster: SimulatedCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
    for (const step of MIGRATIONS) step(this.#database, name);
    this.#machine = new RegistryStateMachine({ database: this.#database, file: name, raiseFormat: () => undefined });
    this.#registry = new RaftRegistry({
      clock: systemClock,
      onFatal: (error) => {
        throw error;
      },
    });
    this.desk = new StoreService({ clock: systemClock, registry: this.#registry, limits: storeLimits(2 ** 20) });
    this.#registry.attach(this.#member(), {
      masterInfo: { id: name, ip: 0, port: 5050, hostname: name },
      onLeadership: ({ kind }) => {
        this.isLeading = kind === 'leading';
        this.desk.onLeadership(this.isLeading);
      },
    });
  }

  lead(term: number): void {
    this.#tell('leader', term);
  }

  follow(term: number): void {
    if (term > this.#heard) this.#tell('follower', term);
  }

  /** Commits a random prefix of the pending proposals, as the next leader would with its first entry. */
  inherit(): void {
    const pending = this.#pending.splice(0);
    const had = Math.floor(this.#cluster.random.next() * (pending.length + 1));
    for (const { data } of pending.slice(0, had)) this.#cluster.log.push(data);
  }

  close(): void {
    this.desk.onLeadership(false);
    this.#database.close();
  }

  #tell(role: 'leader' | 'follower', term: number): void {
    this.#heard = term;
    const about = { memberId: this.name, clusterId: 'c', voters: 3, notice: undefined };
    this.#registry.onLeadershipView({
      term,
      role,
      leader: role === 'leader' ? this.name : undefined,
      isReady: true,
      ...about,
    });
    for (const wake of [...this.#waking]) wake();
  }

  #member(): RegistryRaftMember {
    const unasked = () => Promise.reject(new Error('nobody asks this here'));
    return {
      propose: (data) => this.#propose(data),
      readBarrier: () => this.#readBarrier(),
      readState: async () => {
        await this.#cluster.pause(5);
        return { index: this.#apply(), state: this.#machine.encodeState() };
      },
      query: async (data) => {
        await this.#cluster.pause(5);
        return this.#machine.query(data);
      },
      requireFeatures: () => undefined,
      members: unasked,
      addMember: unasked,
      removeMember: unasked,
      transfer: unasked,
      saveSnapshot: unasked,
      close: () => Promise.resolve(),
    };
  }

  async #propose(data: Uint8Array): Promise<{ readonly index: number; readonly result: Uint8Array }> {
    const proposal: Proposal = { data };
    const term = this.#heard;
    if (this.#leads(term)) this.#pending.push(proposal);
    await this.#cluster.pause(40);
    if (!this.#leads(term)) {
      await this.#news(term);
      throw new MesoError('OUTCOME_UNKNOWN', 'leadership ended before a majority had it');
    }
    // Committing a proposal also commits all earlier ones.
    while (this.#pending.includes(proposal)) {
      const first = this.#pending.shift() as Proposal;
      first.index = this.#cluster.log.push(first.data);
    }
    this.#apply();
    const index = proposal.index ?? 0;
    const result = this.#results[index - 1] as Uint8Array;
    await this.#cluster.pause(10);
    return { index, result };
  }

  /** Succeeds if this master was the leader at some point after the call, even if it has been deposed since. */
  async #readBarrier(): Promise<void> {
    const term = this.#heard;
    await this.#cluster.pause(30);
    if (!this.#leads(term)) {
      await this.#news(term);
      throw new MesoError('NOT_LEADER', 'another master leads');
    }
    this.#apply();
    await this.#cluster.pause(30);
  }

  #leads(term: number): boolean {
    return this.#cluster.leader === this && this.#cluster.term === term;
  }

  /** Resolves when this master has seen a term later than `term`. */
  async #news(term: number): Promise<void> {
    while (this.#heard <= term)
      await new Promise<void>((resolve) => {
        const wake = () => {
          this.#waking.delete(wake);
          resolve();
        };
        this.#waking.add(wake);
      });
  }

  #apply(): number {
    const { log } = this.#cluster;
    for (let index = this.#results.length; index < log.length; index++)
      this.#results.push(this.#machine.apply({ index: index + 1, data: log[index] as Uint8Array }));
    return log.length;
  }
}
