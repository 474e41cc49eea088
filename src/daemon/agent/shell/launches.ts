/**
 * Creates sandboxes and containers with limited concurrency, and holds each command until the core calls `release` or
 * `abort`.
 *
 * Invariants: each launch produces exactly one `container-launched` or `container-launch-failed`; a launch aborted
 * before its release never runs the command.
 */

import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { ContainerCheckpoint, Containerizer, ContainerSpec } from '../../../runtime/containerizer.js';
import { isCausedByDockerOutage } from '../../../runtime/docker/reconnect.js';
import { lacksPlatform, unavailableRegistryOf } from '../../../runtime/provision/image-source.js';
import { isUnknownUserError } from '../../../runtime/users/users.js';
import { watchHostAccess } from '../../../runtime/volumes/host-access.js';
import { RefusedVolumesError } from '../../../runtime/volumes/identity/expectations.js';
import type { ReportedCause } from '../../../wire/failure-cause.js';
import { namedNetworks } from '../../../wire/named-networks.js';
import { DOWNLOAD_PROGRESS_INTERVAL_MS } from '../core/limits.js';
import type { AgentEvent, LaunchRequest } from '../core/protocol.js';
import { DownloadProgressPoller, type DownloadProgressSources } from './downloads.js';
import { findNetworks } from './find-networks.js';

/**
 * Interval at which an unfinished launch is reported even without download progress, so that the scheduler knows that
 * the task has arrived, and the master that the agent is not stuck.
 */
const SLOW_LAUNCH_MS = DOWNLOAD_PROGRESS_INTERVAL_MS + 1_000;
const VOLUME_WAIT_REPORT_MS = 500;
/**
 * The launches of one event-loop tick reach the launcher together. With this limit, other cores create the first
 * containers of a burst while the agent prepares the rest.
 */
const MAX_STARTS_PER_TICK = 8;
/**
 * The slots limit work, not waiting. If all are taken and none of their launches ends for this long, those launches
 * wait for something else, such as a share that hangs. They continue without a slot.
 */
const SLOT_RELEASE_MS = 5_000;

export interface ContainerLaunchQueueOptions {
  readonly containerizer: Pick<Containerizer, 'launch' | 'destroy' | 'status'>;
  readonly maxConcurrent: number;
  /** Fetches the task's files and images first, outside the concurrency limit. Returns undefined if there are none. */
  fetch?(request: LaunchRequest, signal: AbortSignal): Promise<unknown> | undefined;
  /** Sources of download progress for `fetch`. */
  readonly downloads?: DownloadProgressSources | undefined;
  /** Waits until the task's volumes are available, outside the concurrency limit. Returns undefined if they are. */
  awaitVolumes?(request: LaunchRequest, signal: AbortSignal): Promise<void> | undefined;
  /** Creates the sandbox and returns the container spec. A rejection fails the launch. */
  prepare(request: LaunchRequest): Promise<ContainerSpec>;
  /** Accesses the agent's own disk, and so never settles while that disk or the agent's threads hang. */
  probeDisk?(): Promise<unknown>;
  post(event: AgentEvent): void;
}

interface Launch {
  readonly request: LaunchRequest;
  readonly fetching: AbortController;
  slowTimer?: NodeJS.Timeout;
  /** The host paths for which the launch is waiting. */
  readonly slowPaths: Set<string>;
  /** Blocks the launch until `release` or `abort` is called. */
  gate: { readonly open: () => void; readonly shut: (error: Error) => void } | undefined;
  aborted: boolean;
  released: boolean;
}

export class ContainerLaunchQueue {
  readonly #options: ContainerLaunchQueueOptions;
  readonly #byContainer = new Map<string, Launch>();
  readonly #downloads: DownloadProgressPoller | undefined;
  #queue: Launch[] = [];
  readonly #slotHolders = new Set<Launch>();
  #slotReleaseTimer: NodeJS.Timeout | undefined;
  #probe: Promise<unknown> | undefined;
  #startsInTick = 0;
  #closed = false;

  constructor(options: ContainerLaunchQueueOptions) {
    this.#options = options;
    this.#downloads = options.downloads && new DownloadProgressPoller(options.downloads, (event) => this.#post(event));
  }

  /** Number of launches in progress. */
  get size(): number {
    return this.#byContainer.size;
  }

  begin(request: LaunchRequest): void {
    const fetching = new AbortController();
    const slowPaths = new Set<string>();
    const launch: Launch = { request, fetching, slowPaths, gate: undefined, aborted: false, released: false };
    // Custom executors rely on the registration timeout instead.
    if (!request.executor) launch.slowTimer = setInterval(() => void this.#reportWait(launch), SLOW_LAUNCH_MS).unref();
    this.#byContainer.set(request.containerId, launch);
    const fetched = watchHostAccess(slowPaths, () => this.#options.fetch?.(request, fetching.signal));
    if (fetched === undefined) {
      this.#enqueue(launch);
      return;
    }
    this.#downloads?.watch(request.containerId, fetched);
    void fetched.then(
      () => this.#enqueue(launch),
      (error: unknown) => this.#fail(launch, error),
    );
  }

  release(containerId: string): void {
    const launch = this.#byContainer.get(containerId);
    if (launch === undefined || launch.aborted) return;
    launch.released = true;
    launch.gate?.open();
  }

  /** Aborts a launch, unless it has already been released. */
  abort(containerId: string): void {
    const launch = this.#byContainer.get(containerId);
    if (launch === undefined || launch.released || launch.aborted) return;
    launch.aborted = true;
    launch.fetching.abort();
    launch.gate?.shut(abortError(containerId));
    const queued = this.#queue.indexOf(launch);
    if (queued >= 0) {
      this.#queue.splice(queued, 1);
      this.#fail(launch, abortError(containerId));
    } else void this.#options.containerizer.destroy(containerId).catch(() => undefined);
  }

  /** Aborts every unreleased launch and stops posting events. */
  close(): void {
    this.#closed = true;
    this.#queue = [];
    for (const [containerId, { slowTimer }] of [...this.#byContainer]) {
      clearInterval(slowTimer);
      this.abort(containerId);
    }
  }

  async #reportWait(launch: Launch): Promise<void> {
    const { probeDisk } = this.#options;
    const { containerId } = launch.request;
    // Launches share one probe, because each one that hangs occupies a thread.
    this.#probe ??= Promise.allSettled([probeDisk?.()]).then(() => {
      this.#probe = undefined;
    });
    await this.#probe;
    const [hostPath] = launch.slowPaths;
    this.#post({ kind: 'launch-waiting', containerId, wait: { hostPath } });
  }

