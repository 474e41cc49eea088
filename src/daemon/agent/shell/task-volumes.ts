/**
 * Locates the persistent volumes of a task or executor at launch and chowns them to its user. A shared volume keeps its
 * owner while another task uses it. Task volumes are also attached to running custom executors. See
 * docs/reference/protocol.md#persistent-volumes.
 */

import { posix } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { upgradeResource } from '../../../offers/resources/validation.js';
import type { Containerizer, ContainerVolume } from '../../../runtime/containerizer.js';
import { launchesWithDockerSemantics } from '../../../runtime/docker-semantics/run-options.js';
import type { Owner } from '../../../runtime/sandbox/mkdir-beneath.js';
import { orFailLaunch } from '../../../runtime/volumes/requested-volumes.js';
import { volumesToAttachForTask } from '../../../runtime/volumes/task-volume-uses.js';
import { parseVolumeUses, type VolumeUse, volumeKey } from '../../../runtime/volumes/volume.js';
import type { VolumeDirectories } from '../../../runtime/volumes/volume-directories.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { UNFILLED_VOLUME_LABEL } from '../../../wire/volume-transfer.js';
import type { ExecutorView, TaskView } from '../core/model/view.js';
import type { LaunchRequest, TaskVolumeRequest } from '../core/protocol.js';
import { commandOrFrameworkUser } from './container-spec.js';
import { volumesIn } from './expected-volumes.js';
import type { VolumeGate } from './volume-gate.js';

export type VolumePaths = Pick<VolumeDirectories, 'path'>;

interface AttachDeps {
  readonly containerizer: Pick<Containerizer, 'updateVolumes'>;
  readonly gate: Pick<VolumeGate, 'admitAttached' | 'setAttached'>;
  idsOf(user: string | undefined): Promise<Owner | undefined>;
}

export class TaskVolumes {
  readonly #directories: Pick<VolumeDirectories, 'acquire' | 'locks' | 'path'>;
  readonly #liveTasks: () => readonly TaskView[];

  constructor(
    directories: Pick<VolumeDirectories, 'acquire' | 'locks' | 'path'>,
    liveTasks: () => readonly TaskView[],
  ) {
    this.#directories = directories;
    this.#liveTasks = liveTasks;
  }

  /** Resolves when no export or import holds a volume of the launch. Returns undefined if none does now. */
  awaitTransfers({ executor, task, within }: LaunchRequest, signal: AbortSignal): Promise<void> | undefined {
    const { locks } = this.#directories;
    if (locks.size === 0) return undefined;
    const volumes = volumesIn([executor, task, within].flatMap((holder) => holder?.resources ?? []));
    return locks.isAnyLocked(volumes) ? locks.untilUnlocked(volumes, signal) : undefined;
  }

  /**
   * Prepares a launch's volumes. `owner` is undefined if the task runs as the agent's user. Throws if a volume is
   * missing.
   */
  async prepare(
    { containerId, executor, framework, task }: LaunchRequest,
    owner: Owner | undefined,
  ): Promise<readonly ContainerVolume[]> {
    const user = commandOrFrameworkUser({ executor, framework, task });
    // With Docker semantics a new volume takes its owner from the image, and keeps it.
    const own = await this.#acquire(
      usesOf(executor ?? task),
      containerId,
      launchesWithDockerSemantics({ executor, task }) ? undefined : owner,
      user,
    );
    const unfilled = task.labels?.labels?.flatMap(({ key, value }) => (key === UNFILLED_VOLUME_LABEL ? [value] : []));
    if (executor === undefined)
      return own.map((volume) => (unfilled?.includes(volume.containerPath) ? { ...volume, isUnfilled: true } : volume));
    // As in Mesos, the first task's volumes are attached before the executor starts.
    const ofTask = await this.#acquire(orFailLaunch(volumesToAttachForTask(executor, task)), containerId, owner, user);
    return [...own, ...ofTask.map((volume) => ({ ...volume, isDetachable: true }))];
  }

  /**
   * Prepares the parent executor's volumes. Ownership is left alone once a task has run there, because the task may
   * have changed it.
   */
  async prepareOuter(
    { containerId, framework, task, within }: LaunchRequest,
    idsOf: (user: string | undefined) => Promise<Owner | undefined>,
  ): Promise<readonly ContainerVolume[]> {
    const volumes: ContainerVolume[] = [];
    for (const use of usesOf({ resources: [...(within?.resources ?? [])] })) {
      const group = this.#liveTasks().filter(({ container }) => container.parentId === within?.containerId);
      const tasks = group.map(({ info }) => info);
      const owner = await idsOf(chooseExecutorVolumeOwner(use.containerPath, tasks, framework));
      const hasRun = group.some(({ statuses }) => statuses.some(({ state }) => state === 'TASK_RUNNING'));
      volumes.push(
        ...(await this.#acquire(
          [use],
          containerId,
          hasRun ? undefined : owner,
          commandOrFrameworkUser({ framework, task }),
        )),
      );
    }
    return volumes;
  }

  /**
   * Attaches the volumes of these tasks to a running custom executor's sandbox and detaches those of other tasks.
   * Returns attach errors, keyed by task id. Throws if a volume cannot be detached.
   */
  async attach(
    containerId: string,
    { executor, framework, tasks }: TaskVolumeRequest,
    { containerizer, gate, idsOf }: AttachDeps,
  ): Promise<ReadonlyMap<string, string>> {
    const failures = new Map<string, string>();
    const taskIds = new Map<ContainerVolume, string>();
    for (const { info: task, isNew } of tasks) {
      try {
        const uses = orFailLaunch(volumesToAttachForTask(executor, task));
        const user = commandOrFrameworkUser({ executor, framework, task });
        // Do not reacquire a running task's volume: the task keeps it even if the directory cannot be opened now, and
        // may have changed its owner.
        const volumes = isNew
          ? await this.#acquire(uses, containerId, await idsOf(user), user)
          : uses.map((use) => volumeIn(this.#directories, use));
        if (isNew) await gate.admitAttached(task);
        for (const volume of volumes) taskIds.set(volume, task.task_id.value);
      } catch (error) {
        failures.set(task.task_id.value, `Failed to attach a persistent volume: ${getErrorMessage(error)}`);
      }
    }
    const hasImage = executor.container?.mesos?.image !== undefined;
    const causes = await containerizer.updateVolumes(containerId, { volumes: [...taskIds.keys()], hasImage });
    for (const [volume, taskId] of taskIds)
      if (causes.has(volume))
        failures.set(
          taskId,
          `Failed to attach the persistent volume at '${volume.containerPath}': ${causes.get(volume)}`,
        );
    gate.setAttached(
      containerId,
      tasks.flatMap(({ info }) => (failures.has(info.task_id.value) ? [] : [info])),
    );
    return failures;
  }

  async #acquire(
    uses: readonly VolumeUse[],
    containerId: string,
    owner: Owner | undefined,
    user: string | undefined,
  ): Promise<readonly ContainerVolume[]> {
    const volumes: ContainerVolume[] = [];
    for (const use of uses) {
      const keepsOwner = use.shared && this.#isUsedByOthers(use, containerId);
      const source = await this.#directories.acquire(use.volume, keepsOwner ? undefined : owner, user);
      volumes.push({ source, containerPath: use.containerPath, readOnly: use.readOnly });
    }
    return volumes;
  }

  #isUsedByOthers({ volume }: VolumeUse, containerId: string): boolean {
    const key = volumeKey(volume);
    return this.#liveTasks().some(
      (task) =>
        task.container.phase !== 'over' &&
        !isTerminal(task.state) &&
        task.container.id !== containerId &&
        usesOf(task.info).some((other) => volumeKey(other.volume) === key),
    );
  }
}

