/** The app and job topics that a screen can subscribe to, and the updates that it receives. */

import type { ProjectSummary } from '../../services/api/projects.js';
import type { AppReport, JobReport } from '../../services/api/reports.js';
import type { RunMember } from '../../services/records/jobs.js';
import { toListedProject } from '../fields/services/project-rows.js';
import { appDetail, jobDetail } from '../fields/services/service-details.js';
import {
  type ListedApp,
  type ListedJob,
  toListedApp,
  toListedJob,
  toProjectGroup,
} from '../fields/services/service-fields.js';
import type { AppDetail, JobDetail, ProjectDetail, QueueRow } from '../fields/services/service-rows.js';

export interface WorkloadRef {
  readonly kind: 'project' | 'app' | 'job';
  readonly id: string;
}

export type ServicesTopic = { readonly kind: 'apps' | 'jobs' | 'queue' } | WorkloadRef;

/** Keys of removed rows. `others` means every row that is absent from this update. */
type RemovedKeys = readonly string[] | 'others';

export interface RowsUpdate<R> {
  readonly rows: readonly R[];
  readonly removed: RemovedKeys;
}

export type ServicesUpdate =
  /** The cluster has no services scheduler. */
  | { readonly kind: 'none' }
  /** A request to the scheduler is still pending and is taking longer than expected. */
  | { readonly kind: 'slow' }
  | { readonly kind: 'failed'; readonly reason: string }
  | ({ readonly kind: 'apps' } & RowsUpdate<ListedApp>)
  | ({ readonly kind: 'jobs' } & RowsUpdate<ListedJob>)
  | ({ readonly kind: 'queue' } & RowsUpdate<QueueRow>)
  /** The details of one app. `found` is undefined if the app does not exist. */
  | { readonly kind: 'app'; readonly found: AppDetail<ListedApp> | undefined }
  | { readonly kind: 'project'; readonly found: ProjectDetail | undefined }
  | { readonly kind: 'job'; readonly found: JobDetail<ListedJob> | undefined };

export function appListUpdate(
  apps: readonly AppReport[],
  removed: RemovedKeys,
  frameworkId: string | undefined,
  projects: readonly ProjectSummary[] = [],
): ServicesUpdate {
  const members = new Map(projects.map(({ name }): [string, ListedApp[]] => [name, []]));
  const others: ListedApp[] = [];
  for (const app of apps) (members.get(app.project ?? '') ?? others).push(toListedApp(app, frameworkId));
  const groups = projects.flatMap((one) => toProjectGroup(toListedProject(one), members.get(one.name) ?? []));
  return { kind: 'apps', rows: [...groups, ...others], removed };
}

export function jobListUpdate(
  jobs: readonly JobReport[],
  removed: RemovedKeys,
  frameworkId: string | undefined,
): ServicesUpdate {
  return { kind: 'jobs', rows: jobs.map((job) => toListedJob(job, frameworkId)), removed };
}

export function appDetailUpdate(
  app: AppReport | undefined,
  frameworkId: string | undefined,
  loaded: Pick<AppDetail, 'explanation' | 'versions'> = { explanation: null, versions: [] },
): ServicesUpdate {
  return { kind: 'app', found: app && { ...appDetail(app, frameworkId, loaded), row: toListedApp(app, frameworkId) } };
}

export function jobDetailUpdate(
  job: JobReport | undefined,
  frameworkId: string | undefined,
  explanation: JobDetail['explanation'] = null,
  members: readonly RunMember[] = [],
): ServicesUpdate {
  return {
    kind: 'job',
    found: job && { ...jobDetail(job, frameworkId, explanation, members), row: toListedJob(job, frameworkId) },
  };
}
