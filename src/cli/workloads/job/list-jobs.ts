/** Implements `job list`, which shows jobs whose last run failed first. */

import type { JobReport } from '../../../services/api/reports.js';
import { compareJobs, ownerOfJob } from '../../../views/fields/services/job.js';
import { JOB_COLUMNS, type ListedJob, toListedJob } from '../../../views/fields/services/service-fields.js';
import { printList, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { fetchArchivedJobs } from './archived-jobs.js';
import { jobToJson } from './job-json.js';
import { fetchOwnerFilter } from './own-account.js';

export function listJobs(
  flags: ServicesListFlags & { readonly all?: boolean; readonly mine?: boolean },
): Promise<void> {
  return printList<ListedJob & { readonly report: JobReport }>(
    {
      columns: JOB_COLUMNS,
      optionalColumns: { label: ({ label }) => label !== undefined },
      fetchRows: async (session) => {
        const { cluster, services } = session;
        const isSelected = await fetchOwnerFilter(flags, session);
        const reports = await withinTimeout(cluster.timeoutMs, 'the list of jobs', (signal) => services.jobs(signal));
        // A job can move into the archive between the requests.
        const ids = new Set(reports.map(({ spec }) => spec.id));
        const archived = flags.all ? (await fetchArchivedJobs(session)).filter(({ spec }) => !ids.has(spec.id)) : [];
        return [...reports, ...archived]
          .filter((report) => isSelected(ownerOfJob(report)))
          .sort(compareJobs)
          .map((report) => ({ ...toListedJob(report, undefined), report }));
      },
      nameOf: ({ report }) => report.spec.id,
      recordOf: ({ report }) => jobToJson(report),
      empty: {
        text: flags.mine ? 'You have no jobs.' : 'No jobs yet.',
        hint: 'Try: mesoctl job schedule report --cron "0 2 * * *" -- /opt/report',
      },
      explain: 'mesoctl why job',
    },
    flags,
  );
}
