/**
 * Table and JSON fields of agents. CPU, MEM and GPU show allocated/total, and DISK shows the allocated percentage. None
 * of them is measured usage.
 */
import { formatMegabytes, formatMegabytesOfTotal, formatPercent, formatScalar } from '../../../base/text/format.js';
import { DEFAULT_AGENT_PORT, hostAndPort } from '../../../net/address.js';
import { formatAttributeValue } from '../../../offers/resources/attributes.js';
import * as api from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { freeAmounts } from '../amounts.js';
import { column, type Field, field, problemsFirstSortField, sanitizeCell, severityField, whyField } from '../field.js';
import { agentStateName } from '../health/health.js';
import { SEVERITY_JSON_FIELDS } from '../health/severity-json.js';
import { type JsonField, jsonEnumField, jsonField } from '../json.js';
import type { AgentRow } from '../rows.js';

const STATES = [...api.Agent_State.numberOf.keys(), 'FULL', 'STUCK'];

export const AGENT_FIELDS: readonly Field<AgentRow>[] = [
  problemsFirstSortField(({ agent }) => agent.since),
  column('agent', 'text', (row) => row.key, {
    aliases: ['id'],
    priority: 1,
    width: 6,
    maxWidth: 24,
    text: ({ key }, { shortId }) => sanitizeCell(shortId(key)),
  }),
  column('host', 'text', ({ agent }) => agent.hostname, {
    aliases: ['hostname', 'name'],
    displayValue: ({ displayName }) => displayName,
    priority: 3,
    isFlexible: true,
    width: 9,
  }),
  column('state', 'text', ({ agent }) => agentStateName(agent), {
    enumValues: STATES,
    priority: 2,
    isState: true,
    width: 11,
  }),
  column('tasks', 'number', ({ usage }) => usage.tasks ?? 0, { priority: 4, width: 5 }),
  column('cpu', 'number', ({ usage }) => usage.allocated?.cpus ?? 0, {
    aliases: ['cpus'],
    priority: 5,
    width: 8,
    text: ({ agent, usage }) => ofTotal(formatScalarOf, usage.allocated?.cpus, agent.total?.cpus),
  }),
  column('mem', 'size', ({ usage }) => usage.allocated?.mem_mb ?? 0, {
    aliases: ['memory'],
    priority: 6,
    width: 9,
    text: ({ agent, usage }) => ofTotal(formatMegabytesOfTotal, usage.allocated?.mem_mb, agent.total?.mem_mb),
  }),
  column('disk', 'size', ({ usage }) => usage.allocated?.disk_mb ?? 0, {
    priority: 8,
    width: 4,
    text: ({ agent, usage }) => ofTotal(formatPercent, usage.allocated?.disk_mb, agent.total?.disk_mb),
  }),
  column('age', 'age', ({ agent }) => agent.since ?? agent.registered_at, {
    aliases: ['since'],
    priority: 7,
    width: 4,
  }),
  column('offered', 'number', ({ usage }) => usage.offered?.cpus ?? 0, {
    priority: 9,
    isWide: true,
    width: 9,
    text: ({ usage }) => cpusAndMem(usage.offered),
  }),
  column('gpu', 'number', ({ usage }) => usage.allocated?.gpus ?? 0, {
    aliases: ['gpus'],
    priority: 10,
    isWide: true,
    width: 4,
    text: ({ agent, usage }) => ofTotal(formatScalarOf, usage.allocated?.gpus, agent.total?.gpus),
  }),
  column('attributes', 'text', ({ agent }) => attributesText(agent.attributes), {
    aliases: ['attribute', 'attr'],
    priority: 11,
    isWide: true,
    width: 18,
    maxWidth: 40,
  }),
  column('version', 'text', ({ agent }) => agent.mesoctl_version, {
    priority: 12,
    isWide: true,
    width: 7,
    maxWidth: 24,
  }),
  field('ip', 'text', ({ agent }) => agent.ip),
  whyField,
  severityField,
];

