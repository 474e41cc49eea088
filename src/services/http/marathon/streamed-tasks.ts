/**
 * Serializes tasks while the response is sent. The JSON of two million tasks takes a gigabyte, so it is neither
 * buffered nor cached.
 */
import { LazyBodyPart, toLatin1Bytes } from '../../../http/body-parts.js';
import type { ServicesView } from '../../core/model/view.js';
import type { App } from '../../records/apps.js';
import { type ListedTask, snapshotTasks } from './listed-tasks.js';
import { writeTask } from './task-json.js';

const MAX_BUFFERED_TASKS = 150_000;
const ESTIMATED_TASK_BYTES = 600;

export function mustStreamTasks(view: ServicesView): boolean {
  return countInstances(view, view.apps.values()) > MAX_BUFFERED_TASKS;
}

/** Snapshots the apps' tasks, and returns a body part that lazily writes them as comma-separated JSON. */
export function streamTasks(
  view: ServicesView,
  apps: readonly App[],
  isWanted = (_task: ListedTask) => true,
): LazyBodyPart {
  const snapshots = apps.map((app) => snapshotTasks(view, app));
  function* write() {
    let separator = '';
    for (const tasks of snapshots)
      for (const task of tasks) {
        if (!isWanted(task)) continue;
        yield toLatin1Bytes(separator + JSON.stringify(writeTask(task)));
        separator = ',';
      }
  }
  return new LazyBodyPart(write(), countInstances(view, apps) * ESTIMATED_TASK_BYTES);
}

function countInstances(view: ServicesView, apps: Iterable<App>): number {
  let count = 0;
  for (const { spec } of apps) count += view.instancesOf(spec.id).size;
  return count;
}
