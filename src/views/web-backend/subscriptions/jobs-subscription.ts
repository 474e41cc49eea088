/** Subscriptions for the job list and for one job with its runs. */

import { jobIdOfName } from '../../../services/spec/app-id.js';
import { ServiceDetailLoader } from '../../control/service-loader.js';
import { jobRow, queueRow } from '../../fields/services/app-rows.js';
import { compareJobs } from '../../fields/services/job.js';
import { jobDetail } from '../../fields/services/service-details.js';
import type { JobPayload, JobSubscriptionRequest, JobsPayload } from '../../web/apps-protocol.js';
import { MAX_TABLE_ROWS } from '../../web/protocol.js';
import { createServicesSubscription, FrameworkIdCache, NO_WORKLOAD } from './services-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import { reuseEqualItems } from './subscription-diff.js';

const MAX_QUEUE_ROWS = 100;
const NO_JOBS: JobsPayload = { services: 'here', error: '', total: 0, rows: [], queue: { total: 0, rows: [] } };
const NO_JOB: JobPayload = {
  services: 'here',
  error: '',
  row: null,
  ...NO_WORKLOAD,
  rows: [],
  members: [],
  progress: null,
};

export function subscribeToJobs(context: BrowserClientContext): BrowserSubscription {
  const framework = new FrameworkIdCache();
  return createServicesSubscription<JobsPayload>(context, NO_JOBS, async ({ before, services, signal }) => {
    const jobs = await services.jobs(signal);
    if (jobs.length === 0) return NO_JOBS;
    const frameworkId = await framework.of(services, signal);
    const shown = jobs.toSorted(compareJobs).slice(0, MAX_TABLE_ROWS);
    const rows = shown.map((job) => jobRow(job, frameworkId));
    const waiting = await services.queue({ first: MAX_QUEUE_ROWS }, signal);
    const queue = waiting === undefined ? NO_JOBS.queue : { total: waiting.total, rows: waiting.rows.map(queueRow) };
    return { ...NO_JOBS, queue, total: jobs.length, rows: reuseEqualItems(before?.rows ?? [], rows) };
  });
}

export function subscribeToJob(
  context: BrowserClientContext,
  { job: id }: JobSubscriptionRequest,
): BrowserSubscription {
  const framework = new FrameworkIdCache();
  const loader = new ServiceDetailLoader(context);
  return createServicesSubscription<JobPayload>(context, NO_JOB, async ({ before, services, signal }) => {
    const report = await services.job(jobIdOfName(id), signal);
    if (report === undefined) return NO_JOB;
    const members = await loader.members.load(services, report.runs[0], signal);
    const detail = jobDetail(report, await framework.of(services, signal), await loader.job(report, signal), members);
    return { ...NO_JOB, ...detail, rows: reuseEqualItems(before?.rows ?? [], detail.rows.slice(0, MAX_TABLE_ROWS)) };
  });
}
