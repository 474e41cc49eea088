/** The input and output of the planner. */
import type { PlanResponse } from '../api/changes.js';
import type { AppReport } from '../api/reports.js';
import type { ReadAppOptions } from '../formats/marathon/read-app.js';
import type { Job } from '../records/jobs.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { ImageDigests } from '../spec/image-digests.js';
import type { JobSpec } from '../spec/job-spec.js';
import type { Definition } from './read-documents.js';

/** An app's report, with its tasks' hosts, the image's VOLUME paths at which they have no volume, and whether their image has a HEALTHCHECK. */
type CurrentApp = AppReport & {
  readonly hosts?: readonly string[];
  readonly unbackedVolumes?: readonly string[];
  readonly hasImageCheck?: boolean;
};

/** What the caller may see of the cluster. */
export interface PlanState {
  /** Returns the report of an app, with the contents of its files. */
  app(id: string): CurrentApp | undefined;
  /**
   * Returns a stored job. File contents are required only for the jobs in the request; of other jobs, only the
   * dependencies are read.
   */
  job(id: string): Job | undefined;
  /** Whether the app's top-level group enforces its name as the role. */
  enforcesRole(id: string): boolean;
  readonly defaults: ReadAppOptions['defaults'];
  readonly nowMs: number;
  /** True if the apps are the services of a release, which may gain and drop volumes while they run. */
  readonly isService?: boolean | undefined;
}

interface Planned extends Pick<PlanResponse['changes'][number], 'change' | 'restarts' | 'summary' | 'warnings'> {
  readonly definition: Definition;
  /** The digests to which the images are pinned. Set by `withPins`. */
  readonly imageDigests?: ImageDigests | undefined;
  /** True if an image keeps its tag and gets another digest. */
  readonly isRepinned?: true | undefined;
  /** The existing volumes of a service's project, such as `shop:data` and `shop/db:data`. */
  readonly storedVolumes?: ReadonlySet<string>;
  /** The service that this new service replaces under another name. */
  readonly renamedFrom?: AppSpec | JobSpec | undefined;
}

export interface PlannedApp extends Planned {
  readonly kind: 'app';
  readonly spec: AppSpec;
  /** The app's current report. Undefined if the app does not exist or is being deleted. */
  readonly before: CurrentApp | undefined;
}

export interface PlannedJob extends Planned {
  readonly kind: 'job';
  readonly spec: JobSpec;
  readonly before: Job | undefined;
}

export type PlannedObject = PlannedApp | PlannedJob;
