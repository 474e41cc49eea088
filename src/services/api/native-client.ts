/** The client of `/mesoctl/v2`. It imports only the types of the schemas, so that commands start without zod. */
import { isNotFound } from '../../base/error.js';
import type {
  ActionRequest,
  ApplyRequest,
  ApplyResponse,
  ChangeResponse,
  PlanRequest,
  PlanResponse,
  RunRequest,
} from './changes.js';
import type { SchedulerConnection, SchedulerRequest } from './connection/scheduler-connection.js';
import type { ProjectResource, ProjectSummary, ReleaseResource } from './projects.js';
import type { AppResource, InfoResource, JobResource } from './resources.js';
import { lacksNativeApi } from './services-error.js';
import { MAX_WAIT_MS } from './wait-parameter.js';

export const NATIVE_API_PATH = '/mesoctl/v2';

export interface DeleteRequest {
  readonly kind: 'project' | 'app' | 'job';
  readonly name: string;
  /** Also deletes the data of a project's volumes. */
  readonly volumes?: boolean | undefined;
}

export interface ReadRequest {
  readonly name: string;
  /** How long the scheduler may delay the response while the verdict is pending. It is capped at one minute. */
  readonly waitMs?: number | undefined;
}

export interface AppReadRequest extends ReadRequest {
  /** Selects the verdict of the change that created this version. */
  readonly version?: string | undefined;
}

/** Selects a release by its number and the `name` of its project. */
export interface ReleaseReadRequest extends ReadRequest {
  readonly number: number;
}

/**
 * Methods reject with a MesoError that has the code and `details` of the API's error. A change is applied at most once,
 * even if it is resent during a failover. Warnings without a path also go to the connection's `onWarning`.
 */
export interface NativeClient {
  /**
   * Returns the scheduler's version and features. The features include `releases` once the cluster can store projects.
   */
  info(signal: AbortSignal): Promise<InfoResource>;
  /** Lists the projects, fetching all pages. */
  projects(signal: AbortSignal): Promise<readonly ProjectSummary[]>;
  /**
   * Reads a project. Like `releases`, `release`, `app` and `job`, it resolves to undefined if the object does not
   * exist.
   */
  project(request: ReadRequest, signal: AbortSignal): Promise<ProjectResource | undefined>;
  /** Returns a project's history, newest first. */
  releases(name: string, signal: AbortSignal): Promise<readonly ReleaseResource[] | undefined>;
  release(request: ReleaseReadRequest, signal: AbortSignal): Promise<ReleaseResource | undefined>;
  app(request: AppReadRequest, signal: AbortSignal): Promise<AppResource | undefined>;
  job(request: ReadRequest, signal: AbortSignal): Promise<JobResource | undefined>;
  /** Dry run of `apply`: returns what would change, and rejects if `apply` would. */
  plan(request: PlanRequest, signal: AbortSignal): Promise<PlanResponse>;
  apply(request: ApplyRequest, signal: AbortSignal): Promise<ApplyResponse>;
  act(request: ActionRequest, signal: AbortSignal): Promise<ChangeResponse>;
  /** Deletes an object. Deleting an app cancels its deployment, and deleting a job stops its runs. */
  delete(request: DeleteRequest, signal: AbortSignal): Promise<ChangeResponse>;
  submitRun(request: RunRequest, signal: AbortSignal): Promise<ChangeResponse>;
}

/**
 * Returns a client that repeats a call on the `loadFallback` client if the scheduler lacks `/mesoctl/v2`. Every call
 * tries `client` first, because a different scheduler version can take over during an upgrade. A change with an unknown
 * outcome never falls back, because it fails with OUTCOME_UNKNOWN rather than a 404.
 */
