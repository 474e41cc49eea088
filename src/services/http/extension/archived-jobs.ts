/** `GET /mesoctl/v1/archived-jobs`. `ArchivedJobsQuery` describes its parameters. */

import type { ApiRequest } from '../api-request.js';
import { waitForArchive } from '../archive-wait.js';
import { pageReply } from '../pages.js';
import type { Reply } from '../reply.js';
import { buildJobListEntry, isOwnSubmission } from './jobs.js';
import { VisibleQueue } from './queue.js';

const JOBS_PER_PAGE = 2_000;

export async function listArchivedJobs(request: ApiRequest): Promise<Reply> {
  const { permissions, query, services } = request;
  const unavailable = await waitForArchive(services);
  if (unavailable !== undefined) return unavailable;
  const { jobs } = services;
  const label = query.get('label');
  const selected = [...jobs.archive.entries.values()].filter(
    (entry) => label === null || (entry.label === label && isOwnSubmission(request, { submission: entry })),
  );
  const last = request.flag('latest') ? selected.findLast((entry) => permissions.maySeeOwner(entry)) : undefined;
  const since = (last && jobs.runsOf(last.id)[0]?.dueAt) ?? 0;
  const queue = new VisibleQueue(request);
  return pageReply(
    { after: query.get('after') ?? undefined, limit: JOBS_PER_PAGE },
    {
      items: selected,
      keyOf: ({ id }) => id,
      isVisible: (entry) => (entry === last || entry.endedAt >= since) && permissions.maySeeOwner(entry),
      toResource({ id }) {
        // The job can be evicted while the page is written.
        const job = jobs.findJob(id);
        return job && buildJobListEntry(request, job, queue);
      },
    },
  );
}