  #enqueue(launch: Launch): void {
    if (this.#closed) return;
    const { fetching, request } = launch;
    const available = this.#options.awaitVolumes?.(request, fetching.signal);
    if (available === undefined) {
      this.#queue.push(launch);
      this.#next();
      return;
    }
    // The reports keep the scheduler's launch timeout from expiring. A stalled transfer has its own timeout.
    const message = 'Waiting for the export or import of a persistent volume';
    const { containerId } = request;
    const report = () => this.#post({ kind: 'download-progress', containerId, message, wait: {} });
    const timer = setInterval(report, VOLUME_WAIT_REPORT_MS).unref();
    void available
      .finally(() => clearInterval(timer))
      .then(
        () => this.#enqueue(launch),
        () => this.#fail(launch, abortError(containerId)),
      );
  }

  #next(): void {
    const { maxConcurrent } = this.#options;
    while (this.#slotHolders.size < maxConcurrent && this.#startsInTick < MAX_STARTS_PER_TICK) {
      const launch = this.#queue.shift();
      if (launch === undefined) return;
      this.#slotHolders.add(launch);
      if (this.#slotHolders.size === maxConcurrent)
        this.#slotReleaseTimer = setTimeout(() => this.#releaseSlots([...this.#slotHolders]), SLOT_RELEASE_MS).unref();
      this.#countStart();
      void watchHostAccess(launch.slowPaths, () => this.#run(launch)).finally(() => this.#releaseSlots([launch]));
    }
  }

  #releaseSlots(launches: readonly Launch[]): void {
    for (const launch of launches) if (this.#slotHolders.delete(launch)) clearTimeout(this.#slotReleaseTimer);
    this.#next();
  }

  #countStart(): void {
    if (this.#startsInTick++ > 0) return;
    setImmediate(() => {
      this.#startsInTick = 0;
      this.#next();
    });
  }

  async #run(launch: Launch): Promise<void> {
    const { containerizer, prepare } = this.#options;
    const { containerId } = launch.request;
    try {
      const spec = await prepare(launch.request);
      if (launch.aborted) throw abortError(containerId);
      const { description, networks, pid } = await containerizer.launch(spec, (checkpoint) =>
        this.#hold(launch, spec, checkpoint),
      );
      clearInterval(launch.slowTimer);
      this.#byContainer.delete(containerId);
      this.#post({ kind: 'container-launched', containerId, pid, networks, description });
    } catch (error) {
      this.#fail(launch, error);
    }
  }

  async #hold(launch: Launch, spec: ContainerSpec, checkpoint: ContainerCheckpoint): Promise<void> {
    const hasNetworks = [...namedNetworks(spec.containerInfo), ...(spec.within?.networkInfos ?? [])].length > 0;
    const networks = hasNetworks ? await findNetworks(this.#options.containerizer, checkpoint.containerId) : undefined;
    return new Promise((resolve, reject) => {
      if (launch.aborted) {
        reject(abortError(checkpoint.containerId));
        return;
      }
      launch.gate = { open: resolve, shut: reject };
      this.#post({ kind: 'container-starting', checkpoint, networks });
    });
  }

  #fail({ request, slowTimer }: Launch, error: unknown): void {
    clearInterval(slowTimer);
    this.#byContainer.delete(request.containerId);
    const failure = { message: getErrorMessage(error), ...(isUnknownUserError(error) ? { isUserUnknown: true } : {}) };
    const failureCause = isCausedByDockerOutage(error) ? 'docker-engine' : reportedCauseOf(error);
    this.#post({
      kind: 'container-launch-failed',
      containerId: request.containerId,
      ...failure,
      failureCause,
      lacksPlatform: lacksPlatform(error) || undefined,
      unavailableRegistry: unavailableRegistryOf(error),
      refusedVolumes: error instanceof RefusedVolumesError ? error.found : undefined,
    });
  }

  #post(event: AgentEvent): void {
    if (!this.#closed) this.#options.post(event);
  }
}

function abortError(containerId: string): MesoError {
  return new MesoError('LAUNCH_FAILED', 'the container launch was aborted', { details: { containerId } });
}

function reportedCauseOf(error: unknown): ReportedCause | undefined {
  if (error instanceof MesoError && error.details.isSandboxFault === true) return 'sandbox';
  if (error instanceof MesoError && error.details.isFetchFailure === true) return 'files';
  if (error instanceof MesoError && error.code === 'IMAGE_FAILED') return 'image';
  return error instanceof Error ? reportedCauseOf(error.cause) : undefined;
}
