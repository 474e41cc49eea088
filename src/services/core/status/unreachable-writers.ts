/**
 * Tracks the unreachable tasks that can write to a driver volume.
 *
 * Invariant: such a task has a stored record until it has ended, or runs again as an instance. The record outlives its
 * instance and its app, so no way of removing those can make the scheduler forget the task.
 */

import type * as mesos from '../../../wire/gen/mesos.js';
import type { Instance } from '../../records/instances.js';
import { writtenDriverVolumesOf } from '../../spec/app-traits.js';
import { classifyTaskStatus } from '../model/statuses.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

/** Applies a status of an instance's current task. It ignores `protect`, which may be set while the agent is away. */
export function trackWriter(
  context: ServicesContext,
  appEntry: AppEntry,
  { appId, configId, place }: Instance,
  status: mesos.TaskStatus,
): void {
  const taskId = status.task_id.value;
  if (classifyTaskStatus(status) !== 'unreachable') {
    forgetWriter(context, taskId);
    return;
  }
  const volumeIds = writtenDriverVolumesOf((appEntry.appOf(configId) ?? appEntry.app).spec).map(({ id }) => id);
  if (volumeIds.length === 0 || place === undefined || context.state.unreachableWriters.has(taskId)) return;
  const writer = { taskId, appId, agentId: place.agentId, host: place.host, volumeIds };
  context.state.unreachableWriters.set(taskId, writer);
  context.outbox.put({ kind: 'writer', writer });
}

export function forgetWriter({ changed, outbox, state }: ServicesContext, taskId: string): void {
  if (!state.unreachableWriters.delete(taskId)) return;
  outbox.remove({ kind: 'writer', id: taskId });
  for (const appId of state.awaitingWriters) changed.add(appId);
  state.awaitingWriters.clear();
}
