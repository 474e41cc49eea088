/** Selects the tasks that Marathon's API lists for an app. Pure. */

import type { ServicesView } from '../../core/model/view.js';
import type { App } from '../../records/apps.js';
import { type Instance, type InstancePlacement, taskIdOf } from '../../records/instances.js';

export interface ListedTask {
  readonly app: App;
  readonly instance: Instance;
  readonly place: InstancePlacement;
  /** Set if the task has terminated, and is listed only because its persistent volumes remain. */
  readonly terminalState?: string | undefined;
}

/** Returns the current tasks, then the last task of each reservation that has no current one. Clients need its id to wipe the volumes. */
export function listCurrentAndReservedTasks(view: ServicesView, app: App): readonly ListedTask[] {
  return [...snapshotTasks(view, app)];
}

/**
 * Like `listCurrentAndReservedTasks`, but it snapshots only the instance list and builds the entries during iteration.
 */
export function snapshotTasks(view: ServicesView, app: App): Iterable<ListedTask> {
  const instances = [...view.instancesOf(app.spec.id).values()];
  const reserved = listReservedTasks(view, app);
  return {
    *[Symbol.iterator]() {
      for (const instance of instances) if (hasTask(instance)) yield { app, instance, place: instance.place };
      yield* reserved;
    },
  };
}

function listReservedTasks(view: ServicesView, app: App): readonly ListedTask[] {
  const appId = app.spec.id;
  const instances = view.instancesOf(appId);
  const tasks: ListedTask[] = [];
  for (const { incarnation, instanceId: id, place, state } of view.reservationsOf(appId)) {
    if (state === 'released' || hasTask(instances.get(id))) continue;
    const stopped = { phase: 'stopping', phaseSince: place.launchedAt, health: [], isReady: false } as const;
    const instance = { id, appId, incarnation, configId: app.lastConfigChangeAt, place, ...stopped };
    const taskId = taskIdOf(instance);
    const terminalState = view.endedTasksOf(appId).find((ended) => ended.taskId === taskId)?.state ?? 'TASK_KILLED';
    tasks.push({ app, instance, place, terminalState });
  }
  return tasks;
}

function hasTask(instance: Instance | undefined): instance is Instance & { readonly place: InstancePlacement } {
  return instance?.place !== undefined && instance.phase !== 'waiting';
}
