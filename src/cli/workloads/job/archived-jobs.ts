/** Fetches the unnamed jobs that ended more than a day ago. */

import type { ArchivedJobsPage, ArchivedJobsQuery, JobReport } from '../../../services/api/reports.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';

/** Fetches all pages. The timeout applies to each. */
export async function fetchArchivedJobs(
  { cluster, services }: ServicesSession,
  filter: ArchivedJobsQuery = {},
): Promise<JobReport[]> {
  const jobs: JobReport[] = [];
  for (let after: string | undefined = ''; after !== undefined;) {
    const query = { ...filter, after };
    const page: ArchivedJobsPage = await withinTimeout(cluster.timeoutMs, 'the archived jobs', (signal) =>
      services.archivedJobs(query, signal),
    );
    jobs.push(...page.items);
    after = page.next;
  }
  return jobs;
}
