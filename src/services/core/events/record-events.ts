/** Records what happens to an app in its recent events. They are stored with the app, so they survive a takeover. */

import type * as mesos from '../../../wire/gen/mesos.js';
import type { App, AppEvent, AppEventType, ChangeFailure, Rollout } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { instanceCountOf } from '../../spec/rules/instance-count.js';
import { withAppEvent } from '../model/app-event.js';
import type { WorkloadChange } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

export function recordAppEvent(context: ServicesContext, appEntry: AppEntry, event: Omit<AppEvent, 'at'>): void {
  appEntry.events = withAppEvent(appEntry.events, { ...event, at: context.now.unixMs });
  context.outbox.put(appEntry.toStoredRecord());
}

/** Records an event of an instance's task. Does nothing if the instance has no task yet, or is already stopping. */
export function recordInstanceEvent(
  context: ServicesContext,
  instance: Instance,
  type: AppEventType,
  message: string,
  taskId = taskIdOf(instance),
): void {
  const appEntry = context.state.appEntry(instance.appId);
  if (appEntry === undefined || instance.place === undefined || instance.phase === 'stopping') return;
  recordAppEvent(context, appEntry, { type, message, taskId, host: instance.place.host });
}

/** Records an event of a reservation under its last task, which may have terminated already. */
export function recordVolumeEvent(
  context: ServicesContext,
  { appId, incarnation, instanceId: id, place }: Reservation,
  type: AppEventType,
  message: string,
): void {
  const appEntry = context.state.appEntry(appId);
  if (appEntry !== undefined)
    recordAppEvent(context, appEntry, { type, message, taskId: taskIdOf({ id, incarnation }), host: place.host });
}

/** Records a terminal status that the scheduler did not cause. */
export function recordTaskExit(context: ServicesContext, instance: Instance, status: mesos.TaskStatus): void {
  const { message, reason, state, task_id } = status;
  const isKilled = state === 'TASK_KILLED' || reason?.startsWith('REASON_CONTAINER_LIMITATION') === true;
  const cause = reason === 'REASON_AGENT_DRAINING' ? 'its agent was drained' : message || state;
  recordInstanceEvent(context, instance, isKilled ? 'killed' : 'exited', cause, task_id.value);
}

/** Records a change in the cluster's history, which the leading master keeps. */
export function recordInHistory(
  { now, outbox }: ServicesContext,
  { app }: AppEntry,
  change: Omit<WorkloadChange, 'at' | 'spec'>,
): void {
  outbox.push({ type: 'afterPersist', kind: 'record-change', change: { ...change, at: now.unixMs, spec: app.spec } });
}

/** Records that the app's current version has replaced `before`. It names the changed keys, but never their values. */
export function recordNewVersion(
  context: ServicesContext,
  appEntry: AppEntry,
  before: App | undefined,
  failure?: ChangeFailure,
): void {
  const { principal, message } = appEntry.app.by ?? {};
  const { isScaling = false, text } = describeChange(before, appEntry.app);
  // For a rollback, record only the failure code, because the message may quote the output of a task or check.
  const note = failure === undefined ? message : `rolled back: ${failure.code}`;
  recordInHistory(context, appEntry, { author: principal, isScaling, text: note ? `${text} (${note})` : text });
  const change = `${text}${principal ? ` by ${principal}` : ''}`;
  recordAppEvent(context, appEntry, { type: 'changed', message: message ? `${change}: ${message}` : change });
}

function describeChange(before: App | undefined, after: App): Pick<WorkloadChange, 'isScaling' | 'text'> {
  if (before === undefined || before.isDeleting) return { text: 'created' };
  const keys = Object.keys({ ...before.spec, ...after.spec }) as (keyof AppSpec)[];
  const changed = keys.filter((key) => !isDeepEqual(before.spec[key], after.spec[key]));
  if (changed.length === 0)
    return { text: before.lastConfigChangeAt === after.lastConfigChangeAt ? 'redeployed' : 'restarted' };
  if (changed.every((key) => key === 'instances' || key === 'allAgents'))
    return { isScaling: true, text: `scaled from ${instanceCountOf(before.spec)} to ${instanceCountOf(after.spec)}` };
  return { text: `${changed.join(', ')} changed` };
}

/**
 * Records `deployed`, unless the current version has instances that have yet to stay up. Callers report the end of the
 * rollout and the end of the stability period, and the later of the two records the event.
 */
export function recordDeployment(context: ServicesContext, appEntry: AppEntry): void {
  const { isUnproven, lastConfigChangeAt } = appEntry.app;
  const ready = appEntry.instanceIndex.of(lastConfigChangeAt).ready.size;
  if (isUnproven === true && ready > 0) return;
  recordAppEvent(context, appEntry, { type: 'deployed', message: `${ready} ready` });
}

export function recordRolloutChange(
  context: ServicesContext,
  appEntry: AppEntry,
  before: Rollout | undefined,
  after: Rollout,
): void {
  if (after.state === 'done') {
    recordDeployment(context, appEntry);
    return;
  }
  const message = describeTransition(before, after);
  if (message !== undefined) recordAppEvent(context, appEntry, { type: 'rollout', message });
}

/** Returns undefined for the start of a rollout or rollback, because the event of its version covers it. */
function describeTransition(before: Rollout | undefined, { reason, state }: Rollout): string | undefined {
  const cause = reason === undefined ? '' : `: ${reason}`;
  if (before?.state === 'paused' && (state === 'rolling' || state === 'awaiting')) return 'resumed';
  if (before?.state === 'awaiting' && state === 'rolling') return 'the canaries were promoted';
  if (state === 'awaiting') return 'the canaries are ready for promotion';
  if (state === 'returned') return `rolled back${cause}`;
  if (state === 'blocked' && reason !== undefined) return `not started${cause}`;
  if (state === 'paused' || state === 'failed') return `${state}${cause}`;
  return state === 'cancelled' ? state : undefined;
}