export const AGENT_JSON_FIELDS: readonly JsonField<AgentRow>[] = [
  jsonField('id', 'text', ({ key }) => key),
  jsonField('hostname', 'text?', ({ agent }) => agent.hostname),
  jsonEnumField('state', STATES, ({ agent }) => agentStateName(agent)),
  jsonField(
    'full',
    'text?',
    ({ agent }) => agent.full,
    'The exhausted host resource. The agent accepts no tasks until some is freed.',
  ),
  jsonField('since', 'time', ({ agent }) => agent.since),
  jsonField('registered_at', 'time', ({ agent }) => agent.registered_at),
  jsonField('ip', 'text?', ({ agent }) => agent.ip),
  jsonField('port', 'count?', ({ agent }) => agent.port),
  jsonField('version', 'text?', ({ agent }) => agent.version, 'Mesos API version.'),
  jsonField(
    'mesoctl_version',
    'text?',
    ({ agent }) => agent.mesoctl_version,
    'null if the agent is unreachable or has not re-registered, or if the leader runs 0.1.0.',
  ),
  jsonField(
    'attributes',
    'map',
    ({ agent }) => attributesRecord(agent.attributes),
    'Values as text. Multiple values with the same name are joined by commas.',
  ),
  jsonField(
    'total',
    'amounts?',
    ({ agent }) => agent.total,
    'null if unknown, for example while the agent is unreachable.',
  ),
  jsonField('reserved', 'amounts', ({ agent }) => agent.reserved, 'The reserved part of the total.'),
  jsonField(
    'revocable',
    'amounts',
    ({ agent }) => agent.revocable,
    'The revocable part of the total: resources that are allocated to tasks but idle.',
  ),
  jsonField('allocated', 'amounts', ({ usage }) => usage.allocated),
  jsonField('offered', 'amounts', ({ usage }) => usage.offered),
  jsonField(
    'others',
    'amounts',
    ({ usage }) => usage.others,
    'Allocated or offered to frameworks that you may not view. Not included in allocated and offered.',
  ),
  jsonField(
    'free',
    'amounts?',
    ({ agent: { total }, usage }) => total && freeAmounts(total, usage.allocated, usage.offered, usage.others),
    'total - allocated - offered - others',
  ),
  jsonField('held', 'amounts', ({ usage }) => usage.held, 'The part of free that is held for a claim.'),
  jsonField('tasks', 'count', ({ usage }) => usage.tasks, 'Number of active tasks.'),
  ...SEVERITY_JSON_FIELDS,
];

/** Returns the address of the agent's API, such as `10.0.0.7:5051` or `[fd00::7]:5051`. */
export function agentAddress({ ip, port = DEFAULT_AGENT_PORT }: api.Agent): string | undefined {
  return ip === undefined ? undefined : hostAndPort(ip, port);
}

export function attributesText(attributes: readonly mesos.Attribute[] = []): string | undefined {
  const texts = attributes.map((attribute) => `${attribute.name}=${formatAttributeValue(attribute)}`);
  return texts.join(',') || undefined;
}

function attributesRecord(attributes: readonly mesos.Attribute[] = []): Record<string, string> {
  const values = new Map<string, string>();
  for (const attribute of attributes) {
    const known = values.get(attribute.name);
    const value = formatAttributeValue(attribute);
    values.set(attribute.name, known === undefined ? value : `${known},${value}`);
  }
  return Object.fromEntries(values);
}

/** Formats CPUs and memory as `2/8G`, or `-` if both are zero. */
function cpusAndMem({ cpus = 0, mem_mb = 0 }: api.Amounts = {}): string {
  return cpus <= 0 && mem_mb <= 0 ? '-' : `${formatScalar(cpus)}/${formatMegabytes(mem_mb)}`;
}

function formatScalarOf(part: number, whole: number): string {
  return `${formatScalar(part)}/${formatScalar(whole)}`;
}

function ofTotal(format: (part: number, whole: number) => string, part = 0, whole = 0): string {
  return whole <= 0 ? '-' : format(part, whole);
}
