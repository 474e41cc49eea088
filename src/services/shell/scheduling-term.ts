/**
 * Runs one term as the active scheduler: loads the store, drives the core and performs its effects.
 *
 * Startup order: read the store; load the core, and meanwhile fetch the allowed roles, the teams and the agents; start serving
 * requests; subscribe to the masters. The term ends if the lease is lost, the store or the masters reject this process, or the core throws.
 * Pending requests then fail.
 */

import type { Clock } from '../../base/clock.js';
import type { Core } from '../../base/core.js';
import { MesoError } from '../../base/error.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { removeListenerLimit } from '../../base/system/shared-signal.js';
import { OperatorClient } from '../../client/operator-client.js';
import type { SchedulerClientOptions } from '../../client/scheduler-client.js';
import type { Lease, StoreEntry } from '../../client/store.js';
import { splitAddress } from '../../net/address.js';
import type { Usage_Workload } from '../../wire/gen/mesoctl-usage.js';
import { MIN_USAGE_INTERVAL_MS } from '../../wire/usage.js';
import type { ServicesView } from '../core/model/view.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import type { ServicesEffect, ServicesEvent, StoredRecord } from '../core/protocol/protocol.js';
import type { ServedRoute } from '../core/read/route-symptoms.js';
import type { LimitSettings } from '../core/validation/shared-limits.js';
import { RecordCodec } from '../store/record-codec.js';
import { AgentWatcher } from './agent-watcher.js';
import { ArchiveLoader } from './archive-loader.js';
import { ChangeReporter } from './change-reporter.js';
import { type ClaimEffect, sendClaim } from './claim-call.js';
import { ControllerCalls } from './controller-calls.js';
import { DriverVolumeGate } from './driver-volume-gate.js';
import { EventLoop, type ShellEffect } from './event-loop.js';
import { FeatureGate } from './feature-gate.js';
import { FrameworkConnection } from './framework.js';
import { ImageCalls, type PullEffect } from './image-calls.js';
import { IngressProber } from './ingress-prober.js';
import { collectJobSecrets } from './job-secrets.js';
import { maintainJournal } from './journal-maintenance.js';
import { KnownIngresses } from './known-ingresses.js';
import { generateLimitReadings } from './limit-readings.js';
import { PortClients } from './port-clients.js';
import { Prober } from './prober.js';
import { RequestDispatcher } from './request-dispatcher.js';
import { ScopePublisher } from './scope-publisher.js';
import { watchSecrets } from './secret-watcher.js';
import type { ActiveScheduler } from './services.js';
import { SymptomReporter } from './symptom-reporter.js';
import { watchTeams } from './team-watcher.js';
import { TermStore, type TermStoreOptions } from './term-store.js';

/** The services core and its read-only views. */
export interface ServicesCoreWithViews {
  readonly core: Core<ServicesEvent, ServicesEffect>;
  readonly view: ServicesView;
  readonly jobs: JobsView;
  readonly limits?: LimitSettings;
}

export interface TermOptions {
  readonly store: TermStoreOptions['store'];
  readonly cluster: Pick<SchedulerClientOptions, 'access' | 'masters'>;
  /** Creates the core. The functions return the store's current capacity, and the part that the job archive may use. */
  readonly createCore: (storeBytes: () => number, jobArchiveBytes: () => number) => ServicesCoreWithViews;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly user: string;
  readonly hostname: string;
  readonly url: string;
  readonly csiPluginConfigDir?: string | undefined;
  /** Returns the routes of each app, with what the connected ingresses lack to serve them. */
  readonly readRoutes?: ((services: ActiveScheduler) => Iterable<readonly ServedRoute[]>) | undefined;
  /** Aborted when the process shuts down. */
  readonly signal: AbortSignal;
}

/** Records per `loaded` event. The core needs about 10 ms for each batch. */
const RECORDS_PER_BATCH = 1_000;
const LIST_MASTERS_MS = 5_000;
const EXTEND_TASK_MS = 10_000;
const LIST_SECRETS_MS = 10_000;

/**
 * Resolves on shutdown; rejects if the lease is lost or the term fails. `onReady` receives the scheduler once it can
 * serve requests, and undefined when the term ends.
 */
