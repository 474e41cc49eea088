/** Implements `job queue`, which lists the waiting runs, and `job priority`, which changes their order. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { queueRow } from '../../../views/fields/services/app-rows.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import { ALL_RUNS_COLUMNS, QUEUE_COLUMNS } from '../../../views/fields/services/service-fields.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { KeptResources } from '../../../wire/gen/mesoctl-claims.js';
import { confirm } from '../../shared/input/confirm.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { keptResourcesToJson, printKeptResources } from '../../shared/output/kept-resources.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobToJson, queuedRunToJson } from './job-json.js';
import { fetchOwnerFilter } from './own-account.js';
import { resolveWholeJobs } from './resolve-job.js';

const KEPT_TIMEOUT_MS = 2_000;

export function listQueue(
  role: string | undefined,
  flags: ServicesListFlags & { readonly all?: boolean; readonly mine?: boolean },
): Promise<void> {
  return withServicesSession(flags, async (session) => {
    const { cluster, services } = session;
    const { all } = flags;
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
    const kept = isWaiting ? await fetchKept(cluster) : [];
    const kept_for_replacements = keptResourcesToJson(kept);
    // Positions count within a role, so they would be ambiguous without it.
    const showsRole = flags.columns !== undefined || rows.some((row) => row.role !== rows[0]?.role);
    const print = createListPrinter<(typeof rows)[number]>(
      {
        columns: (all ? ALL_RUNS_COLUMNS : QUEUE_COLUMNS).filter(({ key }) => showsRole || key !== 'role'),
        optionalColumns: { label: ({ label }) => label !== '' },
        nameOf: ({ name }) => name,
        recordOf: ({ queued }) => ({ ...queuedRunToJson(queued), kept_for_replacements }),
        empty: {
          text: flags.mine ? `None of your runs is ${state}.` : `No run is ${state}.`,
          hint: 'Try: mesoctl job list',
        },
        explain: 'mesoctl why job',
      },
      flags,
    );
    await print(rows, session);
    printKeptResources(kept, session.console);
  });
}

/** A failure does not prevent the list, which the scheduler has already returned. */
async function fetchKept({ client, timeoutMs }: ClusterSession): Promise<readonly KeptResources[]> {
  const response = await withinTimeout(Math.min(timeoutMs, KEPT_TIMEOUT_MS), 'the list of claims', (signal) =>
    client.callExtension({ type: 'LIST_CLAIMS' }, { signal }),
  ).catch(() => undefined);
  return response?.kept ?? [];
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
