/**
 * Converts state changes to events of the extension stream, filtered for each subscriber group. See `Event` in
 * mesoctl/api.proto.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { FrameworkRecord } from '../model/framework.js';
import { taskReference } from '../model/task.js';
import type { FrameworkView, OfferView, TaskView } from '../model/view.js';
import { toApiAgent, toApiFramework, toApiOffer, toApiTask } from '../read/extension.js';
import { filterFramework } from '../read/filtered-cluster.js';
import type { Context } from '../step/context.js';
import type { SubscriberGroup } from '../step/watchers.js';
import type { ViewAuthorizer } from '../validation/view-authorizer.js';
import { addToBatch, type EventBatchTopic, type EventBody, publishEvent } from './broadcast.js';
import type { FrameworkUpdateReason, StateChange, StateChangeOfType } from './change.js';
import { isChangeVisible } from './change-visibility.js';
import { updateTaskAndOfferCounters } from './counts.js';
import { markAgentDirty, markAllFrameworksDirty, markRolesAndCountsDirty, markUsageDirty } from './usage.js';

export function publishToWatchers(context: Context, change: StateChange): void {
  for (const group of context.watchers.activeGroups) {
    const { authorizer } = group;
    if (authorizer !== undefined) {
      if (
        (change.type === 'framework-updated' || change.type === 'framework-widened') &&
        changesVisibility(authorizer, change)
      ) {
        // All of the framework's tasks and offers appear or disappear with it, so send a new snapshot.
        for (const watcher of group.watchers) watcher.begin();
        continue;
      }
      if (!isChangeVisible(authorizer, change)) {
        // A hidden framework's usage still changes what is free on the agent.
        const agentId = agentUsedBy(change);
        if (agentId !== undefined) markAgentDirty(context, group, agentId);
        continue;
      }
      updateTaskAndOfferCounters(group, change);
    }
    publishToGroup(context, group, change);
  }
}

/**
 * Returns whether the change alters the framework's visibility. A new role may reveal it, and a different principal or
 * user may hide it.
 */
function changesVisibility(
  authorizer: ViewAuthorizer,
  { before, framework }: StateChangeOfType<'framework-updated'> | StateChangeOfType<'framework-widened'>,
): boolean {
  return (authorizer.of(before) === undefined) !== (authorizer.of(framework.scope) === undefined);
}

/** Returns the agent whose used or offered resources the change affects, if any. */
function agentUsedBy(change: StateChange): string | undefined {
  switch (change.type) {
    case 'task-added':
    case 'task-updated':
      return change.task.agentId;
    case 'usage-changed':
      return change.agentId;
    case 'offer-made':
    case 'offer-ended':
      return change.offer.agentId;
    default:
      return undefined;
  }
}

function publishToGroup(context: Context, group: SubscriberGroup, change: StateChange): void {
  switch (change.type) {
    case 'task-added':
      addToBatch(context, group, TASKS_UPDATED, change.task);
      markUsageDirty(context, group, change.task);
      return;
    case 'task-updated':
      addToBatch(context, group, TASKS_UPDATED, change.task);
      if (change.becameTerminal) markUsageDirty(context, group, change.task);
      return;
    case 'task-resized':
    case 'task-moved':
      addToBatch(context, group, TASKS_UPDATED, change.task);
      return;
    case 'task-evicted':
      publishEviction(context, group, change);
      return;
    case 'usage-changed':
      markUsageDirty(context, group, change);
      return;
    case 'offer-made':
      addToBatch(context, group, OFFERS_MADE, change.offer);
      markUsageDirty(context, group, change.offer);
      return;
    case 'offer-ended':
      addToBatch(context, group, OFFERS_ENDED, change);
      markUsageDirty(context, group, change.offer);
      return;
    case 'agent-changed':
      addToBatch(context, group, agentsUpdated(change), change.agentId);
      markAllFrameworksDirty(context, group);
      return;
    case 'agent-volumes-changed':
      addToBatch(context, group, AGENT_VOLUMES_UPDATED, change.agentId);
      return;
    case 'agent-removed':
      publishEvent(context, group, 'AGENTS', agentRemoved(change));
      markAllFrameworksDirty(context, group);
      return;
    case 'framework-added':
    case 'framework-updated':
    case 'framework-changed':
      publishFrameworkState(context, group, change);
      if (change.reason !== 'RECOVERED') markRolesAndCountsDirty(context, group);
      return;
    case 'framework-removed':
      publishFrameworkRemoved(context, group, change);
      return;
    case 'launch-validated':
    case 'sums-changed':
      markRolesAndCountsDirty(context, group);
      return;
    default:
  }
}

const TASKS_UPDATED: EventBatchTopic<TaskView> = {
  key: 'TASKS_UPDATED',
  to: 'TASKS',
  build: (_group, tasks) => ({ type: 'TASKS_UPDATED', tasks_updated: tasks.map(toApiTask) }),
};

