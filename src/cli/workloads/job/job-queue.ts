/** Implements `job queue`, which lists the waiting runs, and `job priority`, which changes their order. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { queueRow } from '../../../views/fields/services/app-rows.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import { QUEUE_COLUMNS } from '../../../views/fields/services/service-fields.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { type ServicesSessionFlags, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { jobToJson, queuedRunToJson } from './job-json.js';
import { findJob } from './job-name.js';
import { fetchOwnerFilter } from './own-account.js';

export function listQueue(
  role: string | undefined,
  flags: ServicesListFlags & { readonly mine?: boolean },
): Promise<void> {
  return withServicesSession(flags, async (session) => {
    const { cluster, services } = session;
    const queue = await withinTimeout(cluster.timeoutMs, 'the queue', (signal) => services.queue({ role }, signal));
    if (queue === undefined)
      throw new MesoError('REFUSED', 'the services scheduler is too old to list its queue: upgrade the masters first');
    const isSelected = await fetchOwnerFilter(flags, session);
    const rows = queue.rows
      .filter(({ account }) => isSelected(account))
      .map((queued, index) => ({ ...queueRow(queued, index), queued }));
    // Positions count within a role, so they would be ambiguous without it.
    const showsRole = flags.columns !== undefined || rows.some((row) => row.role !== rows[0]?.role);
    const print = createListPrinter<(typeof rows)[number]>(
      {
        columns: QUEUE_COLUMNS.filter(({ key }) => showsRole || key !== 'role'),
        nameOf: ({ name }) => name,
        recordOf: ({ queued }) => queuedRunToJson(queued),
        empty: {
          text: flags.mine ? 'None of your runs is waiting.' : 'No run is waiting.',
          hint: 'Try: mesoctl job list',
        },
        explain: 'mesoctl why job',
      },
      flags,
    );
    await print(rows, session);
  });
}

export function setJobPriority(
  name: string,
  priority: number,
  flags: ServicesSessionFlags & { readonly json: boolean },
): Promise<void> {
  return withServicesSession(flags, async ({ cluster, console, services }) => {
    const report = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) =>
      services.setJobPriority(findJob(await services.jobs(signal), name).spec.id, priority, signal),
    );
    const active = report.runs.filter(isRunActive).length;
    const subject = active === 0 ? `${name} has` : `${name} and its ${formatCountWithNoun(active, 'active run')} have`;
    console.printMessage(`${subject} priority ${priority}.`);
    if (flags.json) await console.print(`${JSON.stringify(jobToJson(report))}\n`);
  });
}
