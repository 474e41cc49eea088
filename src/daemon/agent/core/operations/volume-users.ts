/** Finds the task or executor that keeps a persistent volume from being destroyed, exported or imported. */
import { isRejection } from '../../../../base/rejection.js';
import { upgradeResource } from '../../../../offers/resources/validation.js';
import { parsePersistentVolume, parseVolumeUses, type Volume, volumeKey } from '../../../../runtime/volumes/volume.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import type { AgentView, ContainerView } from '../model/view.js';

/** Returns one user of each volume in use, such as `task web.1`, by `volumeKey`. Launching containers count too. */
export function findVolumeUsers({ frameworks }: Pick<AgentView, 'frameworks'>): ReadonlyMap<string, string> {
  const users = new Map<string, string>();
  const add = (user: string, resources: readonly mesos.Resource[] = []) => {
    const uses = parseVolumeUses(resources.map(upgradeResource));
    for (const { volume } of isRejection(uses) ? [] : uses)
      if (!users.has(volumeKey(volume))) users.set(volumeKey(volume), user);
  };
  const executors = [...frameworks.values()].flatMap((framework) => [...framework.executors.values()]);
  // The container of a custom executor outlives its tasks, and the master offers their volumes before the last update is acknowledged.
  for (const { program, tasks } of executors)
    for (const { container, info, state, taskId } of tasks.values())
      if (container.phase !== 'over' && (program === undefined || !isTerminal(state)))
        add(`task ${taskId}`, info.resources);
  for (const { container, executorId, info } of executors)
    if (container.phase !== 'over') add(`executor ${executorId}`, info?.resources);
  return users;
}

/**
 * Returns the live containers that may access `volumes`. An executor and its tasks can share volumes, so if any of them
 * holds one, the result includes the custom executor's container, or else those of all the tasks.
 */
export function findVolumeContainers(
  { frameworks }: Pick<AgentView, 'frameworks'>,
  volumes: readonly Volume[],
): readonly ContainerView[] {
  const keys = new Set(volumes.map(volumeKey));
  const executors = [...frameworks.values()].flatMap((framework) => [...framework.executors.values()]);
  return executors.flatMap((executor) => {
    const tasks = [...executor.tasks.values()];
    const found = [executor, ...tasks]
      .flatMap(({ info }) => info?.resources ?? [])
      .map((one) => parsePersistentVolume(upgradeResource(one)));
    if (!found.some((volume) => volume !== undefined && !isRejection(volume) && keys.has(volumeKey(volume)))) return [];
    return (executor.program === undefined ? tasks : [executor])
      .map(({ container }) => container)
      .filter(({ phase }) => phase !== 'over');
  });
}
