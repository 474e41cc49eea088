/**
 * Marks an agent as gone, at an operator's request or after a drain with `mark_gone`. The registry commits first, then
 * the agent and its tasks are removed. It can never re-register. See src/wire/proto/DESIGN.md#lost-agents.
 */
import type * as mesos from '../../../../wire/gen/mesos.js';
import { broadcastAgentFailure } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import type { RegistryResult } from '../protocol.js';
import { unixMsToTimeInfo } from '../read/v1.js';
import type { Context } from '../step/context.js';
import { agentQueueKey } from '../step/keyed-queue.js';
import { AGENT_GONE_LOSS_CAUSE } from '../tasks/loss.js';
import { removeGoneAgent } from './departure.js';
import { terminateUnreachableTasks } from './lost-tasks.js';

/** Marks the agent as gone and passes the registry's result to `then`. The tasks' final statuses name `principal`. */
export function markGone(
  context: Context,
  agentId: string,
  principal: string | undefined,
  then: (result: RegistryResult) => void,
): void {
  const { markingGone } = context.state;
  context.changeQueue.take(agentQueueKey(agentId), (done) => {
    const gone_time = unixMsToTimeInfo(context.now.unixMs);
    markingGone.add(agentId);
    context.registry.propose({ mark_agent_gone: { agent_id: { value: agentId }, gone_time } }, (result) => {
      markingGone.delete(agentId);
      if (result.ok) applyGone(context, agentId, gone_time, principal);
      then(result);
      done();
    });
  });
}

function applyGone(context: Context, agentId: string, goneTime: mesos.TimeInfo, stoppedBy: string | undefined): void {
  const { state } = context;
  context.outbox.log('info', 'agent marked gone', { agentId });
  state.goneAgents.set(agentId, goneTime);
  state.deactivatedAgents.delete(agentId);
  const agent = state.agents.get(agentId);
  if (agent !== undefined) {
    removeGoneAgent(context, agent, stoppedBy);
    return;
  }
  const { hostname } = state.recoveredAgents.get(agentId) ?? state.lostAgents.get(agentId)?.info ?? {};
  if (state.recoveredAgents.delete(agentId)) broadcastAgentFailure(context, agentId);
  state.unreachableAgents.delete(agentId);
  state.lostAgents.delete(agentId);
  terminateUnreachableTasks(context, agentId, { ...AGENT_GONE_LOSS_CAUSE, stoppedBy });
  publishChange(context, { type: 'agent-removed', agentId, reason: 'GONE', hostname });
}
