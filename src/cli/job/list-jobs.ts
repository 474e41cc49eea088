/** Implements `job list`, which shows jobs whose last run failed first. */

import type { JobReport } from '../../services/api/reports.js';
import { compareJobs } from '../../views/fields/services/job.js';
import { JOB_COLUMNS, type ListedJob, toListedJob } from '../../views/fields/services/service-fields.js';
import { withinTimeout } from '../cluster/session.js';
import { printList, type ServicesListFlags } from '../services/print-list.js';
import { jobToJson } from './job-json.js';

export function listJobs(flags: ServicesListFlags): Promise<void> {
  return printList<ListedJob & { readonly report: JobReport }>(
    {
      columns: JOB_COLUMNS,
      fetchRows: async ({ cluster, services }) => {
        const reports = await withinTimeout(cluster.timeoutMs, 'the list of jobs', (signal) => services.jobs(signal));
        return reports.toSorted(compareJobs).map((report) => ({ ...toListedJob(report, undefined), report }));
      },
      nameOf: ({ report }) => report.spec.id,
      recordOf: ({ report }) => jobToJson(report),
      empty: { text: 'No jobs yet.', hint: 'Try: mesoctl job schedule report --cron "0 2 * * *" -- ./report' },
      explain: 'mesoctl why job',
    },
    flags,
  );
}
