/** Implements `job queue`, which lists the waiting runs, and `job priority`, which changes their order. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { queueRow } from '../../../views/fields/services/app-rows.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import { ALL_RUNS_COLUMNS, QUEUE_COLUMNS } from '../../../views/fields/services/service-fields.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { Response } from '../../../wire/gen/mesoctl-api.js';
import type { LaunchedTask } from '../../../wire/gen/mesoctl-claims.js';
import { confirm } from '../../shared/input/confirm.js';
import { createListPrinter, printList, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { keptResourcesToJson, printKeptResources } from '../../shared/output/kept-resources.js';
import { resolveOutputFormat } from '../../shared/output/output-format.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { fetchLaunchedTasks } from './account-work.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobToJson, queuedRunToJson } from './job-json.js';
import { LAUNCHED_TASK_COLUMNS, launchedTaskToJson, printLaunchedTasks, toLaunchedTaskRow } from './launched-tasks.js';
import { fetchOwnerFilter, type OwnerFilter, type OwnerFlags } from './own-account.js';
import { resolveWholeJobs } from './resolve-job.js';

const CLAIMS_TIMEOUT_MS = 2_000;

type QueueFlags = ServicesListFlags & OwnerFlags & { readonly all?: boolean };

export function listQueue(role: string | undefined, flags: QueueFlags): Promise<void> {
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const { all = false } = flags;
    const format = resolveOutputFormat(flags);
    const hasRecords = format === 'json' || format === 'yaml';
    // What the master adds is shown only in records and in the footers of a terminal.
    const usesMaster = hasRecords || console.columns !== undefined;
    const early = all && usesMaster ? fetchClaims(cluster, true) : undefined;
    const queue = await withinTimeout(cluster.timeoutMs, 'the queue', (signal) =>
      services.queue({ all, role }, signal),
    );
    if (queue === undefined || (all && !queue.all))
      throw new MesoError(
        'REFUSED',
        `the built-in scheduler is too old to list ${all ? 'all active runs' : 'its queue'}: upgrade the masters first`,
      );
    const state = all ? 'active' : 'waiting';
    const isSelected = await fetchOwnerFilter(flags, session);
    const rows = queue.rows
      .filter(({ account }) => isSelected(account))
      .map((queued, index) => ({ ...queueRow(queued, index), queued }));
    const isWaiting = rows.some(({ queued }) => queued.reason !== undefined);
    const claims = await (early ?? (isWaiting && usesMaster ? fetchClaims(cluster, false) : undefined));
    const kept = (isWaiting && claims?.kept) || [];
    const launched = selectLaunched(claims?.launched_tasks?.tasks, role, isSelected);
    const kept_for_replacements = keptResourcesToJson(kept);
    // Positions count within a role, so they would be ambiguous without it.
    const showsRole = flags.columns !== undefined || rows.some((row) => row.role !== rows[0]?.role);
    const print = createListPrinter<(typeof rows)[number]>(
      {
        columns: (all ? ALL_RUNS_COLUMNS : QUEUE_COLUMNS).filter(({ key }) => showsRole || key !== 'role'),
        optionalColumns: { label: ({ label }) => label !== '' },
        nameOf: ({ name }) => name,
        recordOf: ({ index, queued }) => ({
          ...queuedRunToJson(queued),
          kept_for_replacements,
          // Only the first record has them, because the output would otherwise grow with the product of both lists.
          launched_tasks: all ? (index === 0 ? launched : []).map(launchedTaskToJson) : undefined,
        }),
        empty: {
          text: flags.mine
            ? `None of your runs is ${state}.`
            : `No run${flags.account ? ` of ${flags.account}` : ''} is ${state}.`,
          hint: 'Try: mesoctl job list',
        },
        explain: 'mesoctl why job',
      },
      flags,
    );
    await print(rows, session);
    printLaunchedTasks(launched, session);
    printKeptResources(kept, console);
    if (hasRecords && rows.length === 0 && launched.length > 0)
      console.printMessage('To list the active tasks of task launch, add --launched instead of --all.');
  });
}

/** Implements `job queue --launched`. */
export function listLaunchedTasks(role: string | undefined, flags: QueueFlags): Promise<void> {
  return printList(
    {
      columns: LAUNCHED_TASK_COLUMNS,
      fetchRows: async (session) => {
        const tasks = await fetchLaunchedTasks(session.cluster);
        if (tasks === undefined)
          throw new MesoError('REFUSED', 'cannot use --launched: the leader is older than 0.5.0. Upgrade the masters');
        return selectLaunched(tasks, role, await fetchOwnerFilter(flags, session)).map(toLaunchedTaskRow);
      },
      nameOf: ({ task_id }) => task_id.value,
      recordOf: launchedTaskToJson,
      empty: { text: 'No task of task launch is active.', hint: 'Try: mesoctl job queue --all' },
    },
    flags,
  );
}

function selectLaunched(tasks: readonly LaunchedTask[] = [], role: string | undefined, isSelected: OwnerFilter) {
  return tasks.filter((task) => (role ?? task.role) === task.role && isSelected(task.account));
}

/** A failure does not prevent the list, which comes from the scheduler. */
function fetchClaims({ client, timeoutMs }: ClusterSession, launched_tasks: boolean): Promise<Response | undefined> {
  return withinTimeout(Math.min(timeoutMs, CLAIMS_TIMEOUT_MS), 'the list of claims', (signal) =>
    client.callExtension({ type: 'LIST_CLAIMS', list_claims: { launched_tasks } }, { signal }),
  ).catch(() => undefined);
}

/** Sets the priority of a job, or of a label's active jobs. Returns the exit status. */
export function setJobPriority(name: string, priority: number, flags: JobDeleteFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const jobs = await resolveWholeJobs(name, session, NON_DESTRUCTIVE);
    const busy = jobs.filter(({ runs }) => runs.some(isRunActive));
    const ids = (busy.length > 0 ? busy : [jobs[0]]).map(({ spec }) => spec.id);
    const question = { text: `Set the priority of ${ids.length} jobs?`, items: ids, hasDryRun: false };
    const options = { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm };
    if (ids.length > 1 && !(await confirm(question, options, { console, context: cluster.context }))) return 1;
    for (const id of ids) {
      const report = await send(session, (signal) => services.setJobPriority(id, priority, signal));
      const active = report.runs.filter(isRunActive).length;
      const job = ids.length > 1 ? id : name;
      const subject = active === 0 ? `${job} has` : `${job} and its ${formatCountWithNoun(active, 'active run')} have`;
      const isStored = report.spec.run.priority === priority;
      console.printMessage(
        isStored
          ? `${subject} priority ${priority}.`
          : `The active runs of ${job} have priority ${priority}. Later runs keep to the maximum.`,
      );
      if (flags.json) await console.print(`${JSON.stringify(jobToJson(report))}\n`);
    }
    return 0;
  });
}
