/** Handles the `e` key: opens a shell in a running task, or explains why that is not possible. */
import { isTerminal } from '../../../wire/task-state.js';
import type { TaskRow } from '../../facts/rows.js';
import { sanitize } from '../../text/width.js';
import { endedText } from './questions.js';
import type { Effect, ScreenWorld } from './screen.js';

export function openShell(row: TaskRow, world: ScreenWorld): readonly Effect[] {
  const why = world.whyNotChange();
  if (why !== undefined) return [{ kind: 'say', text: why, isBad: true }];
  const { framework_id, state, task_id } = row.task;
  if (isTerminal(state) || world.model.tables.tasks.get(row.key) === undefined)
    return [{ kind: 'say', text: endedText([row]) }];
  return [
    { kind: 'say', text: `Opening a shell in ${sanitize(task_id.value)}.` },
    { kind: 'wish', wish: { kind: 'open-shell', frameworkId: framework_id.value, taskId: task_id.value } },
  ];
}
