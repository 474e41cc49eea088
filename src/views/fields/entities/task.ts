/**
 * Table and JSON fields of tasks. CPU and MEM are allocations. Measured usage comes from the agent and appears only on
 * the task's detail page.
 */

import { formatCpus, formatScalar } from '../../../base/text/format.js';
import { hostAndPort } from '../../../net/address.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { replaceControlChars } from '../../text/width.js';
import {
  column,
  type Field,
  field,
  hiddenField,
  problemsFirstSortField,
  sanitizeCell,
  severityField,
} from '../field.js';
import { SEVERITY_JSON_FIELDS } from '../health/severity-json.js';
import { type JsonField, jsonEnumField, jsonField, jsonListField } from '../json.js';
import type { TaskRow } from '../rows.js';
import { ownerOrFrameworkName } from './task-owner.js';

export const TASK_FIELDS: readonly Field<TaskRow>[] = [
  problemsFirstSortField(
    ({ task }) => task.since,
    ({ task }) => isTerminal(task.state),
  ),
  column('task', 'text', ({ task }) => task.task_id.value, {
    aliases: ['id'],
    priority: 1,
    isFlexible: true,
    width: 12,
  }),
  column('framework', 'text', ({ frameworkName }) => frameworkName, { priority: 5, width: 9, maxWidth: 20 }),
  column('state', 'text', ({ task }) => taskStateLabel(task.state), {
    enumValues: [...mesos.TaskState.numberOf.keys()].map(taskStateLabel),
    priority: 2,
    isState: true,
    width: 11,
  }),
  column('cpu', 'number', ({ task }) => task.resources?.cpus ?? 0, {
    aliases: ['cpus'],
    priority: 7,
    width: 4,
    text: ({ task }) => formatCpus(task.resources?.cpus ?? 0),
  }),
  column('mem', 'size', ({ task }) => task.resources?.mem_mb ?? 0, { aliases: ['memory'], priority: 8, width: 6 }),
  column('host', 'text', ({ hostname }) => hostname || undefined, {
    aliases: ['hostname'],
    displayValue: ({ agentName }) => agentName,
    priority: 6,
    width: 8,
    maxWidth: 24,
    text: ({ task, hostname }, { shortId }) => sanitizeCell(hostname || shortId(task.agent_id?.value ?? '')),
  }),
  column('since', 'age', ({ task }) => task.since, { aliases: ['age'], priority: 3, width: 5 }),
  column('why', 'text', ({ note }) => note, {
    aliases: ['note', 'cause'],
    priority: 4,
    isState: true,
    width: 6,
    maxWidth: 16,
    text: ({ note }) => replaceControlChars(note),
  }),
  column('role', 'text', ({ task }) => task.role, { priority: 9, isWide: true, width: 9, maxWidth: 20 }),
  column('health', 'text', ({ task }) => taskHealthLabel(task), { priority: 10, isWide: true, width: 9 }),
  column('address', 'text', ({ task }) => addressText(task), {
    heading: 'IP:PORT',
    aliases: ['ip'],
    priority: 11,
    isWide: true,
    width: 15,
    maxWidth: 24,
  }),
  field('disk', 'size', ({ task }) => task.resources?.disk_mb ?? 0),
  column('gpu', 'number', ({ task }) => task.resources?.gpus ?? 0, {
    aliases: ['gpus'],
    priority: 12,
    isWide: true,
    width: 3,
    text: ({ task }) => formatScalar(task.resources?.gpus ?? 0).replace(/^0$/, '-'),
  }),
  column('name', 'text', ({ task }) => task.name, { priority: 13, isWide: true, width: 12, maxWidth: 24 }),
  field('agent', 'text', ({ task }) => task.agent_id?.value),
  field('reason', 'text', ({ task }) => task.reason),
  column('message', 'text', ({ task }) => task.message, {
    priority: 14,
    isWide: true,
    isProse: true,
    width: 20,
    maxWidth: 60,
  }),
  field('network', 'text', ({ task }) => task.networks?.join(',')),
  field('launched', 'age', ({ task }) => task.launched_at),
  field('owner', 'text', ({ frameworkName, owner }) => owner?.key ?? frameworkName, {
    isHidden: true,
    isAlternateExact: true,
    // In scripts, a name without a slash selects only a job or framework.
    alternateValue: (row) => (ownerOrFrameworkName(row).includes('/') ? ownerOrFrameworkName(row) : undefined),
  }),
  // Matches what `host` matches in the web UI, for the command in its footer.
  field('display_host', 'text', ({ hostname }) => hostname || undefined, {
    isHidden: true,
    alternateValue: ({ agentName }) => agentName,
  }),
  hiddenField('agent_id', ({ task }) => task.agent_id?.value),
  hiddenField('framework_id', ({ task }) => task.framework_id.value),
  hiddenField('built_in', ({ task }) => String(isBuiltInFrameworkId(task.framework_id.value))),
  severityField,
  // The released order of `task list`, in which failed tasks precede running ones.
  { ...problemsFirstSortField<TaskRow>(({ task }) => task.since), key: 'worst', isHidden: true },
];