export async function runSchedulingTerm(
  options: TermOptions,
  lease: Lease,
  onReady: (services: ActiveScheduler | undefined) => void,
): Promise<void> {
  const { clock, cluster, createCore, logger, store } = options;
  const over = new AbortController();
  const signal = removeListenerLimit(AbortSignal.any([over.signal, lease.lost, options.signal]));
  const failed = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
  failed.catch(() => undefined);
  const fail = (error: unknown) => over.abort(error);

  const records: RecordCodec = new RecordCodec(() => termStore.space.isOverCapacity);
  const onRead = (entry: StoreEntry) => records.parseAhead(entry);
  const { entries, termStore } = await TermStore.open({ store, lease, clock, signal, onRead, onFailure: fail });
  const { leftovers, records: stored } = await runIncrementally(records.decode(entries));
  signal.throwIfAborted();
  logger.info({ records: stored.length }, 'became the active services scheduler');

  const machine = createCore(
    () => termStore.space.capacity.bytes,
    () => termStore.space.jobArchiveBudgetBytes,
  );
  const { writer } = termStore;
  const operator = new OperatorClient(cluster);
  const epoch = Number(lease.id.split('/').at(-1));
  const clients: PortClients = new PortClients({
    store: termStore,
    clock,
    listHosts: () => listSchedulerHosts(operator, options.url),
    onChange: (role) => scopes.markChanged(machine.view.scopes.ids().filter((id) => id.role === role)),
  });
  const scopes = new ScopePublisher({ clients, view: machine.view, operator, epoch, logger, signal });
  const readLimits = () => generateLimitReadings(machine, termStore.space, clock.now().unixMs / 1000);
  const readRoutes = (): Iterable<readonly ServedRoute[]> => options.readRoutes?.(dispatcher) ?? [];
  const symptoms = new SymptomReporter({ ...machine, readLimits, readRoutes, operator, epoch, clock, logger, signal });
  const driverVolumes = new DriverVolumeGate(machine.view, operator);
  /** The events that wait for the core's records. Undefined once those are loaded. */
  let earlyEvents: ServicesEvent[] | undefined = [];
  const post = (event: ServicesEvent): void => {
    if (event.kind === 'connected') {
      scopes.resendAll();
      symptoms.resendAll();
      // Ignore a failure: the call is retried on the next connection, or the next change that adds a volume.
      driverVolumes.adoptStoredVolumes().catch(() => undefined);
    }
    if (earlyEvents === undefined || event.kind === 'ingresses') loop.post(event);
    else earlyEvents.push(event);
  };
  const framework = new FrameworkConnection({
    ...options,
    client: { ...cluster, lease: () => lease.id },
    operator,
    signal,
    post,
    whenHandled: (): Promise<void> => loop.whenHandled(),
    storeId: (id) => {
      const encoded = records.encode([{ type: 'persist', kind: 'put', record: { kind: 'framework', id } }]);
      return Promise.race([failed, new Promise<void>((resolve) => writer.write(encoded, resolve))]);
    },
  });
  const agents = new AgentWatcher({ operator, logger, signal, post });
  const startSecretWatch = () => void watchSecrets({ operator, clock, logger, signal, post });
  const claim = async (effect: ClaimEffect) => {
    const result = await sendClaim(effect, { operator, frameworkId: machine.view.framework.id ?? '', epoch, signal });
    post({ kind: 'claim-result', role: effect.role, id: effect.id, result });
  };
  const changes = new ChangeReporter({ operator, view: machine.view, epoch, signal });
  const images = new ImageCalls(operator);
  const pull = async (effect: PullEffect) =>
    post({ kind: 'image-pulled', id: effect.id, failure: await images.pull(effect, signal) });
  const controllers = new ControllerCalls({ ...options, lease, signal, post });
  const createProber = () =>
    new Prober({
      clock,
      logger,
      ipOf: (id) => agents.ipOf(id),
      portOf: (id) => agents.portOf(id),
      post: (results) => post({ kind: 'probed', results }),
    });
  // Leader checks have their own prober, so that a failover does not wait behind overdue health checks.
  const probers = { probe: createProber(), 'probe-leader': createProber() };
  const gate = new FeatureGate({
    machine,
    listMasters: async (deadline) => (await operator.members({ signal: deadline })).members.members ?? [],
  });
  const ingresses = new KnownIngresses({ store: termStore, view: machine.view, clock, post });
  const archive = new ArchiveLoader({
    store,
    logger,
    signal,
    deliver: (archived): Promise<void> => {
      post({ kind: 'job-archive', entries: archived });
      return loop.whenHandled();
    },
  });
  const dispatcher = new RequestDispatcher({
    loadArchive: () => archive.whenLoaded(),
    ingresses,
    machine,
    store: termStore,
    gate,
    driverVolumes,
    records,
    listedRoles: () => framework.listedRoles,
    admitIngress: (address, role) => clients.admitIngress(address, role),
    resolveImage: (...request) => images.resolve(...request),
    extendTask: (value, seconds) =>
      operator.resizeTask(
        { framework_id: { value: machine.view.framework.id ?? '' }, task_id: { value }, time_limit_seconds: seconds },
        { signal: AbortSignal.timeout(EXTEND_TASK_MS) },
      ),
    listSecrets: (names) =>
      operator.listSecrets({ names: [...names] }, { signal: AbortSignal.timeout(LIST_SECRETS_MS) }),
    post,
  });
  const loop = new EventLoop({
    core: machine.core,
    clock,
    records,
    writer,
    answer: (effect) => dispatcher.answer(effect),
    perform: (effect) =>
      performOne(effect, {
        changes,
        claim,
        controllers,
        dispatcher,
        framework,
        logger,
        probers,
        pull,
        scopes,
        startSecretWatch,
      }),
    onFatal: fail,
  });
  try {
    const hasTeams = deferred<void>();
    watchTeams(operator, signal, (teams) => {
      post({ kind: 'teams', teams });
      hasTeams.resolve();
    }).catch(fail);
    const watchingAgents = agents.run().catch(fail);
    const prepared = Promise.all([operator.getInfo({ signal }), framework.prepare(), hasTeams.promise]);
    prepared.catch(fail);
    // The core needs the ingresses before it continues any rollout.
    ingresses.publish();
    // Yield between batches, so that lease renewal is not blocked.
    for (const batch of loadBatchesOf(stored, records.readInstances())) {
      loop.post({ kind: 'loaded', records: batch, hasMore: true });
      await nextTurn();
    }
    const [{ cluster_id: clusterId }] = await Promise.race([failed, prepared]);
    loop.post({ kind: 'loaded', records: [], clusterId });
    for (const event of earlyEvents) loop.post(event);
    earlyEvents = undefined;
    await loop.whenHandled();
    signal.throwIfAborted();
    if (leftovers.length > 0) writer.write(new Map(leftovers.map((key) => [key, undefined])), () => undefined);
    onReady(dispatcher);
    void archive.run();
    pollUsage(operator, signal, (workloads) => {
      // Drop usage whose role is not the workload's current role. It may belong to a deleted workload with the same id.
      const roleOf = (id: string) => (machine.view.apps.get(id)?.spec ?? machine.jobs.jobs.get(id)?.spec.run)?.role;
      const current = workloads.filter(({ id, role }) => role === roleOf(id));
      const usage = current.map(({ gpu_tasks, id, load }) => {
        const gpuUtilization = gpu_tasks && new Map(gpu_tasks.map((task) => [task.task_id, task.utilization]));
        return [id, { ...load, gpuUtilization }] as const;
      });
      post({ kind: 'usage', usage: new Map(usage) });
    }).catch(fail);
    await Promise.race([
      failed,
      agents.restoreCount.then((count) => framework.run(frameworkIdIn(stored), count)),
      watchingAgents,
      scopes.run(),
      symptoms.run(),
      clients.run(signal),
      ingresses.run(signal),
      new IngressProber({ ingresses, view: machine.view, clock, post }).run(signal),
      termStore.maintain(),
      collectJobSecrets({ operator, scheduler: dispatcher, logger, signal }),
      maintainJournal(records, termStore, gate, signal),
    ]);
  } catch (error) {
    if (!options.signal.aborted) throw lease.lost.aborted ? lostLease(error) : error;
  } finally {
    onReady(undefined);
    loop.stop();
    over.abort(new MesoError('NOT_LEADER', 'this process is no longer the active scheduler'));
    for (const prober of Object.values(probers)) prober.close();
    dispatcher.close();
    operator.close();
  }
}

