/** Implements `task show`: prints a task's state, termination cause, resources and status history. */

import { sh } from '../../../base/text/shell-word.js';
import { taskDetails } from '../../../views/fields/details/task.js';
import {
  type TaskFindMatch,
  taskDetailRecord,
  taskNeverStarted,
  taskRow,
  taskSandboxPath,
} from '../../../views/fields/entities/task-detail.js';
import { isTerminal } from '../../../wire/task-state.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { TASK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import { findTaskDownloadProgress } from '../../shared/tasks/fetch-progress.js';
import { type ShowFlags, type ShowOutput, showEntity } from './show-one.js';

export function showTask(reference: string, flags: ShowFlags): Promise<void> {
  return showEntity(TASK_REFERENCE_KIND, reference, flags, async (match, { now, session, signal }) => {
    const task = match as TaskFindMatch;
    return describeTask({ ...task, fetching: await findTaskDownloadProgress(task, session.client, signal) }, now);
  });
}

export function describeTask(match: TaskFindMatch, now: number): ShowOutput {
  const id = match.task.task_id.value;
  const host = match.agent?.hostname;
  return {
    id,
    record: () => taskDetailRecord(match, now),
    text: () => formatDetails(taskDetails(taskRow(match, now), match), now),
    next: [
      ...(taskSandboxPath(match) === undefined || taskNeverStarted(match.task) ? [] : [sh`mesoctl task logs ${id}`]),
      ...(isTerminal(match.task.state) ? [] : [sh`mesoctl task kill ${id}`]),
      ...(host === undefined ? [] : [sh`mesoctl agent show ${host}`]),
    ],
  };
}
