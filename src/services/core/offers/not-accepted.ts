/** Handles an ACCEPT that the master rejected or whose outcome is unknown. */

import { parseTaskId } from '../../records/instance-id.js';
import { requeueWithBackoff } from '../instances/instances.js';
import type { ServicesEvent, TaskToReconcile } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';

type NotAccepted = Extract<ServicesEvent, { readonly kind: 'not-accepted' }>;

export function handleFailedAccept(context: ServicesContext, event: NotAccepted): void {
  const { taskIds, outcome, reason } = event;
  const { state, outbox, options } = context;
  const toReconcile: TaskToReconcile[] = [];
  for (const taskId of taskIds) {
    const name = parseTaskId(taskId);
    const instance = name && state.instance(name.instanceId);
    const appEntry = instance && state.appEntry(instance.appId);
    if (instance?.phase !== 'placed' || instance.incarnation !== name?.incarnation || appEntry === undefined) continue;
    if (outcome === 'unknown') {
      context.unanswered.add(instance.id);
      toReconcile.push({ taskId, agentId: instance.place?.agentId });
      continue;
    }
    // Back off, because the master may reject the launch again.
    requeueWithBackoff(context, appEntry, instance, appEntry.app.spec);
  }
  outbox.log('warn', 'ACCEPT call failed while launching tasks', { tasks: taskIds.length, outcome, reason });
  if (toReconcile.length > 0) outbox.push({ type: 'now', kind: 'reconcile', tasks: toReconcile });
  options.jobs?.notAccepted(event, context.jobsHost);
}
