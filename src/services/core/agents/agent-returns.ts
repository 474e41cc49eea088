/**
 * Resends the calls that a master drops while an agent is disconnected. A new leader knows an agent's tasks only after
 * the agent has re-registered. Until then it drops KILLs for them and omits them from reconciliation, and afterwards it
 * reports them only on request.
 */

import type { ServicesEvent } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';

/**
 * The master's default agent reregistration timeout. The master itself reports the tasks of agents that reregister
 * later.
 */
const REREGISTRATION_MS = 10 * 60_000;
/** Debounce delay for reconciliation, because agents reregister in bursts. */
const RECONCILE_DELAY_MS = 5_000;
const TASKS_PER_CALL = 1_000;

/** Must run before the event is applied to `state.agents`. */
export function handleAgentReturns(
  context: ServicesContext,
  event: Extract<ServicesEvent, { readonly kind: 'agents' }>,
): void {
  const { agents } = context.state;
  const flipped = event.changed.filter(({ id, isAway }) => (agents.get(id)?.isAway === true) !== (isAway === true));
  // A snapshot follows a gap in the event stream, in which any agent may have left and returned.
  if (event.isWhole) context.kills.restart(context);
  else if (flipped.length > 0) context.kills.restartFor(context, new Set(flipped.map(({ id }) => id)));
  if (flipped.some(({ isAway }) => isAway !== true) && context.connectedForMs < REREGISTRATION_MS)
    reconcileSoon(context);
  reconcileWriters(context, event);
}

/** Asks about the unreachable writers whose agents have returned or are gone, because a new leader does not know those tasks. */
function reconcileWriters(
  { outbox, state }: ServicesContext,
  { changed, gone, isWhole }: Extract<ServicesEvent, { readonly kind: 'agents' }>,
): void {
  // A scheduler that is disconnected reconciles all tasks when it reconnects.
  if (state.unreachableWriters.size === 0 || !state.framework.isConnected) return;
  const agentIds = new Set([...gone, ...changed.flatMap(({ id, isAway }) => (isAway === true ? [] : id))]);
  const tasks = [...state.unreachableWriters.values()].flatMap(({ agentId, taskId }) =>
    isWhole || agentIds.has(agentId) ? { agentId, taskId } : [],
  );
  while (tasks.length > 0) outbox.push({ type: 'now', kind: 'reconcile', tasks: tasks.splice(0, TASKS_PER_CALL) });
}

/**
 * Schedules a debounced implicit reconciliation to find orphaned tasks, such as those of a job deleted just before a
 * takeover.
 */
function reconcileSoon(context: ServicesContext): void {
  context.timers.cancel(context.lateReconciliation);
  context.lateReconciliation = context.after(RECONCILE_DELAY_MS, () => {
    // Skip the request in the 'listing' phase, which ends with its own implicit reconciliation.
    if (context.state.framework.isConnected && context.reconciliationPhase !== 'listing')
      context.outbox.push({ type: 'now', kind: 'reconcile', tasks: [] });
  });
}
