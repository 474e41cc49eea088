/**
 * Distinguishes a hung task from an agent that is down or partitioned. The master detects a partition only when its
 * pings time out. Until then, the only symptom is an unanswered request.
 */
import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { AGENT_QUERY_TIMEOUT_MS, createAgentClient } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { AppReport } from '../../services/api/reports.js';
import { isSchedulerCheck } from '../../services/spec/app-traits.js';
import type { WhyExplanation } from '../fields/health/problems.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

const MAX_AGENTS = 20;

/**
 * Detects an unresponsive agent that the master still considers connected, by sending it a request directly. Agents are
 * tried if an instance is stopping, does not answer health checks, or is ready but not probed by the scheduler.
 */
export async function explainSilentAgents(
  client: Client,
  { instances = [], spec }: AppReport,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  // The agent runs the other kinds of checks, so their results stop silently when it is cut off.
  const isProbed = spec.healthChecks.some(isSchedulerCheck);
  const suspects = instances.flatMap(({ health, isAgentAway, isReady, phase, place }) => {
    // An instance that is being killed has no check results any more.
    const isSuspect = isReady
      ? !isProbed || place?.hasDelegatedCheck
      : phase === 'stopping' || health.some((it) => !it.isAlive && it.isSilent);
    return isAgentAway !== true && isSuspect && place !== undefined ? [[place.agentId, place.host] as const] : [];
  });
  const agents = [...new Map(suspects)].slice(0, MAX_AGENTS);
  const results = await Promise.all(agents.map(([id]) => isSilent(client, id, signal)));
  const host = agents[results.indexOf(true)]?.[1];
  if (host === undefined) return undefined;
  return {
    summary: `${host} does not answer this command, so the instances there may be down. The master has not detected that.`,
    first_step: 'Check that machine, its network and its agent, unless a firewall separates you from the agents.',
    commands: [sh`mesoctl agent show ${host}`],
  };
}

async function isSilent(client: Client, agentId: string, signal: AbortSignal): Promise<boolean> {
  // The caller may not be allowed to see agents.
  const found = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 }, { signal }).catch(() => undefined);
  const { ip: host, port } = found?.matches?.[0]?.agent ?? {};
  if (host === undefined || port === undefined) return false;
  const connection = createAgentClient(client, { agentId, host, port });
  const timeout = AbortSignal.timeout(AGENT_QUERY_TIMEOUT_MS);
  try {
    await connection.call({ type: 'GET_HEALTH' }, AbortSignal.any([signal, timeout]));
    return false;
  } catch (error) {
    return timeout.aborted || (error instanceof MesoError && error.code === 'CONNECTION_LOST');
  } finally {
    connection.close();
  }
}
