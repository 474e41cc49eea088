/**
 * Manages standalone and nested containers launched with LAUNCH_CONTAINER. The core does not track them. They are
 * checkpointed and survive agent restarts. See DESIGN.md.
 *
 * Invariants: a command starts only after its container is checkpointed; an id names one container at a time; records
 * of nested containers are deleted with their parent.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { SIGKILL } from '../../../base/signals.js';
import type { Logger } from '../../../base/system/logger.js';
import { randomUuid } from '../../../base/system/random.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { Containerizer, ContainerSpec, ContainerTermination } from '../../../runtime/containerizer.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { CheckpointStore } from '../checkpoint/checkpoint-store.js';
import type { RecoveredContainerState } from '../core/protocol.js';
import type { ContainerImages } from '../images/container-images.js';
import type { ExecTarget } from '../sessions/exec-target.js';
import {
  type ClientContainer,
  type ClientContainerRun,
  createClientContainerRun,
  fromClientContainerRow,
  type LaunchCall,
  type ParentContainer,
  toClientContainerRow,
} from './client-container.js';
import type { ClientSandboxes } from './client-sandboxes.js';
import { type ContainerExit, toContainerExit } from './container-exit.js';
import { formatContainerId } from './container-id.js';
import { buildClientContainerSpec, validateLaunchCall } from './launch-spec.js';

/** Limit on live client containers. Each needs a supervisor, and none is deducted from the agent's offers. */
const MAX_LIVE = 1_000;
const MAX_REMEMBERED = 1_000;
const MAX_CONCURRENT_LAUNCHES = 8;
const SHUTDOWN_TIMEOUT_MS = 5_000;

export interface ClientContainerManagerOptions {
  readonly containerizer: Pick<Containerizer, 'launch' | 'destroy' | 'signal'>;
  readonly store: Pick<CheckpointStore, 'commit'>;
  readonly sandboxes: Pick<ClientSandboxes, 'locationOf' | 'remove' | 'retire' | 'recover'>;
  readonly images: Pick<ContainerImages, 'find' | 'release'>;
  readonly logger: Logger;
  /** Looks up the running container of a task or an executor. */
  findTaskContainer(id: mesos.ContainerID): ParentContainer | undefined;
  userOf(call: LaunchCall, outer: ParentContainer | undefined): string | undefined;
  /**
   * Creates the sandbox, fetches its files and returns the container spec. Throws DISK if the sandbox cannot be
   * created.
   */
  prepare(call: LaunchCall, run: ClientContainerRun): Promise<ContainerSpec>;
}

export class ClientContainerManager {
  readonly #options: ClientContainerManagerOptions;
  /** Containers by their formatted client id (`parent.child`). */
  readonly #runs = new Map<string, ClientContainerRun>();
  readonly #byContainer = new Map<string, ClientContainerRun>();
  /** Exited containers, oldest first. */
  readonly #remembered = new Set<ClientContainerRun>();
  readonly #slots = new Semaphore(MAX_CONCURRENT_LAUNCHES);
  #isShuttingDown = false;

  constructor(options: ClientContainerManagerOptions) {
    this.#options = options;
  }

  /** Loads the checkpointed containers. Call it before any exit can be reported, and call `recover` afterwards. */
  load(rows: readonly checkpoint.Container[]): void {
    for (const row of rows) {
      const run = fromClientContainerRow(row);
      if (run === undefined) continue;
      this.#add(run);
      if (row.client?.end !== undefined) this.#remember(run, row.client.end);
    }
  }

