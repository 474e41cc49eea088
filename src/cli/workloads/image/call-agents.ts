/** Sends image calls concurrently to the named agents, or to all reachable agents. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import { DEFAULT_AGENT_PORT } from '../../../net/address.js';
import { type NameUse, NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type * as extension from '../../../wire/gen/mesoctl-agent.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { loadModel } from '../../shared/sessions/load-model.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export interface AgentCallResult {
  readonly agent: Agent;
  readonly response: extension.Response;
}

/** Maximum number of agents that are queried concurrently. */
const MAX_CONCURRENT_CALLS = 32;
const UNAVAILABLE_STATES: readonly Agent['state'][] = ['UNREACHABLE', 'DISCONNECTED', 'RECOVERED'];

/** Resolves agent references, or returns all reachable agents for an empty list. Throws NOT_FOUND or AMBIGUOUS. */
export async function findAgents(
  references: readonly string[],
  session: ClusterSession,
  use: NameUse,
): Promise<readonly Agent[]> {
  if (references.length === 0) {
    const model = await loadModel(session, ['AGENTS'], 'the list of agents');
    const rows = model.tables.agents.open({ filter: '' }).window(0, Number.POSITIVE_INFINITY);
    const agents = rows.map(({ agent }) => agent).filter(({ state }) => !UNAVAILABLE_STATES.includes(state));
    return agents.sort((a, b) => ((a.hostname ?? '') < (b.hostname ?? '') ? -1 : 1));
  }
  const { client, timeoutMs } = session;
  const found = new Map<string, Agent>();
  for (const reference of references) {
    const { agent } = await withinTimeout(timeoutMs, 'the agent', (signal) =>
      resolveReference(client, AGENT_REFERENCE_KIND, reference, { ...use, signal }),
    );
    if (agent !== undefined) found.set(agent.agent_id.value, agent);
  }
  return [...found.values()];
}

export async function listPlatforms(session: ClusterSession): Promise<readonly string[]> {
  return [...new Set((await findAgents([], session, NON_DESTRUCTIVE)).flatMap(({ platform }) => platform ?? []))];
}

/**
 * Returns the successful responses in the order of `agents` and prints each failure. Throws the first failure if all
 * calls fail.
 */
export async function callAgents(
  agents: readonly Agent[],
  call: extension.Call,
  { client, console }: Pick<ClusterSession, 'client' | 'console'>,
  signal: AbortSignal,
): Promise<readonly AgentCallResult[]> {
  const waiting = agents.map((agent, at) => ({ agent, at }));
  const results: AgentCallResult[] = [];
  const failures: MesoError[] = [];
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const { agent, at } = next;
      try {
        results[at] = { agent, response: await callAgent(client, agent, call, signal) };
      } catch (error) {
        failures.push(asFailure(agent, error));
      }
    }
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENT_CALLS }, work));
  const [first] = failures;
  const given = results.filter((answer) => answer !== undefined);
  if (first !== undefined && given.length === 0) throw first;
  for (const { message } of failures) console.printMessage(message);
  return given;
}

export async function callAgent(
  cluster: ClusterSession['client'],
  agent: Agent,
  call: extension.Call,
  signal: AbortSignal,
): Promise<extension.Response> {
  const host = agent.ip ?? agent.hostname;
  if (host === undefined) throw new MesoError('AGENT_UNREACHABLE', 'the agent address is unknown');
  const { agent_id, port = DEFAULT_AGENT_PORT } = agent;
  const client = createAgentClient(cluster, { agentId: agent_id.value, host, port });
  try {
    return await client.callExtension(call, signal);
  } finally {
    client.close();
  }
}

export function agentHostnameOrId({ agent_id, hostname }: Agent): string {
  return hostname === undefined || hostname === '' ? agent_id.value : hostname;
}

/** Prefixes an error with the agent's name, using the agent's own message if it sent one. */
function asFailure(agent: Agent, error: unknown): MesoError {
  const name = agentHostnameOrId(agent);
  if (!(error instanceof MesoError))
    return new MesoError('INTERNAL', `${name}: ${getErrorMessage(error)}`, { cause: error });
  const { reason, status } = error.details;
  const isOlder = status === 404 || status === 501;
  const words = isOlder
    ? 'the agent is too old to support images'
    : typeof reason === 'string'
      ? reason
      : error.message;
  return new MesoError(error.code === 'NO_MASTER' ? 'AGENT_UNREACHABLE' : error.code, `${name}: ${words}`, {
    cause: error,
    details: { agent_id: agent.agent_id.value },
    suggestions: error.suggestions,
  });
}
