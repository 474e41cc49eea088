/** Checks the persistent volumes of each launch, and tracks who writes to them. See src/runtime/volumes/identity/DESIGN.md. */
import type { Clock } from '../../../base/clock.js';
import { isRejection } from '../../../base/rejection.js';
import { upgradeResource } from '../../../offers/resources/validation.js';
import { readExpectedVolumes } from '../../../runtime/volumes/identity/expectations.js';
import type { VolumeIdentities } from '../../../runtime/volumes/identity/volume-identities.js';
import { VolumeWriters } from '../../../runtime/volumes/identity/volume-writers.js';
import { hasPersistentVolume } from '../../../runtime/volumes/task-volume-uses.js';
import { parseVolumeUses, type Volume, type VolumeUse } from '../../../runtime/volumes/volume.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import type { AgentView, ExecutorView } from '../core/model/view.js';
import type { LaunchRequest } from '../core/protocol.js';

type ResourceHolder = { readonly resources?: readonly mesos.Resource[] | undefined } | undefined;

export class VolumeGate {
  readonly #writers: VolumeWriters;

  constructor(
    private readonly identities: VolumeIdentities,
    private readonly view: Pick<AgentView, 'frameworks'>,
    clock: Clock,
  ) {
    this.#writers = new VolumeWriters(identities, clock);
  }

  /** Tracks the containers that have survived the agent's restart. */
  recover(): void {
    for (const { container, info, program, tasks } of this.#listExecutors()) {
      const live = [...tasks.values()].filter(({ state }) => !isTerminal(state));
      if (program === undefined) {
        for (const task of live)
          if (task.container.phase === 'running') this.#writers.set(task.container.id, writtenBy([info, task.info]));
      } else if (container.phase === 'running')
        this.#writers.set(container.id, writtenBy([info, ...live.map((task) => task.info)]));
    }
  }

  /** Admits a launch whose volumes are present and not yet filled from its image. Throws RefusedVolumesError. */
  async admitLaunch({ containerId, executor, task, within }: LaunchRequest): Promise<void> {
    const holders = [executor, task, within];
    const uses = usesOf(holders);
    if (uses.length === 0) return;
    // The tasks of a group launch concurrently, so one without the label must not raise what another expects.
    const group = [...(this.#findExecutor(within?.containerId)?.tasks.values() ?? [])].filter(
      ({ container }) => container.phase === 'launching',
    );
    if (group.some(({ container }) => container.id === containerId && container.kill !== undefined))
      throw new Error('the task was killed, or the launch of its group has failed');
    await this.#admit(uses, [task, ...group.map(({ info }) => info)]);
    this.#writers.set(containerId, writtenBy(holders));
  }

  /** Admits a task that a running custom executor gets. Throws RefusedVolumesError. */
  async admitAttached(task: mesos.TaskInfo): Promise<void> {
    if (hasPersistentVolume(task)) await this.#admit(usesOf([task]), [task]);
  }

  /** Sets the admitted tasks of a custom executor, unless it has terminated meanwhile. */
  setAttached(containerId: string, tasks: readonly mesos.TaskInfo[]): void {
    const executor = this.#findExecutor(containerId);
    if (executor?.container.phase === 'running') this.#writers.set(containerId, writtenBy([executor.info, ...tasks]));
  }

  /** Call it when a container has terminated, or its launch has failed. */
  release(containerId: string): void {
    this.#writers.set(containerId, []);
  }

  close(): Promise<void> {
    return this.#writers.close();
  }

  #admit(uses: readonly VolumeUse[], tasks: readonly mesos.TaskInfo[]): Promise<unknown> {
    return this.identities.admit(
      uses.map(({ readOnly, volume }) => ({ volume, access: readOnly ? 'read' : 'write' })),
      readExpectedVolumes(tasks),
    );
  }

  #findExecutor(containerId: string | undefined): ExecutorView | undefined {
    return containerId === undefined
      ? undefined
      : this.#listExecutors().find(({ container }) => container.id === containerId);
  }

  #listExecutors(): readonly ExecutorView[] {
    return [...this.view.frameworks.values()].flatMap(({ executors }) => [...executors.values()]);
  }
}

function writtenBy(holders: readonly ResourceHolder[]): readonly Volume[] {
  return usesOf(holders).flatMap(({ readOnly, volume }) => (readOnly ? [] : [volume]));
}

function usesOf(holders: readonly ResourceHolder[]): readonly VolumeUse[] {
  return holders.flatMap((holder) => {
    const volumes = (holder?.resources ?? []).filter(({ disk }) => disk?.persistence !== undefined);
    const uses = parseVolumeUses(volumes.map(upgradeResource));
    return isRejection(uses) ? [] : uses;
  });
}
