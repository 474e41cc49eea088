/**
 * Remembers where the tasks ran that a restored snapshot does not know. They are killed at once, but are the only
 * evidence of where their services have written to host paths. They are stored with the framework id, because the
 * snapshot may lack the app, its host path, or its whole project.
 */

import { appIdFromInstanceId } from '../../records/instance-id.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { isProjectService } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { putFrameworkRecord } from './framework-record.js';
import type { ForgottenTask } from './record/sightings.js';

/** Keeps the framework's record within the size limit of a stored value. */
const MAX_FORGOTTEN_TASKS = 500;

/** Records a live task that has no instance. */
export function recordForgottenTask(context: ServicesContext, instanceId: string, agentId: string): void {
  const { jobs, state } = context;
  const { restoredAt, tasks } = state.restoreRecord;
  const appId = appIdFromInstanceId(instanceId);
  if (restoredAt === undefined || projectNameOf(appId) === undefined) return;
  if (state.apps.has(appId) && !isProjectService(state, jobs, appId)) return;
  const others = tasks.filter((one) => one.instanceId !== instanceId);
  store(context, [...others, { instanceId, agentId, seenAfter: restoredAt }].slice(-MAX_FORGOTTEN_TASKS));
  if (state.apps.has(appId)) context.changed.add(appId);
}

export function dropForgottenTasks(context: ServicesContext, appId: string): void {
  const dropped = context.state.restoreRecord.tasksOf(appId);
  const others = context.state.restoreRecord.tasks.filter((one) => !dropped.includes(one));
  if (dropped.length > 0) store(context, others);
}

function store(context: ServicesContext, tasks: readonly ForgottenTask[]): void {
  context.state.restoreRecord.tasks = tasks;
  putFrameworkRecord(context);
}
