/** Subscriptions for the job list and for one job with its runs. */

import { jobDetail, jobRow } from '../facts/app-rows.js';
import { compareJobs } from '../facts/job.js';
import type { JobPart, JobRequest, JobsPart } from '../web/apps-protocol.js';
import { MOST_ROWS } from '../web/protocol.js';
import { FrameworkName, servicesPart } from './ask-services.js';
import type { LivePart, TabWorld } from './live-part.js';
import { keepEqual } from './part-changes.js';

const NO_JOBS: JobsPart = { services: 'here', error: '', total: 0, rows: [] };
const NO_JOB: JobPart = { services: 'here', error: '', row: null, role: '', program: '', rows: [] };

export function jobsPart(world: TabWorld): LivePart {
  const framework = new FrameworkName();
  return servicesPart<JobsPart>(world, NO_JOBS, async ({ before, services, signal }) => {
    const jobs = await services.jobs(signal);
    if (jobs.length === 0) return NO_JOBS;
    const frameworkId = await framework.of(services, signal);
    const shown = jobs.toSorted(compareJobs).slice(0, MOST_ROWS);
    const rows = shown.map((job) => jobRow(job, frameworkId));
    return { ...NO_JOBS, total: jobs.length, rows: keepEqual(before?.rows ?? [], rows) };
  });
}

export function jobPart(world: TabWorld, { job: id }: JobRequest): LivePart {
  const framework = new FrameworkName();
  return servicesPart<JobPart>(world, NO_JOB, async ({ before, services, signal }) => {
    const report = await services.job(id, signal);
    if (report === undefined) return NO_JOB;
    const detail = jobDetail(report, await framework.of(services, signal));
    return { ...NO_JOB, ...detail, rows: keepEqual(before?.rows ?? [], detail.rows.slice(0, MOST_ROWS)) };
  });
}