async function listSchedulerHosts(operator: OperatorClient, ownUrl: string): Promise<readonly string[]> {
  const { members = [] } = (await operator.members({ signal: AbortSignal.timeout(LIST_MASTERS_MS) })).members;
  const addresses = members.flatMap(({ api_address = '', raft_address }) => [api_address, raft_address]);
  return [new URL(ownUrl).hostname, ...addresses.flatMap((address) => splitAddress(address)?.host ?? [])];
}

interface Parts {
  readonly changes: ChangeReporter;
  readonly claim: (effect: ClaimEffect) => Promise<void>;
  readonly controllers: ControllerCalls;
  readonly dispatcher: RequestDispatcher;
  readonly framework: FrameworkConnection;
  readonly logger: Logger;
  readonly probers: Readonly<Record<'probe' | 'probe-leader', Prober>>;
  readonly pull: (effect: PullEffect) => Promise<void>;
  readonly scopes: ScopePublisher;
  readonly startSecretWatch: () => void;
}

function performOne(
  effect: ShellEffect,
  { changes, claim, controllers, dispatcher, framework, logger, probers, pull, scopes, startSecretWatch }: Parts,
): void {
  switch (effect.kind) {
    case 'publish':
      dispatcher.publish(effect.event);
      return;
    case 'record-change':
      changes.add(effect.change);
      return;
    case 'claim':
      void claim(effect);
      return;
    case 'call-controller':
      void controllers.perform(effect);
      return;
    case 'pull-image':
      void pull(effect);
      return;
    case 'probe':
    case 'probe-leader':
      probers[effect.kind].watch(effect.target);
      return;
    case 'watch-secrets':
      startSecretWatch();
      return;
    case 'scopes-changed':
      scopes.markChanged(effect.ids);
      return;
    case 'log':
      logger[effect.level](effect.fields, effect.message);
      return;
    default:
      scopes.whenPublished(effect, () => framework.perform(effect));
  }
}

