/** Implements `framework show`: prints a framework's connection state, resources and newest tasks. */

import { formatCount } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { type DetailSection, tableSection, timeSpan } from '../../../views/fields/details/details.js';
import { frameworkDetails } from '../../../views/fields/details/framework.js';
import {
  type FrameworkFindMatch,
  frameworkDetailRecord,
  frameworkRow,
} from '../../../views/fields/entities/framework-detail.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { FRAMEWORK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import { type ShowContext, type ShowFlags, type ShowOutput, showEntity } from './show-one.js';

/** The task and offer data that `framework show` displays. */
export interface FrameworkTasksAndOffers {
  /** The newest tasks, live ones first. */
  readonly tasks: readonly Response_Match[];
  /** Number of live tasks plus retained completed tasks. */
  readonly taskTotal: number;
  readonly oldestOfferAt: number | undefined;
}

const TASKS_SHOWN = 10;
const MAX_OFFERS = 100;

export function showFramework(reference: string, flags: ShowFlags): Promise<void> {
  return showEntity(FRAMEWORK_REFERENCE_KIND, reference, flags, async (match, context) =>
    describeFramework(
      match as FrameworkFindMatch,
      await fetchTasksAndOffers(match as FrameworkFindMatch, context),
      context.now,
    ),
  );
}

async function fetchTasksAndOffers(
  { framework }: FrameworkFindMatch,
  context: ShowContext,
): Promise<FrameworkTasksAndOffers> {
  const { client } = context.session;
  const scope = { reference: '', framework_id: framework.framework_id };
  const { signal } = context;
  const [tasks, offers] = await Promise.all([
    client.find({ kind: 'TASKS', limit: TASKS_SHOWN, ...scope }, { signal }),
    client.find({ kind: 'OFFERS', limit: MAX_OFFERS, ...scope }, { signal }),
  ]);
  const made = (offers.matches ?? []).flatMap(({ offer }) => (offer === undefined ? [] : [offer.made_at]));
  return {
    tasks: tasks.matches ?? [],
    taskTotal: tasks.total,
    oldestOfferAt: made.length === 0 ? undefined : Math.min(...made),
  };
}

export function describeFramework(
  match: FrameworkFindMatch,
  related: FrameworkTasksAndOffers,
  now: number,
): ShowOutput {
  const id = match.framework.framework_id.value;
  const details = frameworkDetails(frameworkRow(match.framework, related.oldestOfferAt), match);
  return {
    id,
    record: () => frameworkDetailRecord(match, related.oldestOfferAt),
    text: () => formatDetails({ ...details, sections: [taskSection(related), ...details.sections] }, now),
    next: [
      sh`mesoctl task list --filter framework_id==${id}`,
      ...(match.framework.state === 'COMPLETED' ? [] : [sh`mesoctl framework teardown ${id}`]),
    ],
  };
}

function taskSection({ tasks, taskTotal }: FrameworkTasksAndOffers): DetailSection {
  const rows = tasks.flatMap(({ task, agent }) =>
    task ? [[task.task_id.value, taskStateLabel(task.state), timeSpan(task.since, 'age'), agent?.hostname ?? '']] : [],
  );
  const note = taskTotal > rows.length ? `${rows.length} of ${formatCount(taskTotal)}` : undefined;
  return tableSection('Tasks', ['Task', 'State', 'Since', 'Host'], rows, note);
}
