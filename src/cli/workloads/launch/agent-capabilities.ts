/** Queries agents for capabilities that offers do not show: the containerizer for `--runtime`, named networks and secrets. */
import { type AgentClient, addressOfOffer } from '../../../client/agent-client.js';
import { AGENT_QUERY_TIMEOUT_MS, type AgentEndpoint, createAgentClient } from '../../../client/agent-endpoint.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import { featuresOfApiAgent } from '../../../wire/agent-features.js';
import type * as master from '../../../wire/gen/master.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Runtime } from './request/runtime-request.js';
import type { TaskRequest } from './request/task-request.js';

/** The agent capabilities that a task requires. */
export interface RequiredAgentCapabilities {
  /** Undefined means the default containerizer, which every agent has. */
  readonly runtime: Runtime | undefined;
  /** Names of the container networks that the agent must provide. */
  readonly networks: readonly string[];
  readonly secrets?: boolean | undefined;
}

type CapabilityCheck = (agent: AgentEndpoint, required: RequiredAgentCapabilities) => Promise<boolean>;

const MAX_CONCURRENT_CHECKS = 16;
const FLAG = 'containerizers';

/**
 * Returns a task's required capabilities, or undefined if any agent will do. Docker networks are excluded, because the
 * agent does not manage them.
 */
export function getRequiredAgentCapabilities({
  network,
  runtime,
  usesSecrets: secrets,
}: Pick<TaskRequest, 'network' | 'runtime' | 'usesSecrets'>): RequiredAgentCapabilities | undefined {
  const networks = runtime?.name === 'docker' ? [] : network.names;
  return runtime === undefined && networks.length === 0 && !secrets
    ? undefined
    : { runtime: runtime?.name, networks, secrets };
}

/**
 * Returns the first offer from a capable agent. Returns undefined if only agents without a current offer are capable.
 * If no agent is capable, it returns the first offer, so that its agent reports what is missing.
 */
export async function chooseOfferFromCapableAgent(
  offers: Iterable<mesos.Offer>,
  required: RequiredAgentCapabilities,
  master: Pick<OperatorClient, 'getAgents'>,
  check: CapabilityCheck,
): Promise<mesos.Offer | undefined> {
  const inspected: mesos.Offer[] = [];
  const recordInspected = function* () {
    for (const offer of offers) {
      inspected.push(offer);
      yield offer;
    }
  };
  const capable = await findCapable(recordInspected(), endpointOfOffer, required, check);
  const [first] = inspected;
  if (capable !== undefined || first === undefined) return capable;
  const offered = new Set(inspected.map(({ agent_id }) => agent_id.value));
  const agents = await master.getAgents().catch(() => []);
  const others = agents.filter(({ active, agent_info: { id } }) => active && !offered.has(id?.value ?? ''));
  return (await findCapable(others, endpointOfAgent, required, check)) === undefined ? first : undefined;
}

/** Returns a capability check that queries each agent only once for identical tasks. */
export function cachedCapabilityCheck(cluster: Pick<OperatorClient, 'accessToAgent' | 'find'>): CapabilityCheck {
  const results = new Map<string, Promise<boolean>>();
  return (agent, required) => {
    const key = `${formatAddress(agent)} ${JSON.stringify(required)}`;
    const result = results.get(key) ?? hasCapabilities(cluster, agent, required);
    results.set(key, result);
    return result;
  };
}

async function findCapable<T>(
  candidates: Iterable<T>,
  endpointOf: (one: T) => AgentEndpoint | undefined,
  required: RequiredAgentCapabilities,
  check: CapabilityCheck,
): Promise<T | undefined> {
  for (const batch of groupsOf(candidates, MAX_CONCURRENT_CHECKS)) {
    const results = await Promise.all(
      batch.map(async (one) => {
        const endpoint = endpointOf(one);
        return endpoint !== undefined && check(endpoint, required);
      }),
    );
    const capable = batch.find((_, i) => results[i]);
    if (capable !== undefined) return capable;
  }
  return undefined;
}

function* groupsOf<T>(items: Iterable<T>, size: number): Generator<readonly T[]> {
  let group: T[] = [];
  for (const item of items) {
    if (group.push(item) < size) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}

function endpointOfOffer(offer: mesos.Offer): AgentEndpoint | undefined {
  const address = addressOfOffer(offer);
  return address && { ...address, agentId: offer.agent_id.value };
}

/** Extracts an agent's address from its libprocess PID, such as `slave(1)@10.0.0.4:5051`. */
function endpointOfAgent({ agent_info, pid }: master.Response_GetAgents_Agent): AgentEndpoint | undefined {
  const [, host, port] = /@\[?([^\]]+)\]?:(\d+)$/.exec(pid ?? '') ?? [];
  const agentId = agent_info.id?.value ?? '';
  return host === undefined ? undefined : { agentId, host, port: Number(port) };
}

/** Whether the agent has the capabilities. Returns false if it does not respond. */
async function hasCapabilities(
  cluster: Pick<OperatorClient, 'accessToAgent' | 'find'>,
  agent: AgentEndpoint,
  { networks, runtime, secrets }: RequiredAgentCapabilities,
): Promise<boolean> {
  const client = createAgentClient(cluster, agent, { timeoutMs: AGENT_QUERY_TIMEOUT_MS });
  try {
    if (secrets && !(await supportsSecrets(cluster, agent))) return false;
    if (runtime !== undefined && !(await findRuntimes(client)).includes(runtime)) return false;
    if (networks.length === 0) return true;
    const offered = await findNetworks(client);
    return networks.every((name) => offered.includes(name));
  } catch {
    return false;
  } finally {
    client.close();
  }
}

async function supportsSecrets(cluster: Pick<OperatorClient, 'find'>, { agentId }: AgentEndpoint): Promise<boolean> {
  const { matches = [] } = await cluster.find(
    { kind: 'AGENTS', reference: agentId },
    { signal: AbortSignal.timeout(AGENT_QUERY_TIMEOUT_MS) },
  );
  return matches.some(({ agent }) => agent?.agent_id.value === agentId && featuresOfApiAgent(agent).secrets);
}

async function findRuntimes(client: AgentClient): Promise<readonly string[]> {
  const { get_flags } = await client.call({ type: 'GET_FLAGS' });
  return get_flags?.flags?.find(({ name }) => name === FLAG)?.value?.split(',') ?? [];
}

/** Lists the agent's currently usable networks. */
async function findNetworks(client: AgentClient): Promise<readonly string[]> {
  const { networks = [] } = await client.callExtension({ type: 'LIST_NETWORKS' });
  return networks.flatMap(({ name, problem }) => (name === undefined || problem !== undefined ? [] : [name]));
}