export function withFallback(client: NativeClient, loadFallback: () => Promise<NativeClient>): NativeClient {
  const call = <Result>(send: (client: NativeClient) => Promise<Result>) =>
    send(client).catch(async (error) => {
      if (!lacksNativeApi(error)) throw error;
      return send(await loadFallback());
    });
  return {
    info: (signal) => call((one) => one.info(signal)),
    projects: (signal) => call((one) => one.projects(signal)),
    project: (request, signal) => call((one) => one.project(request, signal)),
    releases: (name, signal) => call((one) => one.releases(name, signal)),
    release: (request, signal) => call((one) => one.release(request, signal)),
    app: (request, signal) => call((one) => one.app(request, signal)),
    job: (request, signal) => call((one) => one.job(request, signal)),
    plan: (request, signal) => call((one) => one.plan(request, signal)),
    apply: (request, signal) => call((one) => one.apply(request, signal)),
    act: (request, signal) => call((one) => one.act(request, signal)),
    delete: (request, signal) => call((one) => one.delete(request, signal)),
    submitRun: (request, signal) => call((one) => one.submitRun(request, signal)),
  };
}

interface Page<Item> {
  readonly items: readonly Item[];
  readonly next?: string;
}

export class HttpNativeClient implements NativeClient {
  constructor(private readonly connection: SchedulerConnection) {}

  info(signal: AbortSignal): Promise<InfoResource> {
    return this.#request({ path: 'info' }, signal);
  }

  async projects(signal: AbortSignal): Promise<readonly ProjectSummary[]> {
    const projects: ProjectSummary[] = [];
    for (let query = ''; ;) {
      const { items, next } = await this.#request<Page<ProjectSummary>>({ path: `projects${query}` }, signal);
      projects.push(...items);
      if (next === undefined) return projects;
      query = `?after=${encodeURIComponent(next)}`;
    }
  }

  project(request: ReadRequest, signal: AbortSignal): Promise<ProjectResource | undefined> {
    return this.#read('projects', request, signal);
  }

  async releases(name: string, signal: AbortSignal): Promise<readonly ReleaseResource[] | undefined> {
    return (await this.#read<Page<ReleaseResource>>('releases', { name }, signal))?.items;
  }

  release({ name, number, waitMs }: ReleaseReadRequest, signal: AbortSignal): Promise<ReleaseResource | undefined> {
    return this.#read(`releases/${encodeURIComponent(name)}`, { name: String(number), waitMs }, signal);
  }

  app(request: AppReadRequest, signal: AbortSignal): Promise<AppResource | undefined> {
    return this.#read('apps', request, signal);
  }

  job(request: ReadRequest, signal: AbortSignal): Promise<JobResource | undefined> {
    return this.#read('jobs', request, signal);
  }

  plan(json: PlanRequest, signal: AbortSignal): Promise<PlanResponse> {
    return this.#request({ path: 'plan', json, isReadOnly: true }, signal);
  }

  apply(json: ApplyRequest, signal: AbortSignal): Promise<ApplyResponse> {
    return this.#request({ path: 'apply', json }, signal);
  }

  act(json: ActionRequest, signal: AbortSignal): Promise<ChangeResponse> {
    return this.#request({ path: 'actions', json, isReadOnly: 'dry_run' in json && json.dry_run === true }, signal);
  }

  delete({ kind, name, volumes }: DeleteRequest, signal: AbortSignal): Promise<ChangeResponse> {
    const path = `${kind}s/${encodeURIComponent(name)}${volumes ? '?volumes=true' : ''}`;
    return this.#request({ path, method: 'DELETE' }, signal);
  }

  submitRun(json: RunRequest, signal: AbortSignal): Promise<ChangeResponse> {
    return this.#request({ path: 'runs', json }, signal);
  }

  async #read<Resource>(
    collection: string,
    { name, version, waitMs: wantedMs = 0 }: AppReadRequest,
    signal: AbortSignal,
  ): Promise<Resource | undefined> {
    const waitMs = Math.min(Math.ceil(wantedMs), MAX_WAIT_MS);
    const query = new URLSearchParams({ ...(version && { version }), ...(waitMs > 0 && { wait: `${waitMs}ms` }) });
    try {
      return await this.#request({ path: `${collection}/${encodeURIComponent(name)}?${query}`, waitMs }, signal);
    } catch (error) {
      if (isNotFound(error) && !lacksNativeApi(error)) return undefined;
      throw error;
    }
  }

  async #request<Response>(request: SchedulerRequest, signal: AbortSignal): Promise<Response> {
    const path = `${NATIVE_API_PATH}/${request.path}`;
    return (await this.connection.request({ ...request, path }, signal)) as Response;
  }
}
