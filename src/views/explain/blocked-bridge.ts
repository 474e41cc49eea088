/** Asks the agents of apps whether a firewall blocks their bridge. The tasks there start normally, and report nothing. */
import { sh } from '../../base/text/shell-word.js';
import { createAgentClient } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { dockerEngineOnlyFields, isBridge } from '../../services/api/definitions.js';
import type { AppReport } from '../../services/api/reports.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { replaceControlChars } from '../text/width.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

const MAX_AGENTS = 20;
/** Each deployment waits this long if a firewall separates the caller from the agents. */
const AGENT_TIMEOUT_MS = 1_500;

/** Explains the first blocked bridge, or returns undefined. Ignores agents that do not respond or that deny access. */
export async function explainBlockedBridge(
  client: Client,
  apps: readonly AppReport[],
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const agentIds = [...new Set(apps.flatMap(bridgeAgentsOf))].slice(0, MAX_AGENTS);
  const results = await Promise.all(agentIds.map((id) => askAgent(client, id, signal).catch(() => undefined)));
  return results.find((result) => result !== undefined);
}

function bridgeAgentsOf({ instances = [], lastFailure, ready, spec, wanted }: AppReport): readonly string[] {
  if (!spec.networks.some(isBridge) || dockerEngineOnlyFields(spec).length > 0) return [];
  // A task that cannot reach its database may have exited already.
  const places = [...instances.map(({ place }) => place), ready < wanted ? lastFailure : undefined];
  return places.flatMap((place) => place?.agentId ?? []);
}

async function askAgent(client: Client, agentId: string, signal: AbortSignal): Promise<WhyExplanation | undefined> {
  const { matches } = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 }, { signal });
  const { hostname, ip, port } = matches?.[0]?.agent ?? {};
  if (ip === undefined || port === undefined) return undefined;
  const connection = createAgentClient(client, { agentId, host: ip, port });
  try {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(AGENT_TIMEOUT_MS)]);
    const { networks = [] } = await connection.callExtension({ type: 'LIST_NETWORKS' }, deadline);
    const problem = networks.find(({ kind }) => kind === 'bridge')?.problem;
    if (problem === undefined) return undefined;
    const host = hostname ?? ip;
    return {
      summary: `Its tasks on ${host} may be unable to reach other services, or to be reached.`,
      first_step: `On ${host}, ${replaceControlChars(problem)}.`,
      commands: [sh`mesoctl agent show ${host}`],
    };
  } finally {
    connection.close();
  }
}