const PORT_JSON: readonly JsonField<mesos.NetworkInfo_PortMapping>[] = [
  jsonField('host_port', 'count', ({ host_port }) => host_port),
  jsonField('container_port', 'count', ({ container_port }) => container_port),
  jsonField('protocol', 'text', protocolOf),
];

export const TASK_JSON_FIELDS: readonly JsonField<TaskRow>[] = [
  jsonField('id', 'text', ({ task }) => task.task_id.value),
  jsonField('framework_id', 'text', ({ task }) => task.framework_id.value),
  jsonField('framework_name', 'text', ({ frameworkName }) => frameworkName, 'The framework ID if the name is unknown.'),
  jsonField('name', 'text', ({ task }) => task.name ?? task.task_id.value),
  jsonField('role', 'text?', ({ task }) => task.role),
  jsonField('state', 'task-state', ({ task }) => task.state, 'The Mesos TaskState name.'),
  jsonEnumField('place', ['LIVE', 'UNREACHABLE', 'COMPLETED'], ({ task }) => task.place ?? 'LIVE'),
  jsonField('since', 'time', ({ task }) => task.since, 'When the task entered its current state.'),
  jsonField('launched_at', 'time', ({ task }) => task.launched_at),
  jsonField('agent_id', 'text?', ({ task }) => task.agent_id?.value),
  jsonField('hostname', 'text?', ({ hostname }) => hostname || undefined),
  jsonField('executor_id', 'text?', ({ task }) => task.executor_id?.value),
  jsonField('resources', 'amounts', ({ task }) => task.resources),
  jsonField(
    'revocable',
    'amounts',
    ({ task }) => task.revocable,
    'The revocable part of resources. The task may be preempted to reclaim it.',
  ),
  jsonField('limits', 'amounts?', ({ task }) => task.limits, 'null if the limits equal resources.'),
  jsonField('reason', 'text?', ({ task }) => task.reason),
  jsonField('source', 'text?', ({ task }) => task.source),
  jsonField('message', 'text?', ({ task }) => task.message),
  jsonField('healthy', 'flag?', ({ task }) => task.healthy, 'null if the task has no health check.'),
  jsonField('ip', 'text?', ({ task }) => task.ip),
  jsonField('ports', 'counts', ({ task }) => task.ports, 'Host ports.'),
  jsonField(
    'networks',
    'texts',
    ({ task }) => task.networks,
    'Names of the container networks. Empty for host networking.',
  ),
  jsonListField(
    'published',
    PORT_JSON,
    ({ task }) => task.published ?? [],
    'Host ports that are mapped to container ports.',
  ),
  ...SEVERITY_JSON_FIELDS,
];

/** Strips the prefix from a task state: `TASK_RUNNING` becomes `RUNNING`. */
export function taskStateLabel(state: string): string {
  return state.replace(/^TASK_/, '');
}

/** Returns `healthy` or `unhealthy`, or undefined if the task has no health check result. */
export function taskHealthLabel({ healthy }: Pick<api.Task, 'healthy'>): string | undefined {
  if (healthy === undefined) return undefined;
  return healthy ? 'healthy' : 'unhealthy';
}

/** Returns the ports that are reachable at the task's IP. On a container network, only published ports are known. */
export function portsReachableAtTaskIp({ networks = [], ports = [], published = [] }: api.Task): readonly number[] {
  return networks.length === 0 ? ports : published.map(({ container_port }) => container_port);
}

/** Formats the task's published ports, such as `node-3:31005 -> 80, node-3:31006 -> 53/udp`. */
export function publishedPortsText({ published = [] }: api.Task, host: string): string | undefined {
  const texts = published.map((mapping) => {
    const protocol = protocolOf(mapping);
    const hostAddress = hostAndPort(replaceControlChars(host), mapping.host_port);
    return `${hostAddress} -> ${mapping.container_port}${protocol === 'tcp' ? '' : `/${protocol}`}`;
  });
  return texts.length === 0 ? undefined : texts.join(', ');
}

function protocolOf({ protocol }: mesos.NetworkInfo_PortMapping): string {
  return protocol?.toLowerCase() ?? 'tcp';
}

/** Formats the task's IP and first port (`10.1.0.0:31000`), with `+N` for more ports. Undefined if it has no IP. */
function addressText(task: api.Task): string | undefined {
  const { ip } = task;
  if (!ip) return undefined;
  const [port, ...others] = portsReachableAtTaskIp(task);
  const more = others.length === 0 ? '' : `+${others.length}`;
  return port === undefined ? ip : `${hostAndPort(ip, port)}${more}`;
}
