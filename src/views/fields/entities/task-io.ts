/** Describes the network and disk rates of a task, and what its agent reports about its neighbours. Pure. */
import { formatBytes, formatCount, formatPercent, formatRate, formatScalar } from '../../../base/text/format.js';
import type { IoRates, Neighbour, Response, TrafficPeak } from '../../../wire/gen/mesoctl-agent.js';
import { formatRateLimit, RATE_LIMIT_NAMES } from '../../../wire/rate-limits.js';
import { type DetailSection, detailFields } from '../details/details.js';
import { taskOwnerName } from './task-owner.js';

/** An agent's diagnosis of one task, and the name of its machine. */
export type IoDiagnosis = Omit<Response, 'type'> & { readonly host: string };

const HIDDEN_TASK = 'a task of another role';

/** Uses the decimal bits of network limits: `48Mbit/s`. */
function formatNetworkRate(bytesPerSecond: number): string {
  const kilobits = bytesPerSecond / 125;
  const power = kilobits < 1e3 ? 0 : kilobits < 1e6 ? 1 : 2;
  return `${formatScalar(kilobits / 1000 ** power)}${'kMG'[power]}bit/s`;
}

export function taskIoSection(io: IoRates = {}): DetailSection {
  const network = (rate: number | undefined) => rate !== undefined && formatNetworkRate(rate);
  const disk = (bytes: number | undefined, operations = 0) =>
    bytes !== undefined && `${formatBytes(Math.round(bytes))}/s, ${formatRate(operations)} operations/s`;
  const fields = detailFields([
    ['Net in', network(io.net_in)],
    ['Net out', network(io.net_out)],
    ['Disk read', disk(io.disk_read, io.disk_read_ops)],
    ['Disk write', disk(io.disk_write, io.disk_write_ops)],
    ['Disk wait', io.disk_wait_share !== undefined && `${formatPercent(io.disk_wait_share)} of the time`],
  ]);
  return { kind: 'fields', title: 'I/O', fields };
}

function findOwnerName({ framework_id, task_id }: Neighbour): string | undefined {
  return framework_id && task_id && taskOwnerName({ task: { framework_id, task_id } }, false);
}

function nameOf(task: Neighbour): string {
  return task.task_id === undefined ? HIDDEN_TASK : `the ${findOwnerName(task) ?? `task ${task.task_id.value}`}`;
}

export function describeDiskNeighbour(name: string, { disk_neighbour, host }: IoDiagnosis) {
  if (disk_neighbour === undefined) return undefined;
  const { limit_name: limit, share, task, wait_ratio } = disk_neighbour;
  const neighbour = nameOf(task).replace(/^./, (first) => first.toUpperCase());
  const kind = findOwnerName(task)?.split(' ')[0];
  const setting = kind ? `limits.${limit} for that ${kind}` : `the label mesoctl.limits.${limit} for that task`;
  return {
    summary:
      `${name} waits ${formatCount(wait_ratio)} times longer than usual for the disk of ${host}. ` +
      `${neighbour} causes ${formatPercent(share)} of its ${limit === 'disk_iops' ? 'operations' : 'bytes'}.`,
    advice: task.task_id ? `Set ${setting}, or move it.` : `Ask an administrator to limit that task, or move ${name}.`,
  };
}

export function describeReachedLimits(name: string, { host, reached_limits = [] }: IoDiagnosis): string | undefined {
  const limits = RATE_LIMIT_NAMES.flatMap((key) => {
    const reached = reached_limits.find((one) => one.name === key);
    return reached ? `limits.${key} (${formatRateLimit(key, reached.limit)})` : [];
  });
  if (limits.length === 0) return undefined;
  return `A task of ${name} on ${host} is at its own ${limits.join(' and ')}. If it is too slow, raise the limit.`;
}

/** Does not blame the tasks, because the agent knows neither the speed of its link nor the traffic of the host's network. */
export function describeLargestTraffic({ host, largest_receiver, largest_sender }: IoDiagnosis): string | undefined {
  const clause = (role: string, peak: TrafficPeak | undefined) =>
    peak ? `the largest ${role} is ${nameOf(peak.task)} (${formatNetworkRate(peak.rate)})` : [];
  const clauses = [clause('sender', largest_sender), clause('receiver', largest_receiver)].flat();
  return clauses.length === 0 ? undefined : `On ${host}, ${clauses.join(', and ')}.`;
}
