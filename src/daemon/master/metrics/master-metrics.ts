/**
 * Collects `/metrics/snapshot` and the master's part of `/metrics`: core counters, shell timings and system metrics.
 * See docs/reference/protocol.md#metrics.
 */
import { statSync } from 'node:fs';
import type { Clock } from '../../../base/clock.js';
import type { Allocator, AllocatorOptions } from '../../../offers/allocator/allocator.js';
import type { RaftMembersView } from '../../../raft/node/protocol.js';
import { SECRET_LIMITS } from '../../../security/secrets/secret-rules.js';
import type { StoreNamespace } from '../../../wire/gen/mesoctl-registry.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { Exposition } from '../../metrics/exposition.js';
import { addMesosFamilies, addResourceFamilies } from '../../metrics/mesos-families.js';
import { withMetricTimeout } from '../../metrics/metric-timeout.js';
import { type Metric, sortByName } from '../../metrics/snapshot.js';
import { collectSystemMetrics } from '../../metrics/system-metrics.js';
import { TimingWindow } from '../../metrics/timing-window.js';
import type { MasterView } from '../core/model/view.js';
import type { Registry, RegistryLeadership } from '../registry/registry.js';
import { registryFile } from '../registry/registry-location.js';
import type { SecretUsage } from '../secrets/secret-reader.js';
import { exposeCluster } from './expose-cluster.js';
import { exposeFrameworks } from './expose-frameworks.js';
import { CLUSTER_FAMILIES, MASTER_FAMILIES } from './families.js';
import { MeasuredAllocator } from './measured-allocator.js';
import { generateEntitySamples } from './series.js';

/** Metric inputs from other components. */
export interface MetricSources {
  readonly view: MasterView;
  readonly queueLength: number;
  readonly pendingRequests: number;
  /** Number of voting members known to this master. */
  readonly ensembleSize: number;
  /** Returns this master's current view of the Raft members. */
  members(): Promise<RaftMembersView>;
  /** Returns the usage of each store namespace. */
  namespaces(): Promise<readonly StoreNamespace[]>;
  secrets(): SecretUsage;
}

/** In Mesos, the registrar's timers have a one-day window and the others one hour. */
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

  /** Counts a scheduler call that was rejected before it reached the core. */
  countInvalidSchedulerCall(): void {
    this.#invalidSchedulerCalls += 1;
  }

  /** Counts a driver authentication attempt. These never reach the core. */
  countAuthentication(): void {
    this.#authentications += 1;
  }

  /** When a registry snapshot was last downloaded, in Unix seconds. */
  get snapshotSavedAt(): number | undefined {
    return this.#snapshotAtMs === undefined ? undefined : this.#snapshotAtMs / 1000;
  }

  /** Records a completed snapshot download. */
  onSnapshotSaved(): void {
    this.#snapshotAtMs = this.clock.now().unixMs;
  }

  /** Times the registry read, which lasts from `recovering` to `leading`. */
  onLeadership(kind: RegistryLeadership['kind']): void {
    if (kind === 'recovering') this.#electedMs = this.#nowMs();
    else if (kind === 'leading' && this.#electedMs !== undefined) this.#fetch.record(this.#nowMs() - this.#electedMs);
    if (kind !== 'recovering') this.#electedMs = undefined;
  }

  /** Wraps the registry to time and count its proposals. */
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

  /** Creates an allocator whose runs are timed. `dueMs` returns when the run was due. */
  createAllocator(options: AllocatorOptions, dueMs: () => number | undefined): Allocator {
    return new MeasuredAllocator(options, {
      clock: this.clock,
      dueMs,
      run: this.#allocation,
      latency: this.#allocationLatency,
    });
  }

  /** Yields all metrics by Mesos name. Per-framework metrics come last and are computed lazily. */
  *collect(sources: MetricSources): Generator<Metric, void> {
    yield* sortByName(this.#collectCommon(sources));
    if (this.config.publishPerFrameworkMetrics) yield* sources.view.gaugesOfFrameworks();
  }

  /** Adds the Prometheus metrics. Only the leader exports cluster metrics. */
  async expose(sources: MetricSources, into: Exposition): Promise<void> {
    const { view } = sources;
    const metrics = this.#collectCommon(sources);
    addMesosFamilies(into, metrics, MASTER_FAMILIES);
    this.#exposeTimes(into);
    if (view.electedAtUnixMs === undefined) return;
    addMesosFamilies(into, metrics, CLUSTER_FAMILIES);
    addResourceFamilies(into, metrics, { name: 'mesoctl_master', prefix: 'master' });
    exposeCluster(into, view);
    if (this.config.publishPerFrameworkMetrics) exposeFrameworks(into, view);
    into.add(
      'mesoctl_master_snapshot_timestamp_seconds',
      'Unix time when this master last served a registry snapshot, or 0 if never.',
      this.snapshotSavedAt ?? 0,
    );
    exposeSecrets(into, sources.secrets());
    await exposeMembers(into, sources);
    await exposeStore(into, sources, this.config.storeLimitBytes);
  }

  #exposeTimes(into: Exposition): void {
    const add = (name: string, help: string, { histogram }: TimingWindow) =>
      into.addHistograms(`mesoctl_master_${name}_seconds`, help, [[{}, histogram]]);
    add('registry_commit', 'Time to commit a registry change on a majority of the masters.', this.#store);
    add('registry_read', 'Time for a newly elected master to read the registry.', this.#fetch);
    add('allocation_run', 'Duration of allocation runs.', this.#allocation);
    add(
      'allocation_latency',
      'Delay between the scheduled and actual start of an allocation run.',
      this.#allocationLatency,
    );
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

/** Exports the number of connected voters, including this master. */
async function exposeMembers(into: Exposition, { members }: MetricSources): Promise<void> {
  const current = await withMetricTimeout(members());
  if (current === undefined) return;
  const connected = current.members.filter(
    ({ isConnected, isSelf, role }) => role === 'voter' && (isSelf || isConnected),
  );
  into.add('mesoctl_master_voters_connected', 'Connected voting masters, including this one.', connected.length);
}

async function exposeStore(into: Exposition, { namespaces }: MetricSources, limitBytes: number): Promise<void> {
  const current = await withMetricTimeout(namespaces());
  if (current === undefined) return;
  const add = (name: string, help: string, read: (namespace: StoreNamespace) => number) =>
    into.add(
      `mesoctl_master_store_${name}`,
      help,
      generateEntitySamples(current, ({ name: namespace }) => ({ namespace }), read),
    );
  add('bytes', 'Bytes in the replicated store, by namespace.', ({ bytes }) => Number(bytes));
  add('keys', 'Keys in the replicated store, by namespace.', ({ keys }) => keys);
  into.add('mesoctl_master_store_limit_bytes', 'Total size limit of the replicated store (--store-limit).', limitBytes);
}

function exposeSecrets(into: Exposition, { bytes, lost, secrets }: SecretUsage): void {
  into.add('mesoctl_master_secrets', 'Secrets in the secret store.', secrets);
  into.add('mesoctl_master_secrets_lost', 'Secrets whose newest version the masters cannot decrypt.', lost);
  into.add('mesoctl_master_secrets_bytes', 'Total size of all retained versions of secrets.', bytes);
  into.add('mesoctl_master_secrets_limit_bytes', 'Total size limit of the secret store.', SECRET_LIMITS.totalBytes);
}

function fileSize(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