const TASKS_REMOVED: EventBatchTopic<TaskView> = {
  key: 'TASKS_REMOVED',
  to: 'TASKS',
  build: (_group, tasks) => ({
    type: 'TASKS_REMOVED',
    tasks_removed: tasks.map(taskReference),
  }),
};

/** Publishes a task's eviction. If another task has the same id, publishes that task instead. */
function publishEviction(
  context: Context,
  group: SubscriberGroup,
  { framework, task }: StateChangeOfType<'task-evicted'>,
): void {
  if (!group.watches('TASKS')) return;
  const { tasks, unreachableTasks, completedTasks } = visibleFramework(group, framework) ?? framework;
  const sameIdTask = tasks.get(task.id) ?? unreachableTasks.get(task.id) ?? completedTasks.find(task.id);
  if (sameIdTask === undefined) addToBatch(context, group, TASKS_REMOVED, task);
  else addToBatch(context, group, TASKS_UPDATED, sameIdTask);
}

const OFFERS_MADE: EventBatchTopic<OfferView> = {
  key: 'OFFERS_MADE',
  to: 'OFFERS',
  build: (_group, offers) => ({ type: 'OFFERS_MADE', offers_made: offers.map(toApiOffer) }),
};

const OFFERS_ENDED: EventBatchTopic<StateChangeOfType<'offer-ended'>> = {
  key: 'OFFERS_ENDED',
  to: 'OFFERS',
  build: (_group, ended) => ({
    type: 'OFFERS_ENDED',
    offers_ended: ended.map(({ offer, result }) => ({
      offer_id: { value: offer.id },
      framework_id: { value: offer.frameworkId },
      agent_id: { value: offer.agentId },
      outcome: result.outcome,
      refuse_seconds: result.refuseSeconds,
    })),
  }),
};

/** Goes only to subscribers that request it, because each agent with a written volume reports every minute. */
const AGENT_VOLUMES_UPDATED: EventBatchTopic<string> = {
  ...agentsUpdated({ reason: 'CHANGED' }),
  key: 'AGENT_VOLUMES_UPDATED',
  to: 'VOLUME_IDENTITIES',
};

function agentsUpdated({
  reason,
  message,
}: Pick<StateChangeOfType<'agent-changed'>, 'message' | 'reason'>): EventBatchTopic<string> {
  return {
    key: `AGENTS_UPDATED ${reason} ${message ?? ''}`,
    to: 'AGENTS',
    build: ({ cluster }, ids) => {
      const agents = ids.map((id) => toApiAgent(cluster, id)).filter((agent) => agent !== undefined);
      return agents.length === 0 ? undefined : { type: 'AGENTS_UPDATED', agents_updated: { reason, agents, message } };
    },
  };
}

function agentRemoved({ agentId, reason, hostname }: StateChangeOfType<'agent-removed'>): EventBody {
  return { type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: agentId }, reason, hostname } };
}

/**
 * Batches copies, not live records, so that a framework removed within the step is first reported in its earlier state.
 */
function frameworksUpdated(reason: FrameworkUpdateReason): EventBatchTopic<api.Framework> {
  return {
    key: `FRAMEWORKS_UPDATED ${reason}`,
    to: 'FRAMEWORKS',
    build: (_group, frameworks) => ({
      type: 'FRAMEWORKS_UPDATED',
      frameworks_updated: { reason, frameworks: [...frameworks] },
    }),
  };
}

function publishFrameworkState(
  context: Context,
  group: SubscriberGroup,
  { framework, reason }: { readonly framework: FrameworkRecord; readonly reason: FrameworkUpdateReason },
): void {
  if (!group.watches('FRAMEWORKS')) return;
  const filtered = visibleFramework(group, framework);
  if (filtered !== undefined)
    addToBatch(context, group, frameworksUpdated(reason), toApiFramework(group.cluster, filtered));
}

/**
 * Publishes a removal. An evicted framework's tasks are removed with it; any other framework is then reported as
 * completed.
 */
function publishFrameworkRemoved(
  context: Context,
  group: SubscriberGroup,
  { framework, reason }: StateChangeOfType<'framework-removed'>,
): void {
  const isForgotten = reason === 'FORGOTTEN';
  if (isForgotten)
    for (const task of visibleFramework(group, framework)?.completedTasks ?? [])
      addToBatch(context, group, TASKS_REMOVED, task);
  const framework_removed = { framework_id: { value: framework.id }, reason, name: framework.info.name };
  publishEvent(context, group, 'FRAMEWORKS', { type: 'FRAMEWORK_REMOVED', framework_removed });
  if (!isForgotten) publishFrameworkState(context, group, { framework, reason: 'CHANGED' });
}

/** Returns the framework filtered for the group, or undefined if it is hidden. */
function visibleFramework({ authorizer }: SubscriberGroup, framework: FrameworkRecord): FrameworkView | undefined {
  return authorizer === undefined ? framework : filterFramework(framework, authorizer);
}
