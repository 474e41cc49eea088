/**
 * The reconciler of `instances: all` apps. It reconciles the slots that have changed, and then chooses the next agent
 * to update.
 *
 * Invariant: at most one agent is being updated. The next one follows when all new instances are ready, so a version
 * that fails or does not fit affects one agent.
 */

import { describeFeature } from '../../../wire/agent-features.js';
import { isAgentLeaving } from '../../placement/open-offer.js';
import {
  agentMeetsProfileConstraints,
  findExcludingFeature,
  resourceProfileOf,
} from '../../placement/resource-profile.js';
import { type Instance, isQueued } from '../../records/instances.js';
import { storeApp } from '../apps/history.js';
import { isRolloutHalted } from '../decisions/phases.js';
import type { AgentAvailability, Slot, SlotPlan } from '../decisions/reconcile-slot.js';
import { reconcileSlot } from '../decisions/reconcile-slot.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AgentSlots, SlotState } from '../state/agent-slots.js';
import { NO_AGENT } from '../state/agent-slots.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { isFallbackUnsafe } from '../volumes/safe-fallback.js';

/** A full agent sends no offer, so only a timeout detects it. This one covers a rate-limited REVIVE and the allocation. */
const OFFER_TIMEOUT_MS = 5_000;

/** Returns the decisions for at most `limit` slots, and marks the app as changed if more remain. */
export function reconcileAllAgentsApp(
  context: ServicesContext,
  appEntry: AppEntry,
  slots: AgentSlots,
  limit: number,
): ReconcileDecision {
  const { state } = context;
  const plan = planOf(context, appEntry);
  const planKey = JSON.stringify([plan, appEntry.rollout?.state, state.region, isClusterKnown(state)]);
  if (slots.planKey !== planKey) slots.markAllDirty(state.agents.keys());
  slots.planKey = planKey;

  const launch: ReconcileDecision['launch'][number][] = [];
  const end: ReconcileDecision['end'][number][] = [];
  const sizeBefore = slots.size;
  let left = limit;
  for (const agentId of slots.dirty) {
    if (left-- === 0) break;
    slots.dirty.delete(agentId);
    const slot = readSlot(state, appEntry, plan, agentId);
    const decision = reconcileSlot(slot, plan);
    slots.setState(agentId, decision.state);
    if (decision.launch !== undefined) launch.push({ configId: decision.launch, count: 1, agentId });
    for (const instance of decision.end ?? [])
      end.push({ instance, why: instance.configId === plan.target ? 'surplus' : 'rollout' });
    const waiting = slot.instances.find(isQueued);
    if (waiting !== undefined && !slot.isOverdue) startOfferTimeout(context, appEntry, waiting, agentId);
  }
  if (slots.size !== sizeBefore) appEntry.revision++;
  if (slots.dirty.size === 0) advanceUpdate(context, appEntry, slots, plan);
  if (slots.dirty.size > 0) context.changed.add(appEntry.app.spec.id);
  return { launch, end };
}

function planOf(context: ServicesContext, appEntry: AppEntry): SlotPlan {
  const { state } = context;
  const { app, rollout } = appEntry;
  const target = app.lastConfigChangeAt;
  const previous = fallbackOf(appEntry);
  const isInCrashLoop =
    rollout?.state === 'rolling' && appEntry.instanceIndex.findCrashLoop(target, context.now.unixMs) !== undefined;
  const isHalted =
    (rollout !== undefined && isRolloutHalted(rollout)) || isInCrashLoop || lacksSecret(state, appEntry, target);
  const mayStart =
    previous !== undefined && !lacksSecret(state, appEntry, previous) && !isFallbackUnsafe(context, appEntry);
  return { target, fallback: mayStart ? previous : undefined, isHalted };
}

function lacksSecret({ secrets }: ServicesState, appEntry: AppEntry, configId: string): boolean {
  return secrets.findUnavailable((appEntry.appOf(configId) ?? appEntry.app).spec) !== undefined;
}

/** Vacant agents get the previous configuration until the new one is ready somewhere, and while the rollout waits. */
function fallbackOf(appEntry: AppEntry): string | undefined {
  const { app, instanceIndex, rollout } = appEntry;
  if (rollout?.from === undefined || rollout.state === 'returning' || rollout.state === 'returned') return undefined;
  const { from, instancesBefore, state, to } = rollout;
  if (state === 'blocked') return instancesBefore > 0 ? from : undefined;
  const previous = appEntry.appOf(from);
  const hasWorked = previous?.isUnproven === false || instanceIndex.of(from).ready.size > 0;
  const isUntested = app.isUnproven === true && instanceIndex.of(to).ready.size === 0;
  // After a change from a number, most agents are vacant, and all of them would need an update.
  const wasOnAllAgents = previous?.spec.allAgents === true;
  return hasWorked && ((isUntested && wasOnAllAgents) || state === 'paused') ? from : undefined;
}

