/**
 * Converts state changes to events of the extension stream, filtered for each subscriber group. See `Event` in
 * mesoctl/api.proto.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { FrameworkView, OfferView, TaskView } from '../model/view.js';
import { agentPicture, frameworkPicture, offerPicture, taskPicture } from '../read/extension.js';
import { seenFramework } from '../read/seen-cluster.js';
import type { Context } from '../step/context.js';
import type { Audience } from '../step/watchers.js';
import type { Eyes } from '../validation/eyes.js';
import { type EventBody, join, type Topic, tellEvent } from './broadcast.js';
import type { Change, ChangeOf, FrameworkReason } from './change.js';
import { countHappening } from './counts.js';
import { seesChange } from './seen-change.js';
import { noteAgent, noteSums, noteTotals, noteUse } from './usage.js';

export function tellWatchers(context: Context, change: Change): void {
  for (const audience of context.watchers.audiences) {
    const { eyes } = audience;
    if (eyes !== undefined) {
      if ((change.type === 'framework-updated' || change.type === 'framework-widened') && comesOrGoes(eyes, change)) {
        // All of the framework's tasks and offers appear or disappear with it, so send a new snapshot.
        for (const watcher of audience.watchers) watcher.begin();
        continue;
      }
      if (!seesChange(eyes, change)) {
        // A hidden framework's usage still changes what is free on the agent.
        const agentId = agentUsedBy(change);
        if (agentId !== undefined) noteAgent(context, audience, agentId);
        continue;
      }
      countHappening(audience, change);
    }
    tellAudience(context, audience, change);
  }
}

/** A new role may make a framework visible, and another principal or user may hide it. */
function comesOrGoes(
  eyes: Eyes,
  { before, framework }: ChangeOf<'framework-updated'> | ChangeOf<'framework-widened'>,
): boolean {
  return (eyes.of(before) === undefined) !== (eyes.of(framework.scope) === undefined);
}

/** Returns the agent whose used or offered resources the change affects, if any. */
function agentUsedBy(change: Change): string | undefined {
  switch (change.type) {
    case 'task-added':
    case 'task-updated':
      return change.task.agentId;
    case 'use-changed':
      return change.agentId;
    case 'offer-made':
    case 'offer-ended':
      return change.offer.agentId;
    default:
      return undefined;
  }
}

function tellAudience(context: Context, audience: Audience, change: Change): void {
  switch (change.type) {
    case 'task-added':
      join(context, audience, TASKS_UPDATED, change.task);
      noteUse(context, audience, change.task);
      return;
    case 'task-updated':
      join(context, audience, TASKS_UPDATED, change.task);
      if (change.hasEnded) noteUse(context, audience, change.task);
      return;
    case 'task-resized':
    case 'task-moved':
      join(context, audience, TASKS_UPDATED, change.task);
      return;
    case 'task-forgotten':
      tellForgotten(context, audience, change);
      return;
    case 'use-changed':
      noteUse(context, audience, change);
      return;
    case 'offer-made':
      join(context, audience, OFFERS_MADE, change.offer);
      noteUse(context, audience, change.offer);
      return;
    case 'offer-ended':
      join(context, audience, OFFERS_ENDED, change);
      noteUse(context, audience, change.offer);
      return;
    case 'agent-changed':
      join(context, audience, agentsUpdated(change), change.agentId);
      noteTotals(context, audience);
      return;
    case 'agent-removed':
      tellEvent(context, audience, 'AGENTS', agentRemoved(change));
      noteTotals(context, audience);
      return;
    case 'framework-added':
    case 'framework-updated':
    case 'framework-changed':
      tellFrameworkState(context, audience, change);
      if (change.reason !== 'RECOVERED') noteSums(context, audience);
      return;
    case 'framework-removed':
      tellFrameworkRemoved(context, audience, change);
      return;
    case 'launch-judged':
    case 'sums-changed':
      noteSums(context, audience);
      return;
    default:
  }
}

const TASKS_UPDATED: Topic<TaskView> = {
  key: 'TASKS_UPDATED',
  to: 'TASKS',
  build: (_audience, tasks) => ({ type: 'TASKS_UPDATED', tasks_updated: tasks.map(taskPicture) }),
};

