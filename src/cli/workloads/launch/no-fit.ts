/**
 * Explains why no offer fits by comparing the request with the best agent. It uses the master's WHY call, or the agent
 * list if the master lacks that call, as Apache Mesos does.
 */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { availableScalar, hasPort } from '../../../client/offer-resources.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { formatAmounts, formatExactAmounts } from '../../../offers/resources/amount-text.js';
import { countValuesInRanges } from '../../../offers/resources/resource-value.js';
import type { Resources } from '../../../offers/resources/resources.js';
import { toMesosRanges } from '../../../offers/resources/value-text.js';
import type * as master from '../../../wire/gen/master.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import {
  buildScalarResource,
  STANDARD_RESOURCE_NAMES,
  type StandardResourceAmounts,
} from '../../shared/args/task-resources.js';
import { getRequiredAgentCapabilities } from './agent-capabilities.js';
import type { PlacementRequirements } from './launch-part.js';

/** Maximum number of reasons in a message. */
const MAX_REASONS = 3;
const MAX_PORTS = 16;

/** Returns the explanation. `frameworkId` identifies the waiting framework, once it has subscribed. */
export async function explainNoFit(
  client: OperatorClient,
  request: PlacementRequirements,
  frameworkId?: string,
): Promise<string> {
  const { amounts, useRevocable, others, role } = request;
  const size = `${useRevocable === true ? 'revocable ' : ''}${formatTaskAmounts(amounts)}${others === undefined ? '' : `; ${others}`}`;
  const requested = `requested ${size}${role === '*' ? '' : ` in role ${role}`}${requirementsText(request)}`;
  const wantedPorts = [...request.network.ports.flatMap(({ hostPort }) => hostPort ?? []), ...portsOf(others)];
  try {
    const ofPorts =
      wantedPorts.length === 0 ? undefined : explainUnavailablePorts(await client.getAgents(), wantedPorts);
    return `${requested}. ${ofPorts ?? (await queryMaster(client, request, frameworkId))}`;
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return `${requested}. Cannot get the reason from the master (${error.message}).`;
  }
}

/** Lists the requested host ports, or none if there are too many to name. */
function portsOf(others: Resources | undefined): readonly number[] {
  const ranges = others?.ranges('ports') ?? [];
  if (countValuesInRanges(ranges) > MAX_PORTS) return [];
  const { range = [] } = toMesosRanges(ranges);
  return range.flatMap(({ begin, end }) =>
    Array.from({ length: Number(end) - Number(begin) + 1 }, (_, i) => Number(begin) + i),
  );
}

/** Describes the required containerizer and networks, which the master does not track. */
function requirementsText(request: PlacementRequirements): string {
  const { networks = [], runtime, secrets } = getRequiredAgentCapabilities(request) ?? {};
  const wanted = [
    ...(runtime === undefined ? [] : [`--containerizers=${runtime}`]),
    ...networks.map((name) => `the network ${name}`),
    ...(request.where?.texts ?? []),
    ...(secrets ? ['support for secrets'] : []),
  ];
  return wanted.length === 0 ? '' : ` on an agent with ${wanted.join(' and ')}`;
}

async function queryMaster(
  client: OperatorClient,
  request: PlacementRequirements,
  frameworkId?: string,
): Promise<string> {
  const of = frameworkId === undefined ? {} : { framework_id: { value: frameworkId } };
  try {
    return summarizeWhyResponse(
      await client.why({
        ...of,
        role: request.role,
        resources: wanted(request),
        constraints: request.where?.constraints,
      }),
    );
  } catch (error) {
    if (!(error instanceof MesoError) || (error.code !== 'NOT_FOUND' && error.code !== 'PROTOCOL')) throw error;
    return describeClosestAgent(await client.getAgents(), request.amounts);
  }
}

/** Returns the `mesoctl why` command that explains the same request for each agent. */
export function suggestWhyCommand(request: PlacementRequirements): string {
  const { amounts, useRevocable, role } = request;
  const ports = countPorts(request);
  const size = namedOf(amounts).flatMap(([name, amount]) => [`--${name}`, `${formatExactAmounts(name, amount)[0]}`]);
  for (const text of request.where?.texts ?? []) size.push('--where', text);
  if (ports > 0) size.push('--ports', String(ports));
  if (useRevocable === true) size.push('--revocable');
  return sh`mesoctl why ${[...size, ...(role === '*' ? [] : ['--role', role])]} --agents`;
}

/**
 * Summarizes a WHY response, such as `2 agents are too small even when idle: ...; 1 agent is draining: node-3.`,
 * followed by its first step.
 */
export function summarizeWhyResponse({ summary, reasons = [], first_step }: extension.Response_Why): string {
  const messages = reasons.slice(0, MAX_REASONS).map(({ message }) => message);
  const sentence = messages.length === 0 ? summary.replace(/\.$/, '') : messages.join('; ');
  return [`${sentence}.`, first_step].filter(Boolean).join(' ');
}

