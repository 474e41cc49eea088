/** How many agents run which release. */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterView } from '../model/view.js';
import { agentRelease } from './extension.js';

type Counts = Pick<api.Response_Releases, 'agents' | 'awaited_agents' | 'unreachable_agents'>;

/** Enough to name the last few of an upgrade. */
const NAMED_HOSTS = 3;

/** O(agents). */
export function countAgentReleases(view: Pick<MasterView, 'agents' | 'recoveredAgents' | 'unreachableAgents'>): Counts {
  const groups = new Map<string, { version: string; connected: number; disconnected: number; hostnames: string[] }>();
  for (const agent of view.agents.values()) {
    const version = agentRelease(agent);
    let group = groups.get(version);
    if (group === undefined) {
      group = { version, connected: 0, disconnected: 0, hostnames: [] };
      groups.set(version, group);
    }
    if (agent.connected) group.connected++;
    else group.disconnected++;
    if (agent.connected && group.hostnames.length < NAMED_HOSTS) group.hostnames.push(agent.info.hostname);
  }
  return {
    agents: [...groups.values()],
    awaited_agents: view.recoveredAgents.size,
    unreachable_agents: view.unreachableAgents.size,
  };
}
