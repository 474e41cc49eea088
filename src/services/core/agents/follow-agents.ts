/** Passes changes of agents to the `instances: all` apps. It costs nothing if there are no such apps. */

import { liveTaskIds } from '../../records/instances.js';
import type { TaskToReconcile } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';

/** Maximum number of tasks per RECONCILE call. */
const TASKS_PER_CALL = 1_000;

/** Marks the slots of the given agents for reconciliation. Call it after `state.agents` has been updated. */
export function followAgents({ changed, outbox, state }: ServicesContext, agentIds: readonly string[]): void {
  const tasks: TaskToReconcile[] = [];
  for (const [appId, slots] of state.slotsByApp) {
    changed.add(appId);
    for (const agentId of agentIds) {
      slots.dirty.add(agentId);
      if (state.agents.get(agentId)?.isAway === true) continue;
      // A new leader sends no update for an unreachable task that its agent has lost, or whose agent it has pruned.
      const lost = slots.instancesOn(agentId).filter(({ phase }) => phase === 'unreachable' || phase === 'replaced');
      tasks.push(...lost.flatMap(liveTaskIds).map((taskId) => ({ taskId, agentId })));
    }
  }
  // A scheduler that is disconnected reconciles all tasks when it reconnects.
  while (tasks.length > 0 && state.framework.isConnected)
    outbox.push({ type: 'now', kind: 'reconcile', tasks: tasks.splice(0, TASKS_PER_CALL) });
}