/** Resolves after the core has processed the events posted so far. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
}

async function runIncrementally<T>(work: Iterator<undefined, T, undefined>): Promise<T> {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
    await nextTurn();
  }
}

/** Splits records into batches in dependency order: apps, histories, instances, then the rest. */
function* loadBatchesOf(
  records: readonly StoredRecord[],
  instances: Iterable<StoredRecord>,
): Generator<readonly StoredRecord[], void> {
  const of = (kind: StoredRecord['kind']) => records.filter((record) => record.kind === kind);
  const others = records.filter(({ kind }) => kind !== 'app' && kind !== 'versions');
  const batch: StoredRecord[] = [];
  for (const group of [of('app'), of('versions'), instances, others])
    for (const record of group) if (batch.push(record) === RECORDS_PER_BATCH) yield batch.splice(0);
  yield batch;
}

function frameworkIdIn(records: readonly StoredRecord[]): string | undefined {
  for (const record of records) if (record.kind === 'framework') return record.id;
  return undefined;
}

function lostLease(cause: unknown): MesoError {
  return new MesoError('NOT_LEADER', 'lost the scheduler lease', { cause });
}

/**
 * Passes the workloads' usage to `onUsage` periodically, until the signal aborts. The list is empty if the leader does
 * not respond, or predates GET_USAGE.
 */
async function pollUsage(
  operator: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
  onUsage: (workloads: readonly Usage_Workload[]) => void,
): Promise<void> {
  await pause(MIN_USAGE_INTERVAL_MS, signal);
  while (!signal.aborted) {
    const response = await operator
      .callExtension({ type: 'GET_USAGE' }, { signal: AbortSignal.timeout(MIN_USAGE_INTERVAL_MS) })
      .catch(() => undefined);
    if (!signal.aborted) onUsage(response?.usage?.workloads ?? []);
    await pause(Math.max(MIN_USAGE_INTERVAL_MS, 1000 * (response?.usage?.interval_seconds ?? 0)), signal);
  }
}
