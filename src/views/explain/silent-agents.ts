/**
 * Distinguishes a hung task from an agent that is down or partitioned. The master detects a partition only when its
 * pings time out. Until then, the only symptom is an unanswered request.
 */
import { MesoError } from '../../base/error.js';
import { AGENT_QUERY_TIMEOUT_MS, createAgentClient } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { isSchedulerCheck } from '../../services/api/definitions.js';
import { findFailedCheck } from '../../services/api/messages/failed-check.js';
import type { AppReport } from '../../services/api/reports.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

const MAX_AGENTS = 20;
/** Matches errors that suggest an unreachable host. A refused connection or an HTTP status proves that it is up. */
const UNREACHABLE_CAUSE = /no answer within|EHOSTUNREACH|EHOSTDOWN|ENETUNREACH|ETIMEDOUT/;

/**
 * Returns the ids of the agents that answer neither the scheduler's checks of the app nor a request from this process.
 * For ready instances that the scheduler does not probe, the request from this process is the only evidence.
 */
export async function findUnresponsiveAgentIds(
  client: Client,
  { instances = [], lastFailure, spec }: AppReport,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // The agent runs the other kinds of checks, so their results stop silently when it is cut off.
  const isProbed = spec.healthChecks.some(isSchedulerCheck);
  const suspects = instances.flatMap((instance) => {
    // An instance that is being killed has no check results any more.
    const cause = instance.taskId === lastFailure?.taskId ? lastFailure.message : findFailedCheck(instance)?.cause;
    const isSuspect = UNREACHABLE_CAUSE.test(cause ?? '') || (!isProbed && instance.isReady);
    return instance.isAgentAway !== true && isSuspect ? (instance.place?.agentId ?? []) : [];
  });
  const agentIds = [...new Set(suspects)].slice(0, MAX_AGENTS);
  const results = await Promise.all(agentIds.map((id) => isSilent(client, id, signal)));
  return agentIds.filter((_, index) => results[index]);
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
