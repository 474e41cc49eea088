/** Connects to a cluster as the command line does, and offers its native API, operator API and scheduler API. */

import { userInfo } from 'node:os';
import { MesoError, type MesoErrorCode } from '../base/error.js';
import { bearer, withRelay } from '../client/access.js';
import { isSafeToRetry } from '../client/call-kinds.js';
import { chooseCluster, type ResolvedCluster } from '../client/contexts/choose-cluster.js';
import { readonlyContextMessage } from '../client/contexts/guard-context.js';
import { findCredentialSources, loadCredentials } from '../client/contexts/resolve-cluster.js';
import type { LeaderRouteOptions } from '../client/leader-route.js';
import type { Lease } from '../client/lease.js';
import { type CallOptions, OperatorClient } from '../client/operator-client.js';
import type { ApplyResponse, ChangeResponse, RunRequest } from '../services/api/changes.js';
import { lookUpSchedulerAddress, waitForSchedulerAddress } from '../services/api/connection/find-services.js';
import { withRetries } from '../services/api/connection/retries.js';
import { SchedulerConnection, type SchedulerRequest } from '../services/api/connection/scheduler-connection.js';
import type { Operation } from '../services/api/operations.js';
import type { ProjectSummary } from '../services/api/projects.js';
import type * as native from '../services/api/resources.js';
import type {
  AppDocument,
  JobDocument,
  PodDocument,
  ProjectDocument,
} from '../services/formats/native/document-schema.js';
import type * as master from '../wire/gen/master.js';
import type * as mesos from '../wire/gen/mesos.js';
import { type Api, createApi, type RequestOf, unsupportedError } from './api.js';
import { Change, LONG_POLL_MS, type LogOptions, Run, readLog } from './handles.js';
import { Scheduler, type TaskReference } from './scheduler.js';

/** Options of `connect`. Each overrides the corresponding environment variable and the saved CLI context. */
export interface ConnectOptions {
  /** Master addresses as HOST:PORT. Cannot be combined with `context`. */
  readonly masters?: string | readonly string[] | undefined;
  /** The name of a saved context. */
  readonly context?: string | undefined;
  /** The file with the cluster's CA certificates. It is reread when it changes. */
  readonly caFile?: string | undefined;
  /** An access token. It overrides `tokenFile`. */
  readonly token?: string | undefined;
  /** A file with an access token. It is reread when it changes. */
  readonly tokenFile?: string | undefined;
  /** How long a request is repeated during a failover. The default is 60 s. */
  readonly timeoutMs?: number | undefined;
}

/** The connect timeout for each master. It exceeds that of the CLI, which is too short for a busy machine. */
const CONNECT_MS = 4_000;

/** Creates a client for the cluster and login that `mesoctl` would use. It connects on the first request. */
export async function connect(options: ConnectOptions = {}): Promise<Client> {
  validateOptions(options);
  const { caFile, context, masters, timeoutMs = 60_000, token, tokenFile } = options;
  const env = { ...process.env };
  if (caFile !== undefined) env.MESOCTL_CA_FILE = caFile;
  if (tokenFile !== undefined) env.MESOCTL_TOKEN_FILE = tokenFile;
  const found = await findCredentialSources(await chooseCluster({ master: masters?.toString(), context }, env), env);
  const ca = caFile ? { path: caFile, origin: 'caFile' } : found.ca;
  const file = tokenFile ? { path: tokenFile, origin: 'tokenFile' } : found.token;
  const cluster = await loadCredentials({ ...found, ca, token: token === undefined ? file : undefined });
  // Import the API schemas lazily, because they are slow to load and the protocol clients do not need them.
  const { OPERATIONS } = await import('../services/api/operations.js');
  return new Client(token === undefined ? cluster : withToken(cluster, token), OPERATIONS, timeoutMs);
}

/** Throws BAD_INPUT for invalid options, which would otherwise silently select the current context or its login. */
function validateOptions(options: ConnectOptions): void {
  const known = ['masters', 'context', 'caFile', 'token', 'tokenFile', 'timeoutMs'];
  const invalid = (problem: string) => new MesoError('BAD_INPUT', `cannot connect: ${problem}`);
  if (typeof options !== 'object' || Array.isArray(options)) throw invalid('pass an object, such as { masters }');
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) throw invalid(`unknown option "${name}". Use ${known.join(', ')}`);
    if (String(value).trim() === '') throw invalid(`${name} is empty. Omit it for the default`);
  }
}

