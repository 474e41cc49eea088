/** Implements `job list`, which shows jobs whose last run failed first. */
import { withinTimeout } from '../cluster/session.js';
import { printList, type ServicesListFlags } from '../services/print-list.js';
import { JOB_COLUMNS, type JobRow, jobRows, jobToJson } from './job-json.js';

export function listJobs(flags: ServicesListFlags): Promise<void> {
  return printList<JobRow>(
    {
      columns: JOB_COLUMNS,
      fetchRows: async ({ cluster, services }) =>
        jobRows(await withinTimeout(cluster.timeoutMs, 'the list of jobs', (signal) => services.jobs(signal))),
      nameOf: ({ report }) => report.spec.id,
      recordOf: ({ report }) => jobToJson(report),
      empty: { text: 'No jobs yet.', hint: 'Try: mesoctl job schedule report --cron "0 2 * * *" -- ./report' },
      explain: 'mesoctl why job',
    },
    flags,
  );
}
