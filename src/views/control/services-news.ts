/** The app and job topics that a screen can subscribe to, and the updates that it receives. */
import type { AppReport, JobReport } from '../../services/http/reports.js';
import { appDetail, jobDetail } from '../facts/app-rows.js';
import { type ListedApp, type ListedJob, listedApp, listedJob } from '../facts/service-fields.js';
import type { AppDetail, JobDetail } from '../facts/service-rows.js';

export interface OneService {
  readonly kind: 'app' | 'job';
  readonly id: string;
}

export type ServicesTopic = { readonly kind: 'apps' | 'jobs' } | OneService;

/** Keys of removed rows. `others` means every row that is absent from this update. */
type Gone = readonly string[] | 'others';

export interface RowNews<R> {
  readonly rows: readonly R[];
  readonly gone: Gone;
}

export type ServicesNews =
  /** The cluster has no services scheduler. */
  | { readonly kind: 'none' }
  /** A request to the scheduler is still pending and is taking longer than expected. */
  | { readonly kind: 'slow' }
  | { readonly kind: 'failed'; readonly reason: string }
  | ({ readonly kind: 'apps' } & RowNews<ListedApp>)
  | ({ readonly kind: 'jobs' } & RowNews<ListedJob>)
  /** The details of one app. `found` is undefined if the app does not exist. */
  | { readonly kind: 'app'; readonly found: AppDetail<ListedApp> | undefined }
  | { readonly kind: 'job'; readonly found: JobDetail<ListedJob> | undefined };

export function newsOfApps(apps: readonly AppReport[], gone: Gone, frameworkId: string | undefined): ServicesNews {
  return { kind: 'apps', rows: apps.map((app) => listedApp(app, frameworkId)), gone };
}

export function newsOfJobs(jobs: readonly JobReport[], gone: Gone, frameworkId: string | undefined): ServicesNews {
  return { kind: 'jobs', rows: jobs.map((job) => listedJob(job, frameworkId)), gone };
}

export function newsOfApp(app: AppReport | undefined, frameworkId: string | undefined): ServicesNews {
  return { kind: 'app', found: app && { ...appDetail(app, frameworkId), row: listedApp(app, frameworkId) } };
}

export function newsOfJob(job: JobReport | undefined, frameworkId: string | undefined): ServicesNews {
  return { kind: 'job', found: job && { ...jobDetail(job, frameworkId), row: listedJob(job, frameworkId) } };
}
