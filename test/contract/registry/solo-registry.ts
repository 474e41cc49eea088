/** A single master's registry with real threads and a real disk, for tests that propose operations as the leader. */
import { MesoError } from '../../../src/base/error.js';
import { systemClock } from '../../../src/base/system/clock.js';
import type { RegistryResult } from '../../../src/daemon/master/core/protocol.js';
import { openRaft } from '../../../src/daemon/master/registry/open-raft.js';
import { RaftRegistry } from '../../../src/daemon/master/registry/raft-registry.js';
import type { RecordStore } from '../../../src/daemon/master/registry/record-store.js';
import type { RegistryLeadership } from '../../../src/daemon/master/registry/registry.js';
import type { MemberIdAndAddress } from '../../../src/raft/node/raft-member.js';
import type * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { silentLogger } from '../../unit/http/fixture.js';

export type Leading = Extract<RegistryLeadership, { readonly kind: 'leading' }>;

export class SoloRegistry {
  readonly #registry: RaftRegistry;
  readonly records: RecordStore;
  readonly #leading: Promise<Leading>;
  readonly opened: Promise<MemberIdAndAddress>;
  /** Time from the election until the registry was loaded into memory, in ms. */
  recoveredInMs = Number.NaN;

  /** `join` is the Raft HOST:PORT of another registry, which this one then follows. */
  constructor(
    workDir: string,
    masterInfo: mesos.MasterInfo,
    { name = 'm1', join }: { name?: string; join?: string } = {},
  ) {
    let lead: (leading: Leading) => void = () => undefined;
    let fail: (error: unknown) => void = () => undefined;
    this.#leading = new Promise((resolve, reject) => {
      lead = resolve;
      fail = reject;
    });
    this.#leading.catch(() => undefined);
    let electedAtMs = Number.NaN;
    const raft = new RaftRegistry({ clock: systemClock, onFatal: (error) => fail(error) });
    this.#registry = raft;
    this.records = raft.records;
    const member = openRaft({
      config: { workDir, name, join, raftIp: '127.0.0.1', raftPort: 0, raftReads: 'quorum' },
      logger: silentLogger,
      quietMs: 0,
      onLeadershipView: (picture) => raft.onLeadershipView(picture),
      onShared: (data) => raft.records.onShared(data),
      onEnded: (error) => fail(error ?? new MesoError('INTERNAL', 'it ended')),
    });
    raft.attach(member, {
      masterInfo,
      onLeadership: (leadership) => {
        if (leadership.kind === 'recovering') electedAtMs = performance.now();
        if (leadership.kind !== 'leading') return;
        this.recoveredInMs = performance.now() - electedAtMs;
        lead(leadership);
      },
    });
    this.opened = member.opened();
    this.opened.catch(fail);
  }

  lead(): Promise<Leading> {
    return this.#leading;
  }

  propose(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return this.#registry.propose(operations);
  }

  /** Returns the Raft address as HOST:PORT. */
  async address(): Promise<string> {
    const [self] = (await this.#registry.members()).members;
    return self?.address ?? '';
  }

  addMember(name: string, address: string): Promise<void> {
    return this.#registry.addMember(name, address);
  }

  removeMember(name: string): Promise<void> {
    return this.#registry.removeMember(name);
  }

  queryStore(question: registry.StoreQuestion): Promise<registry.StoreAnswer> {
    return this.#registry.queryStore(question);
  }

  async saveSnapshot(path: string): Promise<void> {
    await this.#registry.saveSnapshot(path);
  }

  close(): Promise<void> {
    return this.#registry.close();
  }
}