/** Describes the agent whose free resources come closest to the request. */
export function describeClosestAgent(
  agents: readonly master.Response_GetAgents_Agent[],
  requested: StandardResourceAmounts,
): string {
  const active = agents.filter((agent) => agent.active);
  if (active.length === 0) return 'The cluster has no agents.';
  const free = active.map((agent) => ({ name: agent.agent_info.hostname, amounts: freeOf(agent) }));
  const best = free.reduce((left, right) =>
    fitOf(right.amounts, requested) > fitOf(left.amounts, requested) ? right : left,
  );
  const short = STANDARD_RESOURCE_NAMES.filter((name) => (best.amounts[name] ?? 0) < (requested[name] ?? 0));
  const reasonText =
    short.length === 0
      ? 'which is enough, but may currently be offered to other frameworks'
      : `insufficient ${short.join(', ')}`;
  return `The closest match among ${active.length} agents, ${best.name}, has ${formatTaskAmounts(best.amounts)}, ${reasonText}.`;
}

/**
 * Explains why no agent can provide the ports. Returns undefined if an agent has them free, or only inactive agents
 * have them.
 */
export function explainUnavailablePorts(
  agents: readonly master.Response_GetAgents_Agent[],
  wanted: readonly number[],
): string | undefined {
  if (agents.length === 0) return undefined;
  const fitting = agents.filter(({ total_resources }) => wanted.every((port) => isAmong(total_resources, port)));
  const reached = fitting.filter(({ active }) => active);
  if (reached.length > 0) return describeTaken(reached, wanted);
  if (fitting.length > 0) return undefined;
  const offered = agents.flatMap(({ total_resources = [] }) => total_resources.filter(({ name }) => name === 'ports'));
  const ranges = offered.flatMap(({ ranges }) => ranges?.range ?? []);
  const known = [...new Set(ranges.map(({ begin, end }) => `${begin}-${end}`))].slice(0, MAX_REASONS);
  const what = `No agent offers host port ${wanted.join(' and ')}`;
  const there = known.length === 0 ? 'the agents offer no ports' : `the offered ranges are ${known.join(', ')}`;
  return `${what}: ${there}. Use --publish PORT to get any free host port, or add the port to an agent's --resources.`;
}

function describeTaken(
  agents: readonly master.Response_GetAgents_Agent[],
  wanted: readonly number[],
): string | undefined {
  const taken = agents.map(({ allocated_resources }) => wanted.filter((port) => isAmong(allocated_resources, port)));
  if (taken.some((ports) => ports.length === 0)) return undefined;
  const ports = [...new Set(taken.flat())].join(' and ');
  const [first] = agents;
  const where = agents.length === 1 ? first?.agent_info.hostname : `all ${agents.length} agents that offer it`;
  return `Other tasks are using port ${ports} on ${where}. Use --publish PORT to get any free host port.`;
}

function isAmong(resources: readonly mesos.Resource[] = [], port: number): boolean {
  return resources.some((resource) => resource.name === 'ports' && hasPort(resource, port));
}

/** Formats amounts, such as `cpus 4, mem 8G`. */
export function formatTaskAmounts(amounts: StandardResourceAmounts): string {
  return formatAmounts(namedOf(amounts));
}

/** Lists the amounts by name, omitting disk and GPUs if they are zero. */
function namedOf(amounts: StandardResourceAmounts) {
  const named = STANDARD_RESOURCE_NAMES.map((name) => [name, amounts[name] ?? 0] as const);
  return named.filter(([name, amount]) => name === 'cpus' || name === 'mem' || amount > 0);
}

function freeOf({
  total_resources,
  allocated_resources,
  offered_resources,
}: master.Response_GetAgents_Agent): StandardResourceAmounts {
  const total = amountsOf(total_resources ?? []);
  const used = [amountsOf(allocated_resources ?? []), amountsOf(offered_resources ?? [])];
  const free = (name: keyof StandardResourceAmounts) =>
    Math.max(
      0,
      used.reduce((left, amounts) => left - (amounts[name] ?? 0), total[name] ?? 0),
    );
  return { cpus: free('cpus'), mem: free('mem'), disk: free('disk'), gpus: free('gpus') };
}

function amountsOf(resources: readonly mesos.Resource[]): StandardResourceAmounts {
  return {
    cpus: availableScalar(resources, 'cpus'),
    mem: availableScalar(resources, 'mem'),
    disk: availableScalar(resources, 'disk'),
    gpus: availableScalar(resources, 'gpus'),
  };
}

/** Returns the smallest available fraction of any requested resource, capped at 1. */
function fitOf(free: StandardResourceAmounts, requested: StandardResourceAmounts): number {
  const parts = STANDARD_RESOURCE_NAMES.map((name) => [free[name] ?? 0, requested[name] ?? 0] as const);
  return Math.min(1, ...parts.filter(([, amount]) => amount > 0).map(([left, amount]) => left / amount));
}

function countPorts({ network, others }: PlacementRequirements): number {
  return network.ports.length + (others?.quantities().get('ports') ?? 0);
}

/** Returns the total requested resources, ignoring reservations. */
function wanted(request: PlacementRequirements): mesos.Resource[] {
  const { amounts, useRevocable, others } = request;
  const sums = new Map<string, number>(others?.quantities());
  for (const [name, amount] of namedOf(amounts)) sums.set(name, (sums.get(name) ?? 0) + amount);
  sums.set('ports', countPorts(request));
  return [...sums].flatMap(([name, value]) => (value > 0 ? [buildScalarResource(name, value, useRevocable)] : []));
}