  /**
   * Applies the recovered container states and resolves once they are durable. Drops containers that never started or
   * have no recorded exit.
   */
  async recover(containerStates: ReadonlyMap<string, RecoveredContainerState>): Promise<void> {
    const exits: Promise<void>[] = [];
    for (const run of [...this.#runs.values()]) {
      const recovered = containerStates.get(run.containerId);
      if (run.phase !== 'running' || recovered?.state === 'running') continue;
      const { limitation, waitStatus } = recovered?.termination ?? {};
      if (recovered !== undefined && (waitStatus !== undefined || limitation !== undefined))
        exits.push(this.#end(run, recovered.termination));
      else this.#drop(run);
    }
    await Promise.all(exits);
    const isRunning = (id: string) => containerStates.get(id)?.state === 'running';
    for (const { outerId } of [...this.#runs.values()])
      if (outerId !== undefined && !isRunning(outerId)) this.#removeChildren(outerId);
    await this.#options.sandboxes.recover((id) => this.find({ value: id })?.phase === 'running');
  }

  /** Launches a container, or returns `taken` if the id is in use. Throws DISK if the sandbox cannot be created. */
  async launch(
    call: LaunchCall,
    roles?: readonly string[],
    team?: ContainerSpec['team'],
  ): Promise<'launched' | 'taken' | Rejection> {
    const { parent, value } = call.container_id;
    const known = this.#runs.get(formatContainerId(call.container_id));
    // A nested container keeps its id and exit status until it is removed.
    if (known !== undefined && (known.phase !== 'over' || parent !== undefined)) return 'taken';
    if (this.#options.findTaskContainer(call.container_id) !== undefined) return 'taken';
    const outer = parent && this.#findOuter(parent);
    if (parent !== undefined && outer === undefined)
      return reject('invalid', `Parent container ${formatContainerId(parent)} does not exist`);
    const rejection = this.#validateLaunch(call);
    if (rejection !== undefined) return rejection;
    if (known !== undefined) this.#remove(known);
    const run = createClientContainerRun({
      id: call.container_id,
      containerId: randomUuid(),
      outerId: outer?.containerId,
      outerVolumes: outer?.volumes,
      roles,
      team,
      sandbox: this.#options.sandboxes.locationOf(value, outer?.sandbox),
      user: this.#options.userOf(call, outer),
    });
    this.#add(run);
    try {
      await this.#launchRun(run, call);
      return 'launched';
    } catch (error) {
      this.#options.images.release(run.containerId);
      this.#drop(run);
      if (error instanceof MesoError && error.code === 'DISK') throw error;
      return reject('invalid', getErrorMessage(error));
    }
  }

  find(id: mesos.ContainerID): ClientContainer | undefined {
    return this.#runs.get(formatContainerId(id));
  }

  /** Returns the container as an exec target. As in Mesos, standalone containers do not support exec. */
  findExecTarget(id: mesos.ContainerID): ExecTarget | undefined {
    const run = this.#runs.get(formatContainerId(id));
    const launch = run?.row?.client?.launch;
    if (run?.phase !== 'running' || launch === undefined || this.#isStandalone(id)) return undefined;
    const image = this.#options.images.find(run.containerId);
    const { containerId, environment, sandboxDir, streams, user, workingDir } = buildClientContainerSpec(
      launch,
      run,
      image,
    );
    return { id, containerId, environment, sandboxDir, streams, user, workingDir };
  }

  running(): readonly ClientContainer[] {
    return [...this.#runs.values()].filter(({ phase }) => phase === 'running');
  }

  /** Signals the container. Any signal aborts a launch in progress. */
  async signal({ containerId }: ClientContainer, signalNumber: number): Promise<void> {
    const run = this.#byContainer.get(containerId);
    if (run?.phase === 'launching') await this.#abortLaunch(run);
    else await this.#options.containerizer.signal(containerId, signalNumber);
  }

  /**
   * Called after a client received the exit status. Removes a standalone container's record; a nested one stays
   * queryable.
   */
  onExitReported({ containerId }: ClientContainer): void {
    const run = this.#byContainer.get(containerId);
    if (run?.phase === 'over' && run.outerId === undefined) this.#remove(run);
  }

  /** Deletes the record and sandbox of an exited nested container. Throws file system errors. */
  async remove({ containerId }: ClientContainer): Promise<void> {
    const run = this.#byContainer.get(containerId);
    if (run?.phase !== 'over' || run.outerId === undefined) return;
    await this.#options.sandboxes.remove(run.sandbox);
    this.#remove(run);
  }

  /** Records an exit and resolves once it is durable. Returns undefined if the container is not a client container. */
  onTerminated(termination: ContainerTermination): Promise<void> | undefined {
    const run = this.#byContainer.get(termination.containerId);
    const ended = run && this.#end(run, termination);
    this.#removeChildren(termination.containerId);
    return ended;
  }

  /**
   * Kills all client containers when the agent shuts down permanently, because they would be orphaned. Resolves when
   * they have exited, or after a timeout.
   */
  async end(): Promise<void> {
    this.#isShuttingDown = true;
    const live = [...this.#runs.values()].filter(({ phase }) => phase !== 'over');
    await Promise.all(live.map((run) => this.signal(run, SIGKILL).catch(() => undefined)));
    const ended = Promise.all(live.map((run) => run.ended));
    await Promise.race([ended, delay(SHUTDOWN_TIMEOUT_MS, undefined, { ref: false })]);
  }

  #findOuter(id: mesos.ContainerID): ParentContainer | undefined {
    const run = this.#runs.get(formatContainerId(id));
    if (run === undefined) return this.#options.findTaskContainer(id);
    return run.phase === 'running' ? run : undefined;
  }

  /** Whether the container is standalone or nested in a standalone container. */
  #isStandalone(id: mesos.ContainerID): boolean {
    return id.parent === undefined ? this.#runs.has(id.value) : this.#isStandalone(id.parent);
  }

  #validateLaunch(call: LaunchCall): Rejection | undefined {
    if (this.#isShuttingDown) return reject('unavailable', 'The agent is shutting down');
    if (this.#runs.size - this.#remembered.size >= MAX_LIVE)
      return reject('unavailable', `This agent has reached its limit of ${MAX_LIVE} standalone and nested containers`);
    return validateLaunchCall(call);
  }

  async #launchRun(run: ClientContainerRun, call: LaunchCall): Promise<void> {
    const { containerizer, prepare } = this.#options;
    const spec = await prepare(call, run);
    const release = await this.#slots.take(run.launching.signal);
    try {
      await containerizer.launch(spec, (container) => {
        run.row = toClientContainerRow(run, call, container);
        return this.#put(run.row);
      });
    } finally {
      release();
    }
    // A short-lived container may already have exited.
    if (run.phase === 'launching') run.phase = 'running';
  }

  async #abortLaunch({ containerId, launching }: ClientContainerRun): Promise<void> {
    launching.abort(new MesoError('LAUNCH_FAILED', 'the container was killed while it was being launched'));
    await this.#options.containerizer.destroy(containerId);
  }

  async #end(run: ClientContainerRun, termination: ContainerTermination): Promise<void> {
    const end = toContainerExit(termination);
    run.phase = 'over';
    this.#options.sandboxes.retire(run.sandbox);
    // Start the write before a waiting client can trigger the row's removal.
    const written = run.row?.client && this.#put({ ...run.row, client: { ...run.row.client, end } });
    this.#remember(run, end);
    await written;
  }

  #remember(run: ClientContainerRun, end: ContainerExit): void {
    this.#remembered.add(run);
    run.end.resolve(end);
    const [oldest] = this.#remembered;
    if (this.#remembered.size > MAX_REMEMBERED && oldest !== undefined) this.#remove(oldest);
  }

  /** Removes the children of an exited container, each after its exit has been delivered to waiting clients. */
  #removeChildren(outerId: string): void {
    for (const run of [...this.#runs.values()]) {
      if (run.outerId !== outerId) continue;
      if (run.phase === 'over') this.#remove(run);
      else void run.ended.then(() => this.#remove(run));
    }
  }

  #add(run: ClientContainerRun): void {
    this.#runs.set(formatContainerId(run.id), run);
    this.#byContainer.set(run.containerId, run);
  }

  /** Discards a container that is not known to have run. */
  #drop(run: ClientContainerRun): void {
    run.phase = 'over';
    this.#options.sandboxes.retire(run.sandbox);
    this.#remove(run);
    run.end.resolve(undefined);
  }

  #remove(run: ClientContainerRun): void {
    const { containerId, id, row } = run;
    const path = formatContainerId(id);
    if (!this.#byContainer.delete(containerId)) return;
    if (this.#runs.get(path) === run) this.#runs.delete(path);
    this.#remembered.delete(run);
    if (row === undefined || this.#isShuttingDown) return;
    this.#options.store.commit([{ kind: 'remove-container', containerId }], 'process').catch((error: unknown) => {
      const fields = { container: path, reason: getErrorMessage(error) };
      this.#options.logger.warn(fields, 'failed to delete a removed container from the checkpoint');
    });
  }

  /**
   * Writes the row without fsync, because a power failure kills all containers anyway. Does nothing during a permanent
   * shutdown, when the checkpoint is already cleared.
   */
  #put(container: checkpoint.Container): Promise<void> {
    if (this.#isShuttingDown) return Promise.resolve();
    return this.#options.store.commit([{ kind: 'put-container', container }], 'process');
  }
}