const TASKS_REMOVED: Topic<TaskView> = {
  key: 'TASKS_REMOVED',
  to: 'TASKS',
  build: (_audience, tasks) => ({
    type: 'TASKS_REMOVED',
    tasks_removed: tasks.map(({ message: { framework_id, task_id } }) => ({ framework_id, task_id })),
  }),
};

/** Publishes a task's eviction. If another task has the same id, publishes that task instead. */
function tellForgotten(context: Context, audience: Audience, { framework, task }: ChangeOf<'task-forgotten'>): void {
  if (!audience.watches('TASKS')) return;
  const { tasks, unreachableTasks, completedTasks } = asSeen(audience, framework) ?? framework;
  const namesake = tasks.get(task.id) ?? unreachableTasks.get(task.id) ?? completedTasks.find(task.id);
  if (namesake === undefined) join(context, audience, TASKS_REMOVED, task);
  else join(context, audience, TASKS_UPDATED, namesake);
}

const OFFERS_MADE: Topic<OfferView> = {
  key: 'OFFERS_MADE',
  to: 'OFFERS',
  build: (_audience, offers) => ({ type: 'OFFERS_MADE', offers_made: offers.map(offerPicture) }),
};

const OFFERS_ENDED: Topic<ChangeOf<'offer-ended'>> = {
  key: 'OFFERS_ENDED',
  to: 'OFFERS',
  build: (_audience, ended) => ({
    type: 'OFFERS_ENDED',
    offers_ended: ended.map(({ offer, ending }) => ({
      offer_id: { value: offer.id },
      framework_id: { value: offer.frameworkId },
      agent_id: { value: offer.agentId },
      outcome: ending.outcome,
      refuse_seconds: ending.refuseSeconds,
    })),
  }),
};

function agentsUpdated({ reason, message }: ChangeOf<'agent-changed'>): Topic<string> {
  return {
    key: `AGENTS_UPDATED ${reason} ${message ?? ''}`,
    to: 'AGENTS',
    build: ({ cluster }, ids) => {
      const agents = ids.map((id) => agentPicture(cluster, id)).filter((agent) => agent !== undefined);
      return agents.length === 0 ? undefined : { type: 'AGENTS_UPDATED', agents_updated: { reason, agents, message } };
    },
  };
}

function agentRemoved({ agentId, reason, hostname }: ChangeOf<'agent-removed'>): EventBody {
  return { type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: agentId }, reason, hostname } };
}

/**
 * Batches copies, not live records, so that a framework removed within the step is first reported in its earlier state.
 */
function frameworksUpdated(reason: FrameworkReason): Topic<api.Framework> {
  return {
    key: `FRAMEWORKS_UPDATED ${reason}`,
    to: 'FRAMEWORKS',
    build: (_audience, frameworks) => ({
      type: 'FRAMEWORKS_UPDATED',
      frameworks_updated: { reason, frameworks: [...frameworks] },
    }),
  };
}

function tellFrameworkState(
  context: Context,
  audience: Audience,
  { framework, reason }: { readonly framework: FrameworkRecord; readonly reason: FrameworkReason },
): void {
  if (!audience.watches('FRAMEWORKS')) return;
  const seen = asSeen(audience, framework);
  if (seen !== undefined) join(context, audience, frameworksUpdated(reason), frameworkPicture(audience.cluster, seen));
}

/**
 * Publishes a removal. An evicted framework's tasks are removed with it; any other framework is then reported as
 * completed.
 */
function tellFrameworkRemoved(
  context: Context,
  audience: Audience,
  { framework, reason }: ChangeOf<'framework-removed'>,
): void {
  const isForgotten = reason === 'FORGOTTEN';
  if (isForgotten)
    for (const task of asSeen(audience, framework)?.completedTasks ?? []) join(context, audience, TASKS_REMOVED, task);
  const framework_removed = { framework_id: { value: framework.id }, reason, name: framework.info.name };
  tellEvent(context, audience, 'FRAMEWORKS', { type: 'FRAMEWORK_REMOVED', framework_removed });
  if (!isForgotten) tellFrameworkState(context, audience, { framework, reason: 'CHANGED' });
}

/** Returns the framework filtered for the group, or undefined if it is hidden. */
function asSeen({ eyes }: Audience, framework: FrameworkRecord): FrameworkView | undefined {
  return eyes === undefined ? framework : seenFramework(framework, eyes);
}
