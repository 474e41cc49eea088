/** Finds and stops the work of an account that stopping its runs does not end: schedules, and the tasks of `task launch`. */

import type { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { workloadName } from '../../../base/text/format.js';
import type { JobReport } from '../../../services/api/reports.js';
import { isSuspended } from '../../../views/fields/services/job.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { LaunchedTask } from '../../../wire/gen/mesoctl-claims.js';
import { collectFailures } from '../../shared/errors/join-failures.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import type { OwnerFilter } from './own-account.js';

export interface OtherWork {
  /** The ids of the scheduled jobs. */
  readonly scheduled: readonly string[];
  readonly launched: readonly LaunchedTask[];
}

export const NO_OTHER_WORK: OtherWork = { scheduled: [], launched: [] };

const MAX_LISTED = 20;

/** Returns undefined if the leader is too old to list them. */
export async function fetchLaunchedTasks({
  client,
  timeoutMs,
}: ClusterSession): Promise<readonly LaunchedTask[] | undefined> {
  const { launched_tasks } = await withinTimeout(timeoutMs, 'the tasks of task launch', (signal) =>
    client.callExtension({ type: 'LIST_CLAIMS', list_claims: { launched_tasks: true } }, { signal }),
  );
  return launched_tasks && (launched_tasks.tasks ?? []);
}

/** Whether a schedule or its parents will start the job. */
export function isScheduled(job: JobReport): boolean {
  return !isSuspended(job) && (job.nextDueAt ?? job.spec.dependencies) !== undefined;
}

/** Omits the jobs of projects, which belong to their project and not to the account that deployed it. */
export function selectOtherWork(
  jobs: readonly JobReport[],
  tasks: readonly LaunchedTask[],
  isSelected: OwnerFilter,
): OtherWork {
  return {
    scheduled: jobs.flatMap((job) =>
      isSelected(job.account) && job.project === undefined && isScheduled(job) ? job.spec.id : [],
    ),
    launched: tasks.filter(({ account }) => isSelected(account)),
  };
}

export function describeOtherWork({ launched, scheduled }: OtherWork): readonly string[] {
  return [
    ...scheduled.map((id) => `job ${workloadName(id)}, scheduled`),
    ...launched.map(({ task_id }) => `task ${replaceControlChars(task_id.value)}, from task launch`),
  ];
}

/** Formats a heading and its indented items, of which only the first are shown. */
export function formatWorkList(heading: string, items: readonly string[]): string {
  const more = items.length > MAX_LISTED ? [`and ${items.length - MAX_LISTED} more`] : [];
  return [heading, ...items.slice(0, MAX_LISTED), ...more].join('\n  ');
}

export async function suspendJob(name: string, session: ServicesSession): Promise<void> {
  await send(session, (signal) => session.services.native.act({ kind: 'job', name, action: 'pause' }, signal));
  session.console.printMessage(`${workloadName(name)} is suspended.`);
}

/**
 * Kills tasks as `task kill` does, after the caller has obtained confirmation. Returns the exit status, and the error
 * for each framework's tasks that were not killed.
 */
export async function killLaunchedTasks(
  tasks: readonly LaunchedTask[],
  wait: boolean,
  cluster: ClusterSession,
): Promise<{ readonly status: number; readonly failures: ReadonlyMap<readonly LaunchedTask[], MesoError> }> {
  if (tasks.length === 0) return { status: 0, failures: new Map() };
  const { killTasks } = await import('../task/kill-tasks.js');
  // Standard output is reserved for the JSON of the runs.
  const print = async (text: string | Uint8Array) => cluster.console.printMessage(String(text).trimEnd());
  const session = { ...cluster, context: undefined, console: { ...cluster.console, print } };
  let status = 0;
  const failures = await collectFailures(
    groupBy(tasks, ({ framework_id }) => framework_id.value).values(),
    async (own) => {
      const options = {
        references: own.map(({ task_id }) => ({ text: task_id.value, isWhole: true })),
        framework: own[0].framework_id.value,
        filter: undefined,
        wait,
        yes: true,
        noInput: true,
        dryRun: false,
        json: false,
      };
      if (status === 0) status = await killTasks(options, session);
    },
  );
  return { status, failures };
}
