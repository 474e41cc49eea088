/**
 * Everything of `/metrics/snapshot`, and of `/metrics` what is a master's own: what the core counts, what the shell measures, the machine.
 * See docs/protocol.md#metrics.
 */
import { statSync } from 'node:fs';
import type { Clock } from '../../../base/clock.js';
import type { Allocator, AllocatorOptions } from '../../../offers/allocator/allocator.js';
import type { MembersPicture } from '../../../raft/node/protocol.js';
import type { StoreNamespace } from '../../../wire/gen/mesoctl-registry.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { Exposition } from '../../metrics/exposition.js';
import { inTime } from '../../metrics/in-time.js';
import { addNamed, addResources } from '../../metrics/named-families.js';
import { type Metric, sortByName } from '../../metrics/snapshot.js';
import { collectSystemMetrics } from '../../metrics/system-metrics.js';
import { TimingWindow } from '../../metrics/timing-window.js';
import type { MasterView } from '../core/model/view.js';
import type { Registry, RegistryLeadership } from '../registry/registry.js';
import { registryFile } from '../registry/registry-location.js';
import { exposeCluster } from './expose-cluster.js';
import { exposeFrameworks } from './expose-frameworks.js';
import { CLUSTER_FAMILIES, MASTER_FAMILIES } from './families.js';
import { MeasuredAllocator } from './measured-allocator.js';
import { samplesOf } from './series.js';

/** What others count. */
export interface MetricSources {
  readonly view: MasterView;
  readonly queueLength: number;
  readonly pendingRequests: number;
  /** Voting members of the cluster, as far as this master knows. */
  readonly ensembleSize: number;
  /** As this master sees them now. */
  members(): Promise<MembersPicture>;
  /** What frameworks keep in the store. */
  namespaces(): Promise<readonly StoreNamespace[]>;
}

/** The registrar's timers count a day in Mesos, the others an hour. */
const DAY_MS = 86_400_000;

