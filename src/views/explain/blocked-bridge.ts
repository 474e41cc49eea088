/**
 * Asks the apps' agents whether a firewall or a private port blocks traffic on their container bridge. Affected tasks
 * start normally, so their status does not show it.
 */

import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { createAgentClient } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { AppReport } from '../../services/api/reports.js';
import { hasPrivatePorts, isBridge } from '../../services/spec/app-traits.js';
import { dockerEngineOnlyFields } from '../../services/spec/images/docker-requirements.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { replaceControlChars } from '../text/width.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

const MAX_AGENTS = 20;
/** Timeout for querying an agent. It is short because every deployment waits this long if agents are firewalled. */
const AGENT_TIMEOUT_MS = 1_500;

/** Explains the first blocked bridge, or returns undefined. Ignores agents that do not respond or that deny access. */
export async function explainBlockedBridge(
  client: Client,
  apps: readonly AppReport[],
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const { host, problem } = (await readBridges(client, apps, signal)).find((one) => one.problem !== undefined) ?? {};
  if (host === undefined || problem === undefined) return undefined;
  return {
    summary: `Its tasks on ${host} may be unable to reach other services, or to be reached.`,
    first_step: `On ${host}, ${replaceControlChars(problem)}.`,
    commands: [sh`mesoctl agent show ${host}`],
  };
}

function bridgeAgentsOf({ instances = [], lastFailure, ready, spec, wanted }: AppReport): readonly string[] {
  if (!spec.networks.some(isBridge) || dockerEngineOnlyFields(spec).length > 0) return [];
  // Includes the last failed task's agent, because a blocked connection may have made that task exit.
  const places = [...instances.map(({ place }) => place), ready < wanted ? lastFailure : undefined];
  return places.flatMap((place) => place?.agentId ?? []);
}

/**
 * Describes which machines may connect to the app's private ports, and how many connection attempts were dropped.
 * Returns undefined if the app has no private ports.
 */
export async function describePrivatePorts(
  client: Client,
  report: AppReport,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (!hasPrivatePorts(report.spec)) return undefined;
  const taskIds = new Set(report.instances?.map(({ taskId }) => taskId));
  const bridges = await readBridges(client, [report], signal, true);
  const ports = bridges
    .flatMap(({ private_ports = [] }) => private_ports)
    .filter(({ task_id }) => taskIds.has(task_id));
  if (ports.length === 0) return `Its private ports admit only the scope ${report.spec.scope}.`;
  const list = (key: 'admitted' | 'withheld') => {
    const all = [...new Set(ports.flatMap((port) => port[key] ?? []))].sort();
    const more = all.length > MAX_AGENTS ? ` and ${all.length - MAX_AGENTS} more` : '';
    return replaceControlChars(all.slice(0, MAX_AGENTS).join(', ')) + more;
  };
  const dropped = ports.reduce((sum, { dropped_packets = 0 }) => sum + Number(dropped_packets), 0);
  const withheld =
    list('withheld') &&
    ` They do not admit ${list('withheld')} until every agent there is connected, upgraded, and runs as root with nftables.`;
  return `Its private ports admit ${list('admitted') || 'no machine'}, and have dropped ${formatCountWithNoun(dropped, 'connection attempt')}.${withheld}`;
}

async function readBridges(client: Client, apps: readonly AppReport[], signal: AbortSignal, withPorts?: true) {
  const agentIds = [...new Set(apps.flatMap(bridgeAgentsOf))].slice(0, MAX_AGENTS);
  return (await Promise.all(agentIds.map((id) => readBridge(client, id, signal, withPorts).catch(() => [])))).flat();
}

async function readBridge(client: Client, agentId: string, signal: AbortSignal, with_private_ports: true | undefined) {
  const { matches } = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 }, { signal });
  const { hostname, ip, port } = matches?.[0]?.agent ?? {};
  if (ip === undefined || port === undefined) return [];
  const connection = createAgentClient(client, { agentId, host: ip, port });
  try {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(AGENT_TIMEOUT_MS)]);
    const { networks = [] } = await connection.callExtension({ type: 'LIST_NETWORKS', with_private_ports }, deadline);
    return networks.filter(({ kind }) => kind === 'bridge').map((bridge) => ({ ...bridge, host: hostname ?? ip }));
  } finally {
    connection.close();
  }
}
