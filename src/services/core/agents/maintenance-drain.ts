/**
 * Moves instances off agents before maintenance. Ten minutes before the window, placement on the agent stops and its
 * instances are replaced; each is killed once its replacement is ready. Any that remain are stopped in time for a
 * graceful shutdown.
 *
 * A window that had already begun when the scheduler learned of it forces no stop, because such entries often outlive
 * the maintenance.
 */

import { effectiveKillGraceSeconds } from '../../spec/app-traits.js';
import { followAgents } from '../all-agents/follow-agents.js';
import type { ServicesContext } from '../context.js';
import { put, stopInstance } from '../instances/instances.js';
import { type Instance, MAINTENANCE_LEAD_MS } from '../model.js';
import type { SchedulerAgent } from '../protocol.js';
import type { AppEntry } from '../state/app-entry.js';

/** The agents' default kill grace period, assumed if the app sets none. */
const DEFAULT_GRACE_SECONDS = 5;
const SPARE_MS = 10_000;
/** Number of instances scanned per step. */
const INSTANCES_PER_STEP = 1_000;

export function applyAgentUpdates(
  context: ServicesContext,
  event: { readonly changed: readonly SchedulerAgent[]; readonly gone: readonly string[]; readonly isWhole: boolean },
): void {
  const { agents } = context.state;
  const known = event.isWhole ? new Map(agents) : agents;
  if (event.isWhole) agents.clear();
  for (const agent of event.changed) {
    const before = known.get(agent.id);
    const awaySince = agent.isAway === true ? (before?.awaySince ?? context.now.unixMs) : undefined;
    agents.set(agent.id, { ...agent, awaySince });
    if (before?.unavailableAt !== agent.unavailableAt) scheduleDrain(context, agent);
    if (mayHaveBecomeUsable(before, agent)) context.offerManager.reconsiderOffers();
    else if (agent.lacksSecretSupport === false && before?.lacksSecretSupport !== false)
      context.offerManager.reconsiderOffersForSecrets();
  }
  for (const id of event.gone) agents.delete(id);
  context.state.hasAgentList ||= event.isWhole;
  if (context.state.slotsByApp.size === 0) return;
  const gone = event.isWhole ? [...known.keys()].filter((id) => !agents.has(id)) : event.gone;
  followAgents(context, [...event.changed.map(({ id }) => id), ...gone]);
}

/**
 * Whether an agent update may make previously declined offers usable. An offer can arrive before the update and be
 * declined on stale information.
 */
function mayHaveBecomeUsable(before: SchedulerAgent | undefined, after: SchedulerAgent): boolean {
  if (after.hasEngine === true && before?.hasEngine !== true) return true;
  if (before?.lacksDockerSemantics === true && after.lacksDockerSemantics !== true) return true;
  if (before?.isDraining === true && !after.isDraining) return true;
  return before?.unavailableAt !== undefined && before.unavailableAt !== after.unavailableAt;
}

/** Schedules the drain of an agent whose next maintenance window has changed. */
function scheduleDrain(context: ServicesContext, { id, unavailableAt }: SchedulerAgent): void {
  const leftMs = unavailableAt === undefined ? 0 : unavailableAt - MAINTENANCE_LEAD_MS - context.now.unixMs;
  if (leftMs <= 0) markAll(context, id);
  else
    context.after(leftMs, () => {
      if (context.state.agents.get(id)?.unavailableAt === unavailableAt) markAll(context, id);
    });
}

/** Starts a scan that marks the agent's instances. One scan covers all agents that change in the meantime. */
function markAll(context: ServicesContext, agentId: string): void {
  context.leavingAgents.add(agentId);
  followAgents(context, [agentId]);
  context.incrementalWork.begin('leaving', mark(context));
}

function* mark(context: ServicesContext): Generator<void, void> {
  const { state, leavingAgents } = context;
  const agentIds = new Set(leavingAgents);
  let seen = 0;
  for (const appId of state.apps.keys()) {
    const appEntry = state.appEntry(appId);
    for (const instance of appEntry?.instances.values() ?? []) {
      if (appEntry !== undefined && agentIds.has(instance.place?.agentId ?? ''))
        markForMaintenance(context, appEntry, instance);
      if (++seen % INSTANCES_PER_STEP === 0) yield;
    }
  }
  for (const id of agentIds) leavingAgents.delete(id);
}

/**
 * Updates an instance's `leavingAt` and schedules its forced stop. Also covers instances placed before the maintenance
 * was known.
 */
export function markForMaintenance(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const { now, state } = context;
  const at = state.agents.get(instance.place?.agentId ?? '')?.unavailableAt;
  const leavingAt = at !== undefined && at - MAINTENANCE_LEAD_MS <= now.unixMs ? at : undefined;
  if (instance.leavingAt === leavingAt) return;
  put(context, appEntry, { ...instance, leavingAt });
  if (leavingAt === undefined || leavingAt <= now.unixMs) return;
  appEntry.losses++;
  const graceSeconds =
    effectiveKillGraceSeconds((appEntry.appOf(instance.version) ?? appEntry.app).spec) ?? DEFAULT_GRACE_SECONDS;
  context.after(leavingAt - graceSeconds * 1000 - SPARE_MS - now.unixMs, () => {
    const current = appEntry.instances.get(instance.id);
    if (current?.incarnation === instance.incarnation && current.leavingAt === leavingAt)
      stopInstance(context, appEntry, { ...current, isRetired: true }, 0);
  });
}
