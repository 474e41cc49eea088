/** Detail fields of one agent, derived from the master's FIND response. Pure. */
import { roundToThousandths } from '../../../base/text/format.js';
import type { Network } from '../../../wire/gen/mesoctl-agent.js';
import type { Agent, Amounts, Response_Match } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { assessAgentHealth } from '../health/health.js';
import { type JsonField, jsonField, jsonListField, toJsonRecord } from '../json.js';
import type { AgentRow } from '../rows.js';
import { AGENT_JSON_FIELDS } from './agent.js';

export type AgentFindMatch = Response_Match & {
  readonly agent: Agent;
  readonly containers?: readonly StandaloneContainer[] | undefined;
  /** The networks that tasks on this agent can join. */
  readonly networks?: readonly Network[] | undefined;
};

/** A container that a client launched directly on the agent, without a framework. */
export interface StandaloneContainer {
  readonly id: string;
  readonly pid: number | undefined;
  /** Memory in use, in MB. */
  readonly workingSetMb?: number | undefined;
  readonly memMb: number | undefined;
}

/** One role's reserved, allocated and offered resources on an agent. */
export interface AgentRoleAmounts {
  readonly role: string;
  readonly reserved: Amounts;
  readonly allocated: Amounts;
  readonly offered: Amounts;
}

export function agentRow(agent: Agent): AgentRow {
  const usage = agent.usage ?? { agent_id: agent.agent_id };
  return { key: agent.agent_id.value, agent, usage, ...assessAgentHealth(agent) };
}

const ROLE_JSON: readonly JsonField<AgentRoleAmounts>[] = [
  jsonField('role', 'text', ({ role }) => role),
  jsonField('reserved', 'amounts', ({ reserved }) => reserved),
  jsonField('allocated', 'amounts', ({ allocated }) => allocated),
  jsonField('offered', 'amounts', ({ offered }) => offered),
];

const CONTAINER_JSON: readonly JsonField<StandaloneContainer>[] = [
  jsonField('id', 'text', ({ id }) => id),
  jsonField('pid', 'count?', ({ pid }) => pid),
  jsonField('mem_mb', 'number?', ({ memMb }) => memMb && roundToThousandths(memMb), 'Memory in use.'),
];

const NETWORK_JSON: readonly JsonField<Network>[] = [
  jsonField('name', 'text?', ({ name }) => name),
  jsonField('kind', 'text', ({ kind }) => kind, "bridge: the agent's built-in network; CNI: provided by CNI plugins."),
  jsonField('problem', 'text?', ({ problem }) => problem, 'Why tasks cannot use the network.'),
];

/** The JSON fields that an agent's detail output has in addition to `AGENT_JSON_FIELDS`. */
export const AGENT_DETAIL_JSON_FIELDS: readonly JsonField<AgentFindMatch>[] = [
  jsonField('capabilities', 'texts', ({ agent_detail }) => capabilityNames(agent_detail?.capabilities)),
  jsonListField('roles', ROLE_JSON, agentAmountsByRole, "Each role's resources on the agent, sorted by role name."),
  jsonListField(
    'containers',
    CONTAINER_JSON,
    ({ containers = [] }) => containers,
    'Standalone containers, which belong to no framework. Empty if the agent cannot be queried.',
  ),
  jsonListField(
    'networks',
    NETWORK_JSON,
    ({ networks = [] }) => networks,
    'Networks that tasks can request by name. Empty if the agent cannot be queried.',
  ),
];

export function agentDetailRecord(match: AgentFindMatch): object {
  return {
    ...toJsonRecord(AGENT_JSON_FIELDS, agentRow(match.agent)),
    ...toJsonRecord(AGENT_DETAIL_JSON_FIELDS, match),
  };
}

export function capabilityNames(capabilities: readonly { readonly type?: string | undefined }[] = []): string[] {
  return capabilities.flatMap(({ type }) => type ?? []);
}

/** Returns an agent's resources per role, sorted by role name. */
export function agentAmountsByRole({ agent_detail }: Response_Match): readonly AgentRoleAmounts[] {
  const reserved = amountsByRole(agent_detail?.total_resources ?? [], reservedTo);
  const allocated = amountsByRole(agent_detail?.allocated_resources ?? [], allocatedTo);
  const offered = amountsByRole(agent_detail?.offered_resources ?? [], allocatedTo);
  const names = new Set([...reserved.keys(), ...allocated.keys(), ...offered.keys()]);
  return [...names].sort().map((role) => ({
    role,
    reserved: reserved.get(role) ?? {},
    allocated: allocated.get(role) ?? {},
    offered: offered.get(role) ?? {},
  }));
}

/** Returns the role of the last (most refined) reservation, or undefined if the resource is unreserved. */
function reservedTo({ reservations, role }: mesos.Resource): string | undefined {
  const name = reservations?.at(-1)?.role ?? role;
  return name === undefined || name === '*' ? undefined : name;
}

function allocatedTo({ allocation_info }: mesos.Resource): string | undefined {
  return allocation_info?.role;
}

const AMOUNT_OF_RESOURCE: Readonly<Record<string, keyof Amounts>> = {
  cpus: 'cpus',
  gpus: 'gpus',
  mem: 'mem_mb',
  disk: 'disk_mb',
};

function amountsByRole(
  resources: readonly mesos.Resource[],
  roleOf: (resource: mesos.Resource) => string | undefined,
): ReadonlyMap<string, Amounts> {
  const byRole = new Map<string, Amounts>();
  for (const resource of resources) {
    const role = roleOf(resource);
    const name = AMOUNT_OF_RESOURCE[resource.name];
    if (role === undefined || name === undefined || resource.scalar === undefined) continue;
    const amounts = byRole.get(role) ?? {};
    byRole.set(role, { ...amounts, [name]: (amounts[name] ?? 0) + resource.scalar.value });
  }
  return byRole;
}
