/**
 * Summary texts about the whole cluster. After a leader change, agents re-register gradually, and their tasks are
 * unknown until they do.
 */
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import type { ClusterPayload, TotalsPayload } from '../protocol.js';

type Agents = Pick<TotalsPayload, 'agentCount' | 'agents'>;

/** Returns the number of agents that are currently connected to the leader. */
export function countConnectedAgents({ agentCount, agents }: Agents): number {
  return agentCount - (agents.UNREACHABLE ?? 0) - (agents.DISCONNECTED ?? 0) - (agents.RECOVERED ?? 0);
}

/** Returns a notice about agents that have not yet re-registered with a new leader, or undefined if there are none. */
export function missingAgentsNotice({ agents }: Pick<Agents, 'agents'>): string | undefined {
  const missing = agents.RECOVERED ?? 0;
  if (missing === 0) return undefined;
  return `${formatCountWithNoun(missing, 'agent')} ${missing === 1 ? 'has' : 'have'} not re-registered with the new leader. Their tasks keep running but are not listed.`;
}

/**
 * Builds the overview page's heading. `sight` describes the part of the cluster that the user may view, and is empty
 * for an unrestricted user. `isComplete` is false if the problem count may be too low.
 */
export function buildClusterHeadline(
  { name, sight }: Pick<ClusterPayload, 'name' | 'sight'>,
  totals: Agents & Pick<TotalsPayload, 'tasks'>,
  problems: number,
  isComplete = true,
) {
  const { agentCount, tasks } = totals;
  if (agentCount === 0 && problems === 0) return { title: `${name} has no agents yet` };
  const connected = countConnectedAgents(totals);
  const running = tasks.TASK_RUNNING ?? 0;
  const answer =
    connected === agentCount
      ? `${formatCountWithNoun(connected, 'agent')} connected`
      : `${formatCount(connected)} of ${formatCountWithNoun(agentCount, 'agent')} connected`;
  const scope = sight === '' ? '' : ` (${sight})`;
  const missing = missingAgentsNotice(totals);
  const status = isComplete ? `No problems on ${name}` : `The health of ${name} is unknown`;
  const calm = missing === undefined ? status : `${name} has a new leader`;
  return {
    title: problems === 0 ? calm : `${formatCountWithNoun(problems, 'problem')} on ${name}`,
    lead: [`${answer}, ${formatCountWithNoun(running, 'task')}${scope} running.`, missing ?? []].flat().join(' '),
  };
}