function readSlot(state: ServicesState, appEntry: AppEntry, { fallback, target }: SlotPlan, agentId: string): Slot {
  const { agentUpdate, rollout, slots } = appEntry;
  const agent = state.agents.get(agentId);
  const suits = (configId: string | undefined): boolean => {
    const spec = configId === undefined ? undefined : appEntry.appOf(configId)?.spec;
    if (spec === undefined || agent === undefined) return false;
    return agentMeetsProfileConstraints(resourceProfileOf(spec), agent, state.region);
  };
  const availability = availabilityOf(state, agentId);
  const isUpdating = agentUpdate?.agentId === agentId && agentUpdate.version === target;
  const configIds = [isUpdating ? undefined : fallback, rollout?.state === 'blocked' ? undefined : target];
  return {
    availability,
    instances: slots?.instancesOn(agentId) ?? [],
    isEligible: suits(target),
    launchConfigId: availability === 'active' ? configIds.find(suits) : undefined,
    isUpdating,
    isOverdue: slots?.overdue.has(agentId) === true,
  };
}

function isClusterKnown({ framework, hasAgentList }: ServicesState): boolean {
  return hasAgentList && framework.isConnected;
}

function availabilityOf(state: ServicesState, agentId: string): AgentAvailability {
  const agent = state.agents.get(agentId);
  if (agent?.isUnreachable === true) return 'unreachable';
  if (agentId !== NO_AGENT && (!isClusterKnown(state) || agent?.isAway === true)) return 'disconnected';
  if (agent === undefined) return 'unlisted';
  return isAgentLeaving(agent, state.unixMs) ? 'unschedulable' : 'active';
}

/** Marks the slot as overdue unless its instance is placed in time. Waiting for a backoff or a secret does not count. */
function startOfferTimeout(context: ServicesContext, appEntry: AppEntry, waiting: Instance, agentId: string): void {
  const backoffMs = () => appEntry.backoffLeftMsOf(waiting, context.now.monotonicMs);
  context.setInstanceTimer(waiting.id, backoffMs() + OFFER_TIMEOUT_MS, () => {
    // The slot is reconciled again when the agent or the scheduler reconnects.
    if (availabilityOf(context.state, agentId) !== 'active') return;
    if (backoffMs() === 0 && !lacksSecret(context.state, appEntry, waiting.configId))
      appEntry.slots?.overdue.add(agentId);
    appEntry.slots?.dirty.add(agentId);
    context.changed.add(waiting.appId);
  });
}

/** The states of an agent whose update has begun, but has not finished. */
const UNFINISHED: readonly SlotState[] = ['pending', 'broken', 'unconfirmed'];

/** Ends the update of the current agent if it has finished, and begins that of the next one. */
function advanceUpdate(context: ServicesContext, appEntry: AppEntry, slots: AgentSlots, plan: SlotPlan): void {
  const { state } = context;
  const { broken, excluded, full, outdated, pending } = slots.byState;
  slots.blocker = isClusterKnown(state) ? undefined : 'the scheduler has not received the list of agents';
  if (slots.blocker !== undefined) return;
  if (appEntry.agentUpdate?.version === plan.target) {
    const { agentId, replacesTask } = appEntry.agentUpdate;
    if (replacesTask && full.has(agentId))
      slots.blocker = `the new instance does not fit on ${state.agents.get(agentId)?.host}`;
    if (slots.blocker !== undefined || UNFINISHED.some((name) => slots.byState[name].has(agentId))) return;
  }
  let [next] =
    plan.isHalted || pending.size > 0 ? [] : ([broken, outdated, excluded].find(({ size }) => size > 0) ?? []);
  if (next !== undefined) slots.blocker = findUpdateBlocker(state, appEntry, slots, next);
  if (slots.blocker !== undefined) next = undefined;
  if (next === undefined && appEntry.agentUpdate === undefined) return;
  const replacesTask = next !== undefined && slots.instancesOn(next).some(({ phase }) => phase !== 'waiting');
  appEntry.agentUpdate = next === undefined ? undefined : { agentId: next, version: plan.target, replacesTask };
  appEntry.progress.reset();
  storeApp(context, appEntry);
  if (next !== undefined) slots.dirty.add(next);
}

/** Returns why the instance on an agent must not be stopped for the update, or undefined if it may. */
function findUpdateBlocker(
  state: ServicesState,
  { app }: AppEntry,
  { byState }: AgentSlots,
  agentId: string,
): string | undefined {
  // A mistyped constraint must not stop the app everywhere.
  if (byState.excluded.has(agentId))
    return byState.ready.size === 0 && app.isUnproven === true
      ? 'no agent that meets the new constraints can run the app'
      : undefined;
  const agent = state.agents.get(agentId);
  const missing = agent && findExcludingFeature(resourceProfileOf(app.spec), [agent], state.region);
  return missing && `${agent.host} needs the feature ${describeFeature(missing)} to run the new instance`;
}