function withToken(cluster: ResolvedCluster, token: string): ResolvedCluster {
  if (cluster.access?.authorities === undefined)
    throw new MesoError('BAD_INPUT', 'token is set, but no CA is configured to verify the masters: set caFile');
  const access = {
    get authorities() {
      return cluster.access?.authorities;
    },
    authorization: () => bearer(token.trim()),
  };
  return { ...cluster, access };
}

/** A client of one cluster. An idle client does not keep the process alive. */
export class Client {
  /** One method for each route of the API for apps and jobs. */
  readonly api: Api;
  /** The options with which a `Store`, an `OperatorClient` or a `SchedulerClient` reaches this cluster. */
  readonly connection: Pick<ResolvedCluster, 'access' | 'masters'>;
  readonly #context: ResolvedCluster['context'];
  readonly #route: LeaderRouteOptions & { readonly leaderTimeoutMs: number };
  readonly #operator: OperatorClient;
  #services: SchedulerConnection | undefined;
  #wasReached = false;

  constructor(cluster: ResolvedCluster, operations: Record<string, Operation>, timeoutMs: number) {
    const { context, masters } = cluster;
    const access = withRelay(cluster.access);
    this.connection = { access, masters };
    this.#context = context;
    this.#route = { access, masters, leaderTimeoutMs: timeoutMs, unreachableTimeoutMs: CONNECT_MS * masters.length };
    this.#operator = new OperatorClient(this.#route);
    this.api = createApi(operations, (request, options) => this.#send(request, options));
  }

  /** Sends a call of the Mesos operator API to the leader. */
  async call(call: master.Call, options?: CallOptions): Promise<master.Response> {
    if (!isSafeToRetry(call.type ?? '')) this.#requireWritable();
    return this.#callMaster(() => this.#operator.call(call, options), options?.signal);
  }

  /** Applies the documents atomically. A project document cannot be combined with other documents. */
  async apply(
    ...documents: (AppDocument | PodDocument | JobDocument | ProjectDocument)[]
  ): Promise<Change<ApplyResponse>> {
    return new Change(this.api, await this.api.apply({ documents }));
  }

  /** Sets the number of instances of an app. `'all'` runs one on each matching agent. */
  async scale(name: string, instances: number | 'all'): Promise<Change<ChangeResponse>> {
    return new Change(this.api, await this.api.performAction({ kind: 'app', action: 'scale', name, instances }));
  }

  /** Starts a job run. `job` is either a job document or the name of a stored job. */
  async run(job: string | Partial<JobDocument>, overrides?: Omit<RunRequest, 'document' | 'job'>): Promise<Run> {
    const subject = typeof job === 'string' ? { job } : { document: { kind: 'job', ...job } };
    return this.getRun((await this.api.submitRun({ ...overrides, ...subject })).name);
  }

  /** Returns a handle, without contacting the cluster. */
  getRun(id: string): Run {
    return new Run(this.api, id);
  }

  /** Yields the output of a task of an app, run or framework. */
  log(task: string, options: LogOptions = {}): AsyncGenerator<Uint8Array, void> {
    return readLog(this.api, task, options);
  }

  /**
   * Follows the events, and yields each page that has events or `reset`. `reset` means that events were missed, so the
   * caller must read the state again. Pass a page's `cursor` as `after` to resume.
   */
  async *events(
    query: Pick<RequestOf<'listEvents'>, 'after' | 'project'> & CallOptions = {},
  ): AsyncGenerator<native.EventPage, never> {
    for (let { after } = query; ;) {
      const page = await this.api.listEvents({ after, project: query.project, wait: `${LONG_POLL_MS}ms` }, query);
      after = page.cursor;
      if (page.reset || page.events.length > 0) yield page;
    }
  }

  /** Returns all apps and pods. */
  apps(): Promise<native.AppSummary[]> {
    return readAllPages(this.api.listApps);
  }

  /** Returns all jobs. */
  jobs(): Promise<native.JobSummary[]> {
    return readAllPages(this.api.listJobs);
  }

  /** Returns all runs, or those of one job. */
  runs(job?: string): Promise<native.RunSummary[]> {
    return readAllPages((page) => this.api.listRuns({ ...page, job }));
  }

  /** Returns all projects. */
  projects(): Promise<ProjectSummary[]> {
    return readAllPages(this.api.listProjects);
  }

  /** Returns all volumes. */
  volumes(): Promise<native.VolumeResource[]> {
    return readAllPages(this.api.listVolumes);
  }

  /** Throws REFUSED unless the cluster has a feature, such as `releases`. */
  async require(feature: string): Promise<void> {
    const { features, release } = await this.api.getInfo();
    if (!features.includes(feature)) throw unsupportedError(feature, release);
  }

  /**
   * Creates the scheduler driver of a framework. The role defaults to `*` and the user to the current OS user. If the
   * account does not allow a default, its first allowed role or user is used. By default, tasks outlive the driver by
   * an hour. After a restart, pass the framework's `id` and its non-terminal `tasks`. Losing `lease` ends it.
   */
  async scheduler(
    framework: Partial<mesos.FrameworkInfo> & { name: string },
    tasks: Iterable<TaskReference> = [],
    { lease }: { readonly lease?: Lease } = {},
  ): Promise<Scheduler> {
    this.#requireWritable();
    const { whoami } = await this.#callMaster(() => this.#operator.callExtension({ type: 'WHOAMI' }));
    const { capabilities = [], role = chooseAllowed('*', whoami?.roles), ...given } = framework;
    const info: mesos.FrameworkInfo = {
      ...given,
      user: given.user ?? chooseAllowed(currentUser(), whoami?.run_as),
      roles: given.roles ?? [role],
      checkpoint: given.checkpoint ?? true,
      failover_timeout: given.failover_timeout ?? 3600,
      capabilities: [{ type: 'MULTI_ROLE' }, ...capabilities.filter(({ type }) => type !== 'MULTI_ROLE')],
    };
    const fencing = { lease: () => lease?.id, leaseLost: lease?.lost };
    const getExecutors = () => this.call({ type: 'GET_EXECUTORS' });
    const principal = info.principal ?? whoami?.principal;
    return new Scheduler({ ...this.#route, ...fencing, framework: info, getExecutors, principal }, tasks);
  }

  /** Closes the connections to the masters. Schedulers stay open. */
  close(): void {
    this.#operator.close();
  }

  async #send(
    request: SchedulerRequest,
    { signal = new AbortController().signal }: CallOptions = {},
  ): Promise<unknown> {
    if (request.isReadOnly !== true) this.#requireWritable();
    const findAddress = () => waitForSchedulerAddress(this.#operator, signal, this.#route.leaderTimeoutMs);
    this.#services ??= new SchedulerConnection({
      address: await this.#callMaster(findAddress, signal),
      access: this.connection.access,
      lookUpAddress: (again) => lookUpSchedulerAddress(this.#operator, again),
      waitsForTakeover: true,
      retriedCodes: ['OVERLOADED'],
      takeoverMs: this.#route.leaderTimeoutMs,
    });
    return this.#services.request(request, signal);
  }

  /**
   * Sends a call, and retries failures that had no effect. Connection failures are retried only after a master has
   * responded once, because until then the addresses are probably wrong.
   */
  async #callMaster<T>(send: () => Promise<T>, signal = new AbortController().signal): Promise<T> {
    const retriedCodes: MesoErrorCode[] = this.#wasReached
      ? ['OVERLOADED', 'NO_MASTER', 'CONNECTION_LOST']
      : ['OVERLOADED'];
    const budgets = { unreachableMs: this.#route.leaderTimeoutMs, unknownMs: 0 };
    const response = await withRetries({ ...budgets, isFinal: () => false, retriedCodes, send, signal });
    this.#wasReached = true;
    return response;
  }

  #requireWritable(): void {
    if (this.#context?.readonly) throw new MesoError('REFUSED', readonlyContextMessage(this.#context));
  }
}

/**
 * Returns `preferred` if it is in `allowed`. Otherwise returns the first allowed name that is not a pattern, falling
 * back to `preferred`.
 */
function chooseAllowed(preferred: string, allowed: readonly string[] = []): string {
  return allowed.includes(preferred) ? preferred : (allowed.find((name) => !name.endsWith('%')) ?? preferred);
}

function currentUser(): string {
  try {
    return userInfo().username;
  } catch {
    return 'nobody'; // A container's uid may have no name.
  }
}

async function readAllPages<Item>(
  read: (page: { after: string | undefined }) => Promise<{ items: readonly Item[]; next?: string | undefined }>,
): Promise<Item[]> {
  const all: Item[] = [];
  for (let after: string | undefined; ;) {
    const { items, next } = await read({ after });
    all.push(...items);
    if (next === undefined) return all;
    after = next;
  }
}
