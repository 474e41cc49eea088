/**
 * The composing containerizer. It routes a launch by container type, and later calls to the owner. A recovered
 * container keeps its containerizer even if that is now disabled.
 */
import type { Duplex } from 'node:stream';
import type { LabelledCause } from '../wire/failure-cause.js';
import type { AbandonedWorkDir } from '../wire/gen/mesoctl-link.js';
import type * as mesos from '../wire/gen/mesos.js';
import type {
  ContainerCheckpoint,
  ContainerFeatures,
  Containerizer,
  ContainerProcess,
  ContainerSpec,
  ContainerToRecover,
  ExecUserScope,
  HelperProcessCgroup,
  PortTarget,
  RecoveredContainer,
  VolumeFailures,
  VolumeUpdate,
} from './containerizer.js';
import {
  CONTAINERIZERS,
  type ContainerizerName,
  containerizerFor,
  requireContainerizer,
} from './containerizer-names.js';
import type { ContainerStreams } from './streams/container-streams.js';

export interface NonMesosContainerizer extends Containerizer {
  /**
   * Whether it owns the container, from `launch` or `recover` until `onTerminated` or a failed launch. Includes exec
   * containers.
   */
  has(containerId: string): boolean;
}

export interface ComposingContainerizerOptions {
  /** The containerizers that may launch new containers (--containerizers). */
  readonly enabled: readonly string[];
  /** The default, which handles every container that no other owns. */
  readonly mesos: Containerizer;
  readonly others: Readonly<Partial<Record<ContainerizerName, NonMesosContainerizer>>>;
}

export class ComposingContainerizer implements Containerizer {
  readonly #options: ComposingContainerizerOptions;
  readonly #all: ReadonlySet<Containerizer>;

  constructor(options: ComposingContainerizerOptions) {
    this.#options = options;
    this.#all = new Set([options.mesos, ...Object.values(options.others)]);
  }

  get projects(): Containerizer['projects'] {
    return this.#options.mesos.projects;
  }

  get gpus(): Containerizer['gpus'] {
    return this.#options.mesos.gpus;
  }

  async listAbandonedWorkDirs(): Promise<readonly AbandonedWorkDir[]> {
    return (await this.#options.mesos.listAbandonedWorkDirs?.()) ?? [];
  }

  featuresFor(containerInfo: mesos.ContainerInfo | undefined): ContainerFeatures {
    return this.#named(containerizerFor(containerInfo)).featuresFor(containerInfo);
  }

  async launch(
    spec: ContainerSpec,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    const parentId = spec.joins ?? spec.within?.containerId;
    if (parentId !== undefined) return this.#ownerOf(parentId).launch(spec, starting);
    requireContainerizer(spec.containerInfo, this.#options.enabled);
    return this.#named(containerizerFor(spec.containerInfo)).launch(spec, starting);
  }

  async recover(
    checkpoints: readonly ContainerToRecover[],
  ): Promise<readonly (RecoveredContainer & { readonly containerId: string })[]> {
    const nameOf = ({ containerizer = 'mesos' }: ContainerToRecover) => containerizer;
    const enabled = CONTAINERIZERS.filter((name) => this.#options.enabled.includes(name));
    // Skip disabled containerizers that have no checkpointed containers.
    const names: readonly ContainerizerName[] = ['mesos', ...enabled, ...checkpoints.map(nameOf)];
    const involved = new Set(names.map((name) => this.#named(name)));
    const recovered = Array.from(involved, (one) =>
      one.recover(checkpoints.filter((known) => this.#named(nameOf(known)) === one)),
    );
    return (await Promise.all(recovered)).flat();
  }

  signal(containerId: string, signalNumber: number): Promise<void> {
    return this.#ownerOf(containerId).signal(containerId, signalNumber);
  }

  destroy(containerId: string): Promise<void> {
    return this.#ownerOf(containerId).destroy(containerId);
  }

  confine(
    pid: number,
    resources: Pick<ContainerSpec, 'requests' | 'limits'>,
  ): Promise<HelperProcessCgroup | undefined> {
    return this.#options.mesos.confine(pid, resources);
  }

  update(containerId: string, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<void> {
    return this.#ownerOf(containerId).update(containerId, resources);
  }

  updateVolumes(containerId: string, update: VolumeUpdate): Promise<VolumeFailures> {
    return this.#ownerOf(containerId).updateVolumes(containerId, update);
  }

  resize(...change: Parameters<Containerizer['resize']>): Promise<void> {
    return this.#ownerOf(change[0]).resize(...change);
  }

  attach(containerId: string): Promise<ContainerStreams> {
    return this.#ownerOf(containerId).attach(containerId);
  }

  cgroupOf(containerId: string): string | undefined {
    return this.#ownerOf(containerId).cgroupOf?.(containerId);
  }

  userScopeOf(containerId: string): ExecUserScope {
    return this.#ownerOf(containerId).userScopeOf(containerId);
  }

  dial(containerId: string, address: PortTarget): Duplex {
    return this.#ownerOf(containerId).dial(containerId, address);
  }

  usage(containerId: string): Promise<mesos.ResourceStatistics | undefined> {
    return this.#ownerOf(containerId).usage(containerId);
  }

  status(containerId: string): Promise<mesos.ContainerStatus | undefined> {
    return this.#ownerOf(containerId).status(containerId);
  }

  async diagnose(containerId: string): Promise<LabelledCause | undefined> {
    return await this.#ownerOf(containerId).diagnose?.(containerId);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#all].map((one) => one.close()));
  }

  #named(name: ContainerizerName): Containerizer {
    return this.#options.others[name] ?? this.#options.mesos;
  }

  #ownerOf(containerId: string): Containerizer {
    const { mesos, others } = this.#options;
    return Object.values(others).find((one) => one.has(containerId)) ?? mesos;
  }
}
