/**
 * Remembers where the tasks ran that a restored snapshot does not know. They are killed at once, but are the only
 * evidence of where their services have written to host paths. They are stored with the framework id, because the
 * snapshot may lack the app, its host path, or its whole project.
 */

import { appIdFromInstanceId } from '../../records/instance-id.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { putFrameworkRecord } from '../instances/task-numbers.js';
import type { ForgottenTask } from '../model/records.js';
import { isProjectService } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';

/** Keeps the framework's record within the size limit of a stored value. */
const MAX_FORGOTTEN_TASKS = 500;

/** Records a live task that has no instance. */
export function recordForgottenTask(context: ServicesContext, instanceId: string, agentId: string): void {
  const { jobs, origin, state } = context;
  const appId = appIdFromInstanceId(instanceId);
  if (origin.restoredAt === undefined || projectNameOf(appId) === undefined) return;
  if (state.apps.has(appId) && !isProjectService(state, jobs, appId)) return;
  const others = state.forgottenTasks.filter((one) => one.instanceId !== instanceId);
  store(context, [...others, { instanceId, agentId, seenAfter: origin.restoredAt }].slice(-MAX_FORGOTTEN_TASKS));
  if (state.apps.has(appId)) context.changed.add(appId);
}

export function dropForgottenTasks(context: ServicesContext, appId: string): void {
  const dropped = context.state.forgottenTasksOf(appId);
  const others = context.state.forgottenTasks.filter((one) => !dropped.includes(one));
  if (dropped.length > 0) store(context, others);
}

function store(context: ServicesContext, tasks: readonly ForgottenTask[]): void {
  context.state.forgottenTasks = tasks;
  if (context.state.framework.id !== undefined) putFrameworkRecord(context, context.state.framework.id);
}