export class MasterMetrics {
  readonly #fetch = new TimingWindow('registrar/state_fetch', { windowMs: DAY_MS });
  readonly #store = new TimingWindow('registrar/state_store', { windowMs: DAY_MS });
  readonly #allocation = new TimingWindow('allocator/mesos/allocation_run');
  readonly #allocationLatency = new TimingWindow('allocator/mesos/allocation_run_latency');
  #electedMs: number | undefined;
  #queuedOperations = 0;
  #invalidSchedulerCalls = 0;
  #authentications = 0;
  #snapshotAtMs: number | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly config: Pick<MasterConfig, 'publishPerFrameworkMetrics' | 'storeLimitBytes' | 'workDir'>,
  ) {}

  /** A scheduler call that did not reach the core. */
  countInvalidSchedulerCall(): void {
    this.#invalidSchedulerCalls += 1;
  }

  /** Counts an attempt of a driver to authenticate, which the core never sees. */
  countAuthentication(): void {
    this.#authentications += 1;
  }

  /** Unix seconds. */
  get snapshotSavedAt(): number | undefined {
    return this.#snapshotAtMs === undefined ? undefined : this.#snapshotAtMs / 1000;
  }

  /** Somebody has a whole snapshot of the registry. */
  onSnapshotSaved(): void {
    this.#snapshotAtMs = this.clock.now().unixMs;
  }

  /** Between `recovering` and `leading` the registry is read. */
  onLeadership(kind: RegistryLeadership['kind']): void {
    if (kind === 'recovering') this.#electedMs = this.#nowMs();
    else if (kind === 'leading' && this.#electedMs !== undefined) this.#fetch.record(this.#nowMs() - this.#electedMs);
    if (kind !== 'recovering') this.#electedMs = undefined;
  }

  /** The same registry, its proposals measured. */
  measureRegistry(registry: Registry): Pick<Registry, 'propose'> {
    return {
      propose: async (operations) => {
        this.#queuedOperations += operations.length;
        try {
          return await this.#measure(this.#store, registry.propose(operations));
        } finally {
          this.#queuedOperations -= operations.length;
        }
      },
    };
  }

  /** An allocator whose runs are timed; `dueMs`: when the next one is to begin. */
  createAllocator(options: AllocatorOptions, dueMs: () => number | undefined): Allocator {
    return new MeasuredAllocator(options, {
      clock: this.clock,
      dueMs,
      run: this.#allocation,
      latency: this.#allocationLatency,
    });
  }

  /** By the names of Mesos; those of frameworks are the last, and read as they are asked for. */
  *collect(sources: MetricSources): Generator<Metric, void> {
    yield* sortByName(this.#collectCommon(sources));
    if (this.config.publishPerFrameworkMetrics) yield* sources.view.gaugesOfFrameworks();
  }

  /** For Prometheus. Only the leader knows the cluster. */
  async expose(sources: MetricSources, into: Exposition): Promise<void> {
    const { view } = sources;
    const metrics = this.#collectCommon(sources);
    addNamed(into, metrics, MASTER_FAMILIES);
    this.#exposeTimes(into);
    if (view.electedAtUnixMs === undefined) return;
    addNamed(into, metrics, CLUSTER_FAMILIES);
    addResources(into, metrics, { name: 'mesoctl_master', prefix: 'master' });
    exposeCluster(into, view);
    if (this.config.publishPerFrameworkMetrics) exposeFrameworks(into, view);
    into.add(
      'mesoctl_master_snapshot_timestamp_seconds',
      'When this master gave out a snapshot of the registry, in Unix time; 0: never.',
      this.snapshotSavedAt ?? 0,
    );
    await exposeMembers(into, sources);
    await exposeStore(into, sources, this.config.storeLimitBytes);
  }

  #exposeTimes(into: Exposition): void {
    const add = (name: string, help: string, { histogram }: TimingWindow) =>
      into.addHistograms(`mesoctl_master_${name}_seconds`, help, [[{}, histogram]]);
    add('registry_commit', 'Until a change of the registry was durable on a majority of the masters.', this.#store);
    add('registry_read', 'Until a master that was elected had read the registry.', this.#fetch);
    add('allocation_run', 'Runs of the allocator.', this.#allocation);
    add('allocation_latency', 'From when a run of the allocator was due to its beginning.', this.#allocationLatency);
  }

  #collectCommon({ view, queueLength, pendingRequests, ensembleSize }: MetricSources): Map<string, number> {
    const all = new Map<string, number>([...view.counters, ...view.gauges(this.clock.now().unixMs)]);
    all.set('master/event_queue_dispatches', queueLength);
    all.set('master/event_queue_http_requests', pendingRequests);
    all.set(
      'master/invalid_scheduler_calls',
      (all.get('master/invalid_scheduler_calls') ?? 0) + this.#invalidSchedulerCalls,
    );
    all.set('master/messages_authenticate', this.#authentications);
    all.set('registrar/queued_operations', this.#queuedOperations);
    all.set('registrar/registry_size_bytes', fileSize(registryFile(this.config.workDir)));
    all.set('registrar/log/recovered', view.electedAtUnixMs === undefined ? 0 : 1);
    all.set('registrar/log/ensemble_size', ensembleSize);
    for (const window of [this.#fetch, this.#store, this.#allocation, this.#allocationLatency]) window.collect(all);
    collectSystemMetrics(all);
    return all;
  }

  async #measure<T>(window: TimingWindow, work: Promise<T>): Promise<T> {
    const startedMs = this.#nowMs();
    const result = await work;
    window.record(this.#nowMs() - startedMs);
    return result;
  }

  #nowMs(): number {
    return this.clock.now().monotonicMs;
  }
}

/** Connected ones include this master. */
async function exposeMembers(into: Exposition, { members }: MetricSources): Promise<void> {
  const seen = await inTime(members());
  if (seen === undefined) return;
  const connected = seen.members.filter(({ isConnected, isSelf, role }) => role === 'voter' && (isSelf || isConnected));
  into.add('mesoctl_master_voters_connected', 'Masters that vote and are there, this one included.', connected.length);
}

async function exposeStore(into: Exposition, { namespaces }: MetricSources, limitBytes: number): Promise<void> {
  const seen = await inTime(namespaces());
  if (seen === undefined) return;
  const add = (name: string, help: string, read: (namespace: StoreNamespace) => number) =>
    into.add(
      `mesoctl_master_store_${name}`,
      help,
      samplesOf(seen, ({ name: namespace }) => ({ namespace }), read),
    );
  add('bytes', 'What frameworks keep in the store of the masters.', ({ bytes }) => Number(bytes));
  add('keys', 'Keys of that.', ({ keys }) => keys);
  into.add('mesoctl_master_store_limit_bytes', 'What all together may keep there (--store-limit).', limitBytes);
}

function fileSize(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
