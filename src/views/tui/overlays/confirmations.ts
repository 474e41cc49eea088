/**
 * Confirmation prompts for killing tasks and tearing down frameworks. Each names the cluster and the targets, or
 * explains why the action is unavailable. Actions are disabled while data is stale, because the targets are uncertain.
 */

import { formatCount, formatCountWithNoun, shortId } from '../../../base/text/format.js';
import { labelFramework } from '../../../wire/framework-names.js';
import { isTerminal } from '../../../wire/task-state.js';
import { taskStateLabel } from '../../fields/entities/task.js';
import { ownerOrFrameworkName } from '../../fields/entities/task-owner.js';
import type { FrameworkRow, TaskRow } from '../../fields/rows.js';
import { replaceControlChars } from '../../text/width.js';
import type { ScreenContext, ScreenEffect } from '../effects.js';

/** Maximum number of tasks listed in a prompt. The rest are summarized as a count. */
const MAX_LISTED_TASKS = 10;

/** Returns the confirmation prompt for killing those of `rows` that are still active. */
export function confirmKillTasks(rows: readonly TaskRow[], context: ScreenContext): readonly ScreenEffect[] {
  const why = context.changesDisabledReason();
  if (why !== undefined) return [{ kind: 'toast', text: why, isBad: true }];
  const live = rows.filter(
    (row) => context.model.tables.tasks.get(row.key) !== undefined && !isTerminal(row.task.state),
  );
  const first = live[0];
  if (first === undefined) return [{ kind: 'toast', text: alreadyTerminatedText(rows) }];
  const what = live.length === 1 ? replaceControlChars(first.task.task_id.value) : `${formatCount(live.length)} tasks`;
  const ended = rows.length - live.length;
  return [
    {
      kind: 'confirm',
      question: {
        title: live.length === 1 ? `Kill task ${what}` : `Kill ${what}`,
        lines: [
          ...live.slice(0, MAX_LISTED_TASKS).map(taskLine),
          ...(live.length > MAX_LISTED_TASKS ? [`and ${formatCount(live.length - MAX_LISTED_TASKS)} more`] : []),
          ...(ended > 0
            ? [`${formatCount(ended)} of the marked tasks ${ended === 1 ? 'has' : 'have'} already terminated.`]
            : []),
        ],
        question: `Kill ${what} on ${clusterLabel(context)}?`,
        commands: live.map(({ task }) => ({
          kind: 'kill-task',
          frameworkId: task.framework_id.value,
          taskId: task.task_id.value,
        })),
      },
    },
  ];
}

export function confirmTeardown(row: FrameworkRow, isGone: boolean, context: ScreenContext): readonly ScreenEffect[] {
  const why = context.changesDisabledReason();
  if (why !== undefined) return [{ kind: 'toast', text: why, isBad: true }];
  const { framework } = row;
  const id = framework.framework_id.value;
  const name = replaceControlChars(labelFramework(id, framework.name ?? id));
  if (isGone || framework.state === 'COMPLETED')
    return [{ kind: 'toast', text: `Framework ${name} has already been removed.` }];
  const tasks = row.usage.tasks ?? 0;
  return [
    {
      kind: 'confirm',
      question: {
        title: `Tear down framework ${name}`,
        lines: [
          `${shortId(id)}  ${name}  roles ${replaceControlChars((framework.roles ?? []).join(','))}  ${framework.state}`,
          `This kills ${formatCountWithNoun(tasks, 'task')}. The framework cannot re-subscribe with this ID.`,
        ],
        question: `Tear down ${name} with ${formatCountWithNoun(tasks, 'task')} on ${clusterLabel(context)}?`,
        commands: [{ kind: 'teardown-framework', frameworkId: id }],
      },
    },
  ];
}

function taskLine(row: TaskRow): string {
  const { task, agentName = row.hostname } = row;
  const hostText = agentName === '' ? '' : ` on ${agentName}`;
  return replaceControlChars(
    `${task.task_id.value}  ${ownerOrFrameworkName(row)}  ${taskStateLabel(task.state)}${hostText}`,
  );
}

export function alreadyTerminatedText(rows: readonly TaskRow[]): string {
  const only = rows.length === 1 ? rows[0] : undefined;
  if (only === undefined) return 'All marked tasks have already terminated.';
  return `${replaceControlChars(only.task.task_id.value)} has already terminated: ${taskStateLabel(only.task.state)}.`;
}

export function clusterLabel({ model }: ScreenContext): string {
  return replaceControlChars(model.cluster.name === '' ? 'this cluster' : model.cluster.name);
}