/**
 * Chooses the owner of the executor's volume at `path`: the first non-root user that mounts it, writers before readers.
 * Returns undefined if an image decides.
 */
export function chooseExecutorVolumeOwner(
  path: string,
  tasks: readonly mesos.TaskInfo[],
  framework: LaunchRequest['framework'],
): string | undefined {
  const isIt = ({ source }: mesos.Volume): boolean =>
    source?.sandbox_path?.type === 'PARENT' && posix.join(source.sandbox_path.path, '/').startsWith(`${path}/`);
  const mounting = (mode: mesos.Volume['mode']) =>
    tasks.filter(({ container }) => container?.volumes?.some((volume) => volume.mode === mode && isIt(volume)));
  if (mounting('RW').some((task) => launchesWithDockerSemantics({ task }))) return undefined;
  const users = [...mounting('RW'), ...mounting('RO')].map((task) => commandOrFrameworkUser({ framework, task }));
  return users.find((user) => user !== 'root') ?? framework.user;
}

/** Returns the persistent volumes in a task's or executor's resources, for use by nested containers. */
export function listPersistentVolumeMounts(
  paths: VolumePaths,
  holder: Pick<mesos.TaskInfo, 'resources'>,
): readonly ContainerVolume[] {
  return usesOf(holder).map((use) => volumeIn(paths, use));
}

/** Returns the volumes attached to a custom executor's sandbox for its running tasks. */
export function listAttachedTaskVolumes(
  paths: VolumePaths,
  { info: executor, tasks }: Pick<ExecutorView, 'info' | 'tasks'>,
): readonly ContainerVolume[] {
  if (executor === undefined) return [];
  return [...tasks.values()]
    .filter(({ delivery, state }) => delivery === 'sent' && !isTerminal(state))
    .flatMap(({ info }) => orFailLaunch(volumesToAttachForTask(executor, info)))
    .map((use) => volumeIn(paths, use));
}

function volumeIn(paths: VolumePaths, { containerPath, readOnly, volume }: VolumeUse): ContainerVolume {
  return { source: paths.path(volume), containerPath, readOnly };
}

/** Throws LAUNCH_FAILED if a volume would hide the `output_file` of a URI. Other fetched files are not checked. */
export function requireUriOutputsNotShadowed({ executor, task }: Pick<LaunchRequest, 'executor' | 'task'>): void {
  const { command, container, resources } = executor ?? task;
  const requested = (container?.volumes ?? []).map(({ container_path }) => container_path);
  const covered = [...usesOf({ resources }).map(({ containerPath }) => containerPath), ...requested];
  for (const { output_file: file } of command?.uris ?? []) {
    const volume = covered.find((path) => file !== undefined && posix.join(file).startsWith(posix.join(path, '/')));
    if (volume !== undefined)
      throw new MesoError(
        'LAUNCH_FAILED',
        `output_file "${file}" would be hidden by the volume '${volume}' of the task`,
      );
  }
}

function usesOf({ resources }: Pick<mesos.TaskInfo, 'resources'>): readonly VolumeUse[] {
  return orFailLaunch(parseVolumeUses((resources ?? []).map(upgradeResource)));
}
