/**
 * The app and job subscriptions of the web UI protocol (`protocol.ts`). Their data comes from the services scheduler,
 * requested with the browser user's credentials. Types only, shared by browser and master.
 */
import type {
  AppDetail,
  AppLogTask,
  AppRow,
  JobDetail,
  JobRow,
  ListedProject,
  OverviewList,
  ProjectDetail,
  QueueRow,
} from '../fields/services/service-rows.js';

interface ServicesPayloadBase {
  /** Whether the cluster has a services scheduler. If `none`, the other fields are meaningless. */
  readonly services: 'here' | 'none';
  /** Error message of the latest request to the scheduler. Empty if it succeeded. */
  readonly error: string;
}

export interface ProjectsPayload extends ServicesPayloadBase, OverviewList<ListedProject> {}

export interface ProjectPayload extends ServicesPayloadBase {
  /** Null if the project does not exist. */
  readonly found: ProjectDetail | null;
}

export interface AppsSubscriptionRequest {
  readonly part: 'apps';
  /** Filter by a substring of the app ID or state. Empty matches all apps. */
  readonly text: string;
  /** Number of rows requested, capped at `MAX_TABLE_ROWS`. */
  readonly count: number;
}

export interface AppsPayload extends ServicesPayloadBase {
  /** Number of apps that the user may see. */
  readonly total: number;
  /** Number of apps whose desired instances are all ready. */
  readonly complete: number;
  /** Number of apps that match the request's `text` filter. */
  readonly fitting: number;
  /** The matching apps, problems first. */
  readonly rows: readonly AppRow[];
}

export interface AppSubscriptionRequest {
  readonly part: 'app';
  /** The app ID, such as `/shop/web`. */
  readonly app: string;
}

export interface AppPayload extends ServicesPayloadBase, Omit<AppDetail, 'row'> {
  /** The app's row. Null if the app does not exist. */
  readonly row: AppRow | null;
  /** Total number of instances. `rows` contains at most `MAX_TABLE_ROWS` of them. */
  readonly instanceCount: number;
  /** The URLs of the app's routes that a browser can open. */
  readonly urls: readonly string[];
}

/** Subscribes to the merged logs of an app. The agents authorize each read, as for the log of one task. */
export interface AppLogSubscriptionRequest {
  readonly part: 'appLog';
  readonly app: string;
  /** The `logTasks` of the app's payload. */
  readonly tasks: readonly AppLogTask[];
  /** Undefined selects both streams. */
  readonly file?: 'stdout' | 'stderr' | undefined;
}

export interface JobsPayload extends ServicesPayloadBase {
  readonly total: number;
  /** Up to `MAX_TABLE_ROWS` jobs, starting with those whose last run failed. */
  readonly rows: readonly JobRow[];
  readonly queue: OverviewList<QueueRow>;
}

export interface JobSubscriptionRequest {
  readonly part: 'job';
  readonly job: string;
}

export interface JobPayload extends ServicesPayloadBase, Omit<JobDetail, 'row'> {
  /** The job's row. Null if the job does not exist. */
  readonly row: JobRow | null;
}
