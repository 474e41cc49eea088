/** Describes a task: its state and cause, placement, resources and status history. Pure. */

import { formatElapsedMs, formatMegabytes, formatPercent, workloadName } from '../../../base/text/format.js';
import type { Response_Match, Task } from '../../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../../wire/task-state.js';
import { formatAmountList } from '../amounts.js';
import { portsReachableAtTaskIp, publishedPortsText, taskHealthLabel, taskStateLabel } from '../entities/task.js';
import { taskCheckText, taskHealthText } from '../entities/task-checks.js';
import {
  listFieldsIgnoredByAgent,
  type TaskFindMatch,
  taskGpuIndexes,
  taskSandboxPath,
  taskStatusHistory,
} from '../entities/task-detail.js';
import { taskIoSection } from '../entities/task-io.js';
import { taskDisplayName, taskOwner } from '../entities/task-owner.js';
import { isTaskFailure } from '../health/health.js';
import type { TaskRow } from '../rows.js';
import {
  codeSpan,
  type DetailField,
  type DetailSection,
  type Details,
  type DetailValue,
  detailFields,
  linkSpan,
  tableSection,
  timeSpan,
} from './details.js';
import { formatStateLabel, labelsText, namedLink } from './values.js';

/**
 * `found` is the master's FIND response. It adds to the row, and may be older than the row. Only the rows of `top` and
 * the web UI have an `owner`, so `task show` keeps the task's ID as its headline.
 */
export function taskDetails(row: TaskRow, found?: Omit<TaskFindMatch, 'task'>): Details {
  const { task, note, severity } = row;
  const match = { ...found, task };
  const age = timeSpan(task.since, 'age');
  const when = isTerminal(task.state) ? [' ', age, ' ago'] : [' for ', age];
  return {
    name: taskDisplayName(task.task_id.value, row.owner),
    status: [taskStateLabel(task.state), ...(task.since === undefined ? [] : when), note && `: ${note}`],
    severity,
    fields: fieldsOf(row, match),
    sections: [...(match.io ? [taskIoSection(match.io)] : []), statusSection(match)],
  };
}

function fieldsOf(row: TaskRow, match: TaskFindMatch): DetailField[] {
  const { task, hostname, frameworkName } = row;
  const { agent_id, executor_id, message, name, reason, role } = task;
  const id = task.task_id.value;
  const health = taskHealthText(match);
  const owner = taskOwner(row);
  return detailFields([
    row.owner ? ['ID', codeSpan(id), 'minor'] : ['ID', id, 'headline'],
    name === id ? ['Name', name, 'headline'] : ['Name', !row.owner && name],
    [owner?.table === 'jobs' ? 'Job' : 'App', owner && linkSpan(owner.table, owner.key, workloadName(owner.key))],
    ['State', task.state, 'headline'],
    ['Since', timeSpan(task.since), 'headline'],
    ['Message', !health?.endsWith(message ?? '') && message],
    ['Reason', reason && { text: reason, webText: reason.replace('REASON_', ''), style: 'code' }],
    ['Source', reason && sourceText(task), 'minor'],
    ['Fetching', match.fetching],
    ['Launched', timeSpan(task.launched_at)],
    ['Ran for', runTimeText(task)],
    ['Framework', namedLink('frameworks', task.framework_id.value, frameworkName), 'minor'],
    ['Agent', agent_id === undefined ? '-' : namedLink('agents', agent_id.value, row.agentName ?? hostname)],
    ['Executor', executor_id?.value !== id && codeSpan(executor_id?.value), 'minor'],
    ['Role', role && linkSpan('roles', role)],
    ['User', match.task_detail?.user, 'minor'],
    ['Resources', formatAmountList(task.resources)],
    ['GPUs', gpusText(match)],
    ['Revocable', task.revocable && formatAmountList(task.revocable)],
    ['Limits', task.limits && formatAmountList(task.limits)],
    ['Health', health],
    ['Check', taskCheckText(match)],
    ['Network', task.networks?.join(', ')],
    ['Address', codeSpan([task.ip, portsReachableAtTaskIp(task).join(',')].filter(Boolean).join(':'))],
    ['Published', publishedPortsText(task, hostname)],
    ['Labels', labelsText(match.task_detail?.labels), 'minor'],
    ['Ignored', listFieldsIgnoredByAgent(match).join('; ')],
    ['Sandbox', codeSpan(taskSandboxPath(match)), 'minor'],
  ]);
}

function gpusText(match: TaskFindMatch): string {
  const indexes = taskGpuIndexes(match);
  if (indexes.length === 0) return '';
  const devices = `${indexes.length === 1 ? 'device' : 'devices'} ${indexes.join(', ')}`;
  if (isTerminal(match.task.state)) return devices;
  const { mem_mb, utilization } = match.task_gpus ?? {};
  const busy = utilization === undefined ? '-' : formatPercent(utilization);
  return `${devices} (utilization ${busy}, memory ${mem_mb === undefined ? '-' : formatMegabytes(mem_mb)})`;
}

function runTimeText({ launched_at, since, state }: Task): string {
  const isKnown = isTerminal(state) && since !== undefined && launched_at !== undefined;
  return isKnown ? formatElapsedMs(1000 * (since - launched_at)) : '';
}

function sourceText({ source }: Pick<Task, 'source'>): string {
  return source?.replace('SOURCE_', '').toLowerCase() ?? '';
}

/** Lists each status update, oldest first, with the delay since the previous one. */
function statusSection(match: Response_Match): DetailSection {
  const rows = taskStatusHistory(match).map((status, i, statuses): DetailValue[] => {
    const { message, reason, state, timestamp } = status;
    const before = statuses[i - 1]?.timestamp;
    return [
      timeSpan(timestamp, 'date'),
      before === undefined ? '' : `+${formatElapsedMs(1000 * ((timestamp ?? before) - before))}`,
      {
        text: taskStateLabel(state),
        webText: formatStateLabel(state),
        severity: isTaskFailure(status) ? 'bad' : 'normal',
      },
      sourceText(status),
      [taskHealthLabel(status), reason, message].filter(Boolean).join(': '),
    ];
  });
  return tableSection('Statuses', ['Time', 'After', 'State', 'Source', 'Why'], rows);
}
