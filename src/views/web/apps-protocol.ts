/**
 * What a tab is told of apps and jobs: the part of the protocol (`protocol.ts`) that services answer, in the name of whoever has the tab
 * open. Types for both sides, no code.
 */
import type { AppDetail, AppRow, JobDetail, JobRow } from '../facts/service-rows.js';

interface FromServices {
  /** `none`: nothing runs apps in this cluster; the rest says nothing then. */
  readonly services: 'here' | 'none';
  /** Why they could not be asked; '' if they were. */
  readonly error: string;
}

export interface AppsRequest {
  readonly part: 'apps';
  /** A part of an id or a state; '': all. */
  readonly text: string;
  /** Rows wanted, at most `MOST_ROWS`. */
  readonly count: number;
}

export interface AppsPart extends FromServices {
  /** All that may be seen. */
  readonly total: number;
  /** That have as many instances ready as are wanted. */
  readonly complete: number;
  /** That `text` fits. */
  readonly fitting: number;
  /** Problems first. */
  readonly rows: readonly AppRow[];
}

export interface AppRequest {
  readonly part: 'app';
  /** `/shop/web` */
  readonly app: string;
}

export interface AppPart extends FromServices, Omit<AppDetail, 'row'> {
  /** null: there is none. */
  readonly row: AppRow | null;
  /** `rows` has at most `MOST_ROWS` of them. */
  readonly instanceCount: number;
}

export interface JobsPart extends FromServices {
  readonly total: number;
  /** Those whose last run failed first; at most `MOST_ROWS`. */
  readonly rows: readonly JobRow[];
}

export interface JobRequest {
  readonly part: 'job';
  readonly job: string;
}

export interface JobPart extends FromServices, Omit<JobDetail, 'row'> {
  /** null: there is none. */
  readonly row: JobRow | null;
}
