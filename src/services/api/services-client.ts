/**
 * HTTP client of the services scheduler. `native` changes apps and jobs. The other methods use `/mesoctl/v1` and Marathon's groups. Error
 * responses become errors with a suggested fix.
 */

import { isNotFound, MesoError } from '../../base/error.js';
import type { BackupRead } from '../../wire/backup-task.js';
import type { ArchivedVersion } from '../../wire/volume-transfer.js';
import type { GroupSettings } from '../formats/marathon/read-group.js';
import type { DeletedName } from '../records/deletions.js';
import type { Run, RunMember } from '../records/jobs.js';
import type { RoutesReport } from '../records/routes.js';
import type { CallerDefaults } from '../spec/account-defaults.js';
import { absoluteId } from '../spec/app-id.js';
import {
  SchedulerConnection,
  type SchedulerConnectionOptions,
  type SchedulerRequest,
} from './connection/scheduler-connection.js';
import { HttpNativeClient, NATIVE_API_PATH, type NativeClient, withFallback } from './native-client.js';
import type { ProjectSummary } from './projects.js';
import type {
  AppHistory,
  AppListPage,
  AppReport,
  ArchivedJobsPage,
  ArchivedJobsQuery,
  ClusterImageUse,
  EvacuationAction,
  EvacuationReport,
  JobReport,
  ProblemsReport,
  QueueReport,
  RunMembersPage,
  SecretUse,
  UsedFeaturesReport,
  VolumesReport,
  WorkloadNeeds,
} from './reports.js';
import type { SearchReport } from './search.js';
import type { StorageClassRequest, StorageClassResource, StorageClassResponse } from './storage-classes.js';

/** An event from the scheduler's event stream. `type` is a Marathon or mesoctl event name. */
export interface ServicesStreamEvent {
  readonly type: string;
  readonly body: Readonly<Record<string, unknown>>;
}

export interface RunMemberQuery {
  /** The lowest index or rank. */
  readonly from?: number;
  /** Maximum number of members. */
  readonly first: number;
  readonly state?: 'failed' | 'active';
}

/** Maximum length of one event in the stream. */
const MAX_EVENT_CHARS = 2 ** 24;

const STORAGE_CLASSES = `${NATIVE_API_PATH}/storage-classes`;

export class ServicesClient {
  readonly native: NativeClient;
  readonly #connection: SchedulerConnection;

  constructor(options: SchedulerConnectionOptions) {
    this.#connection = new SchedulerConnection(options);
    this.native = withFallback(new HttpNativeClient(this.#connection), async () => {
      const { EarlierScheduler } = await import('../compat/earlier-scheduler.js');
      return new EarlierScheduler(this.#connection, this, options.listSecrets);
    });
  }

  get address(): string {
    return this.#connection.address;
  }

  /** Lists the projects. Unlike `native.projects`, it returns an empty list if the scheduler predates projects. */
  projects(signal: AbortSignal): Promise<readonly ProjectSummary[]> {
    return new HttpNativeClient(this.#connection).projects(signal).catch((error: unknown) => {
      if (isNotFound(error)) return [];
      throw error;
    });
  }

  /** Lists the storage classes that the caller may use. A cluster has no more than fit on one page. */
  async storageClasses(signal: AbortSignal): Promise<readonly StorageClassResource[]> {
    const page = await this.#request({ path: `${STORAGE_CLASSES}?limit=500` }, signal);
    return (page as { readonly items: readonly StorageClassResource[] }).items;
  }

  async storageClass(name: string, signal: AbortSignal): Promise<StorageClassResource> {
    const path = `${STORAGE_CLASSES}/${encodeURIComponent(name)}`;
    return (await this.#request({ path }, signal)) as StorageClassResource;
  }

  async setStorageClass(json: StorageClassRequest, signal: AbortSignal): Promise<StorageClassResponse> {
    return (await this.#request({ path: STORAGE_CLASSES, json }, signal)) as StorageClassResponse;
  }

  async deleteStorageClass(name: string, signal: AbortSignal): Promise<StorageClassResponse> {
    const path = `${STORAGE_CLASSES}/${encodeURIComponent(name)}`;
    return (await this.#request({ path, method: 'DELETE' }, signal)) as StorageClassResponse;
  }

  /** Lists the apps. If `name` is exactly the id of an app, the scheduler may return only that app. */
  async apps(signal: AbortSignal, name?: string): Promise<readonly AppReport[]> {
    const query = name === undefined ? '' : `?${new URLSearchParams({ prefer: absoluteId(name) })}`;
    const { apps } = (await this.#request({ path: `/mesoctl/v1/apps${query}` }, signal)) as {
      readonly apps: readonly AppReport[];
    };
    return withAppVerdicts(apps);
  }

  /** Returns the first `first` apps that match the filter `text`, such as one screenful. */
  async firstApps(first: number, text: string, signal: AbortSignal): Promise<AppListPage> {
    const query = new URLSearchParams({ first: String(first), text });
    const page = (await this.#request({ path: `/mesoctl/v1/apps?${query}` }, signal)) as AppListPage;
    return { ...page, apps: await withAppVerdicts(page.apps) };
  }

  /** Returns the objects whose names match `text` best. Rejects with REFUSED if the scheduler predates this route. */
  async searchNames(text: string, signal: AbortSignal): Promise<SearchReport> {
    const report = await this.#requestOptional(`/mesoctl/v1/search?${new URLSearchParams({ text })}`, signal);
    if (report !== undefined) return report as SearchReport;
    throw new MesoError(
      'REFUSED',
      'the built-in scheduler runs an earlier version without search: upgrade all masters',
    );
  }

  /** Returns undefined if the app does not exist. */
  async app(id: string, signal: AbortSignal): Promise<AppReport | undefined> {
    const app = (await this.#requestOptional(`/mesoctl/v1/apps${pathOf(id)}`, signal)) as AppReport | undefined;
    return app && (await withAppVerdicts([app]))[0];
  }

  /** Fetches the problem list and the overview. Returns undefined if the scheduler predates this route. */
  async problems(signal: AbortSignal): Promise<ProblemsReport | undefined> {
    const report = (await this.#requestOptional('/mesoctl/v1/problems?overview&projects&agents', signal)) as
      | ProblemsReport
      | undefined;
    if (report?.overview === undefined) return report;
    const { overview } = report;
    const apps = { ...overview.apps, rows: await withAppVerdicts(overview.apps.rows) };
    const jobs = { ...overview.jobs, rows: await withJobVerdicts(overview.jobs.rows) };
    return { ...report, overview: { ...overview, apps, jobs } };
  }

  /**
   * Fetches the account's defaults. Returns an empty object if the scheduler predates this route and thus has no
   * defaults.
   */
  async accountDefaults(signal: AbortSignal): Promise<CallerDefaults> {
    return ((await this.#requestOptional('/mesoctl/v1/defaults', signal)) as CallerDefaults | undefined) ?? {};
  }

  /**
   * Lists the apps and jobs that name the secret, or any secret if `name` is undefined. It omits those that the caller
   * may not see. A scheduler that predates this route has none.
   */
  async secretUses(name: string | undefined, signal: AbortSignal): Promise<readonly SecretUse[]> {
    const query = name === undefined ? '' : `?${new URLSearchParams({ name })}`;
    const response = await this.#requestOptional(`/mesoctl/v1/secret-uses${query}`, signal);
    return (response as { readonly uses: readonly SecretUse[] } | undefined)?.uses ?? [];
  }

  /**
   * Lists the uses of `cluster.internal` images. Throws REFUSED if the scheduler is too old, because an empty list
   * would let images in use be pruned.
   */
  async imageUses(signal: AbortSignal): Promise<readonly ClusterImageUse[]> {
    const response = await this.#requestOptional('/mesoctl/v1/image-uses', signal);
    if (response !== undefined) return (response as { readonly uses: readonly ClusterImageUse[] }).uses;
    throw new MesoError('REFUSED', 'the scheduler runs a version without an image store: upgrade all masters first');
  }

  /**
   * Lists what each app and job needs its team's policy to allow. Returns undefined if the scheduler predates teams.
   */
  async needs(signal: AbortSignal): Promise<readonly WorkloadNeeds[] | undefined> {
    const response = await this.#requestOptional('/mesoctl/v1/needs', signal);
    return (response as { readonly workloads: readonly WorkloadNeeds[] } | undefined)?.workloads;
  }

  /** Lists the recently deleted names that contain `text`. A scheduler that predates this route has none. */
  async deletions(text: string, signal: AbortSignal): Promise<readonly DeletedName[]> {
    const response = await this.#requestOptional(`/mesoctl/v1/deletions?${new URLSearchParams({ text })}`, signal);
    return (response as { readonly deletions: readonly DeletedName[] } | undefined)?.deletions ?? [];
  }

  /** Fetches the features that prevent a downgrade. A scheduler that predates this route has none. */
  async usedFeatures(signal: AbortSignal): Promise<UsedFeaturesReport> {
    const report = await this.#requestOptional('/mesoctl/v1/features/used', signal);
    return (report as UsedFeaturesReport | undefined) ?? { features: [], examples: [] };
  }

  /** Fetches the route table. A scheduler that predates routes has none. */
  async routes(signal: AbortSignal): Promise<RoutesReport> {
    const report = await this.#requestOptional('/mesoctl/v1/routes', signal);
    return (report as RoutesReport | undefined) ?? { routes: [], ingresses: [] };
  }

  /** Returns false if there is no such disconnected or failing ingress. A scheduler that predates this route remembers none. */
  async forgetIngress(name: string, signal: AbortSignal): Promise<boolean> {
    const path = `/mesoctl/v1/ingresses/${encodeURIComponent(name)}`;
    const response = await this.#requestOptional(path, signal, { method: 'DELETE' });
    return Boolean((response as { readonly forgotten: number } | undefined)?.forgotten);
  }

  async history(id: string, signal: AbortSignal): Promise<AppHistory> {
    return (await this.#request({ path: `/mesoctl/v1/histories${pathOf(id)}` }, signal)) as AppHistory;
  }

  /** Dry run of `putGroup`. Rejects with the same errors. */
  async checkGroup(id: string, note: object, force: boolean, signal: AbortSignal): Promise<void> {
    await this.#requestOptional(`/v2/groups${pathOf(id)}?dryRun=true&force=${force}`, signal, {
      method: 'PUT',
      json: note,
    });
  }

  /** Returns the settings of all groups, including groups that have only defaults. */
  async groups(signal: AbortSignal): Promise<readonly GroupSettings[]> {
    return flattenGroups((await this.#request({ path: '/v2/groups?embed=group.groups' }, signal)) as GroupJson);
  }

  /** Updates a group. Anything that `note` omits, including the group's apps, is unchanged. */
  async putGroup(id: string, note: object, force: boolean, signal: AbortSignal): Promise<void> {
    await this.#request({ path: `/v2/groups${pathOf(id)}?force=${force}`, method: 'PUT', json: note }, signal);
  }

  /** Returns the tasks of apps and jobs on an agent. Rejects with REFUSED if the scheduler predates this route. */
  async evacuation(agentId: string, signal: AbortSignal): Promise<EvacuationReport> {
    return (await this.#requestEvacuation(agentId, signal)) as EvacuationReport;
  }

  /** Moves or withdraws the instances on an agent. Rejects with REFUSED unless the agent is deactivated. */
  async evacuate(agentId: string, action: EvacuationAction, signal: AbortSignal): Promise<void> {
    await this.#requestEvacuation(agentId, signal, { json: { action } });
  }

  async #requestEvacuation(agentId: string, signal: AbortSignal, more?: Partial<SchedulerRequest>): Promise<unknown> {
    const response = await this.#requestOptional(
      `/mesoctl/v1/evacuations/${encodeURIComponent(agentId)}`,
      signal,
      more,
    );
    if (response === undefined) throw new MesoError('REFUSED', 'the built-in scheduler runs an earlier version');
    return response;
  }

  /** Returns the scheduler's framework id, or undefined if it has not subscribed yet. */
  async frameworkId(signal: AbortSignal): Promise<string | undefined> {
    const { frameworkId } = (await this.#request({ path: '/v2/info' }, signal)) as { readonly frameworkId?: string };
    return frameworkId;
  }

  /** Returns the Unix user for apps and jobs that specify none. */
  async defaultUser(signal: AbortSignal): Promise<string> {
    const info = await this.#request({ path: '/v2/info' }, signal);
    return (info as { readonly marathon_config: { readonly mesos_user: string } }).marathon_config.mesos_user;
  }

  /** Kills the instance and deletes its persistent volumes. `id` is undefined for a reservation that outlives its app. */
  async wipe(id: string | undefined, instanceId: string, signal: AbortSignal): Promise<void> {
    const instance = encodeURIComponent(instanceId);
    const path =
      id === undefined
        ? `/mesoctl/v1/volumes/reservations/${instance}`
        : `/v2/apps${pathOf(id)}/tasks/${instance}?wipe=true`;
    await this.#request({ path, method: 'DELETE' }, signal);
  }

  /** Rejects with REFUSED if the scheduler predates this route. */
  async volumes(signal: AbortSignal): Promise<VolumesReport> {
    const report = await this.#requestOptional('/mesoctl/v1/volumes', signal);
    if (report !== undefined) return report as VolumesReport;
    throw new MesoError('REFUSED', 'the built-in scheduler is too old to manage volumes: upgrade the masters first');
  }

  /** Starts to reserve empty volumes for an import, and returns their instance id. */
  async createReservation(
    id: string,
    json: {
      readonly agentId: string;
      readonly insteadOf: string | undefined;
      readonly memberIndex?: number | undefined;
    },
    signal: AbortSignal,
  ): Promise<string> {
    const response = await this.#request({ path: `/mesoctl/v1/volumes/reservations${pathOf(id)}`, json }, signal);
    return (response as { readonly instanceId: string }).instanceId;
  }

  /**
   * Announces that a live volume export may pause the app, so that the scheduler ignores its unanswered health checks.
   */
  async expectPause(id: string, maxPauseMs: number, signal: AbortSignal): Promise<void> {
    const json = { maxPause: `${maxPauseMs}ms` };
    await this.#request({ path: `/mesoctl/v1/volumes/pauses${pathOf(id)}`, json }, signal);
  }

  /** Asks for a shared volume to grow to `size` MB, which happens once its agent has the space. */
  async growVolume(id: string, size: number, signal: AbortSignal): Promise<void> {
    await this.#request({ path: `/mesoctl/v1/volumes/sizes${pathOf(id)}`, json: { size } }, signal);
  }

  /** Ends the problem of a volume that has the only record of some writes. `reason` appears in the audit log. */
  async dismissVolume(
    instanceId: string,
    volumeId: string,
    reason: 'dismissals' | 'exports',
    signal: AbortSignal,
  ): Promise<void> {
    const path = `/mesoctl/v1/volumes/${reason}/${encodeURIComponent(instanceId)}`;
    await this.#request({ path, json: { volumeId } }, signal);
  }

  /** Replaces the network volume `name` of a stopped instance by one that exists at the provider. */
  async adoptVolume(
    instanceId: string,
    json: {
      readonly name: string;
      readonly providerId: string;
      readonly context: Readonly<Record<string, string>> | undefined;
    },
    signal: AbortSignal,
  ): Promise<void> {
    await this.#request({ path: `/mesoctl/v1/volumes/adoptions/${encodeURIComponent(instanceId)}`, json }, signal);
  }

  /** Has the scheduler take the scratch volume of `storage test` from its holder, or store the result of the test. */
  async controlStorageTest(
    instanceId: string,
    json:
      | { readonly action: 'detach'; readonly agentId: string }
      | { readonly action: 'record'; readonly fences: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    await this.#request({ path: `/mesoctl/v1/storage-tests/${encodeURIComponent(instanceId)}`, json }, signal);
  }

  /** Declares that an agent's machine is switched off, which releases its network volumes. */
  async powerOff(agentId: string, signal: AbortSignal): Promise<void> {
    await this.#request({ path: `/mesoctl/v1/power-offs/${encodeURIComponent(agentId)}`, json: {} }, signal);
  }

  /** Keeps tasks off the volumes with these persistence ids until each is imported, or withdraws that. */
  async markRestore(ids: readonly string[], isUnrestored: boolean, signal: AbortSignal): Promise<void> {
    await this.#request({ path: '/mesoctl/v1/volumes/restores', json: { ids, isUnrestored } }, signal);
  }

  /**
   * Starts a leased job that reads the backups of an app or shared volume on an agent. Returns its run, or undefined if the
   * scheduler predates this route.
   */
  async startBackupRead(
    id: string,
    json: BackupRead & { readonly agentId: string },
    signal: AbortSignal,
  ): Promise<Pick<Run, 'id' | 'jobId'> | undefined> {
    const run = await this.#requestOptional(`/mesoctl/v1/volumes/backup-reads${pathOf(id)}`, signal, { json });
    return run as Pick<Run, 'id' | 'jobId'> | undefined;
  }

  /** Records that `volume` was imported. Unless `isPartial` is set, the volumes of `instanceId` then replace those of `insteadOf`. */
  async finishImport(
    id: string,
    {
      isPartial,
      ...json
    }: {
      readonly instanceId: string;
      readonly insteadOf: string | undefined;
      readonly volume: string;
      readonly isPartial: boolean;
      readonly data: ArchivedVersion | undefined;
      readonly writtenAt?: number | undefined;
      readonly memberIndex?: number | undefined;
    },
    signal: AbortSignal,
  ): Promise<void> {
    await this.#request({ path: `/mesoctl/v1/volumes/imports${pathOf(id)}?partial=${isPartial}`, json }, signal);
  }

  /** Deletes an orphaned reservation, or one orphaned volume of an instance that still exists. */
  async deleteOrphan(
    {
      agentId,
      instanceId,
      volumeId,
    }: { readonly agentId: string; readonly instanceId: string; readonly volumeId: string | undefined },
    signal: AbortSignal,
  ): Promise<void> {
    const query = volumeId === undefined ? '' : `?volume=${encodeURIComponent(volumeId)}`;
    const path = `/mesoctl/v1/volumes/orphans/${pathOf(`${agentId}/${instanceId}`)}${query}`;
    await this.#request({ path, method: 'DELETE' }, signal);
  }

  /** `names` selects jobs by their name or, among the caller's own, their label. Releases before 0.4.0 ignore it. */
  async jobs(signal: AbortSignal, names: readonly string[] = []): Promise<readonly JobReport[]> {
    const query = names.length === 0 ? '' : `?${names.map((name) => `name=${encodeURIComponent(name)}`).join('&')}`;
    const { jobs } = (await this.#request({ path: `/mesoctl/v1/jobs${query}` }, signal)) as {
      readonly jobs: readonly JobReport[];
    };
    return withJobVerdicts(jobs);
  }

  /** Returns a page of archived jobs. Releases before 0.5.0 have none. */
  async archivedJobs(query: ArchivedJobsQuery, signal: AbortSignal): Promise<ArchivedJobsPage> {
    const page = await this.#requestOptional(`/mesoctl/v1/archived-jobs?${new URLSearchParams(query)}`, signal);
    return (page as ArchivedJobsPage | undefined) ?? { items: [] };
  }

  /** Returns undefined if the job does not exist. */
  async job(id: string, signal: AbortSignal): Promise<JobReport | undefined> {
    const job = await this.#requestOptional(pathOfJob(id), signal);
    return job === undefined ? undefined : toJobReport(job);
  }

  /** Like `job`, but the report may omit all other runs, of which there can be thousands. */
  async jobWithRun({ id, jobId }: Pick<Run, 'id' | 'jobId'>, signal: AbortSignal): Promise<JobReport | undefined> {
    const path = `${pathOfJob(jobId)}?run=${encodeURIComponent(id)}`;
    const job = await this.#requestOptional(path, signal);
    return job === undefined ? undefined : toJobReport(job);
  }

  /** Returns the indexes or ranks that have had a task, in ascending order. A run that no longer exists has none. */
  async runMembers(
    { id, jobId }: Run,
    { first, from = 0, state }: RunMemberQuery,
    signal: AbortSignal,
  ): Promise<readonly RunMember[]> {
    const members: RunMember[] = [];
    for (let next: number | undefined = from; next !== undefined && members.length < first;) {
      const query = `from=${next}&first=${first - members.length}${state ? `&state=${state}` : ''}`;
      const path = `${pathOfJob(jobId)}/runs/${encodeURIComponent(id)}/members?${query}`;
      const page = (await this.#requestOptional(path, signal)) as RunMembersPage | undefined;
      members.push(...(page?.members ?? []));
      next = page?.next;
    }
    return members;
  }

  /** Returns the waiting runs by role and position, or undefined if the scheduler predates this route. */
  async queue(
    {
      all,
      first,
      role,
    }: { readonly all?: boolean | undefined; readonly first?: number; readonly role?: string | undefined },
    signal: AbortSignal,
  ): Promise<QueueReport | undefined> {
    const query = new URLSearchParams({
      ...(all && { all: 'true' }),
      ...(role && { role }),
      ...(first && { first: String(first) }),
    });
    return (await this.#requestOptional(`/mesoctl/v1/queue?${query}`, signal)) as QueueReport | undefined;
  }

  /** Sets the priority of a job and of its active runs. Rejects with REFUSED if the scheduler predates priorities. */
  async setJobPriority(id: string, priority: number, signal: AbortSignal): Promise<JobReport> {
    if ((await this.#requestOptional('/mesoctl/v1/features', signal)) === undefined)
      throw new MesoError(
        'REFUSED',
        'the built-in scheduler runs an earlier version without priorities: upgrade the masters first',
      );
    return toJobReport(await this.#request({ path: `${pathOfJob(id)}/priority`, json: { priority } }, signal));
  }

  /**
   * Yields events until `signal` aborts or the connection is lost. A lost connection is not an error: the caller
   * reloads its state and subscribes again.
   */
  async *events(signal: AbortSignal, onOpen: () => void): AsyncGenerator<ServicesStreamEvent, void> {
    const response = await this.#connection.openEvents(signal);
    onOpen();
    const stop = () => response.body.destroy();
    signal.addEventListener('abort', stop, { once: true });
    const onData = this.#connection.watchStream(response);
    let rest = '';
    try {
      response.body.setEncoding('utf8');
      for await (const text of response.body as AsyncIterable<string>) {
        onData();
        const parts = `${rest}${text}`.replaceAll('\r\n', '\n').split('\n\n');
        rest = parts.pop() ?? '';
        if (rest.length > MAX_EVENT_CHARS) return;
        for (const part of parts) {
          const event = eventOf(part);
          if (event !== undefined) yield event;
        }
      }
    } catch {
      // The connection was lost; the caller reconnects.
    } finally {
      signal.removeEventListener('abort', stop);
      response.body.destroy();
    }
  }

  /** Sends a request, and returns undefined for a 404 response. */
  #requestOptional(path: string, signal: AbortSignal, more: Partial<SchedulerRequest> = {}): Promise<unknown> {
    return this.#connection.requestOptional({ ...more, path }, signal);
  }

  #request(request: SchedulerRequest, signal: AbortSignal): Promise<unknown> {
    return this.#connection.request(request, signal);
  }
}

interface GroupJson extends Omit<GroupSettings, 'enforceRole'> {
  readonly enforceRole?: boolean;
  readonly groups: readonly GroupJson[];
}

function flattenGroups({ dependencies, enforceRole = false, groups, id }: GroupJson): readonly GroupSettings[] {
  return [{ id, dependencies, enforceRole }, ...groups.flatMap(flattenGroups)];
}

/**
 * Converts an app id to a URL path. Valid ids need no escaping; invalid ones are escaped so that they yield "not
 * found".
 */
function pathOf(id: string): string {
  return id.split('/').map(encodeURIComponent).join('/');
}

function pathOfJob(id: string): string {
  return `/mesoctl/v1/jobs/${encodeURIComponent(id)}`;
}

function eventOf(text: string): ServicesStreamEvent | undefined {
  const fields = text.split('\n').map((line) => /^(event|data): ?(.*)$/.exec(line));
  const data = fields.flatMap((field) => (field?.[1] === 'data' ? [field[2] ?? ''] : [])).join('\n');
  const type = fields.find((field) => field?.[1] === 'event')?.[2];
  if (type === undefined || data === '') return undefined;
  try {
    return { type, body: JSON.parse(data) };
  } catch {
    return undefined;
  }
}

/** Adds the verdicts that a scheduler before 0.3.0 does not report. */
async function withAppVerdicts(apps: readonly AppReport[]): Promise<readonly AppReport[]> {
  if (apps.every((app) => 'verdict' in app)) return apps;
  const { withAppVerdict } = await import('../compat/add-verdicts.js');
  return apps.map((app) => withAppVerdict(app, Date.now()));
}

function withJobVerdicts(jobs: readonly JobReport[]): Promise<readonly JobReport[]> {
  return Promise.all(jobs.map(toJobReport));
}

async function toJobReport(body: unknown): Promise<JobReport> {
  const job = body as JobReport;
  return job.verdict === undefined ? (await import('../compat/add-verdicts.js')).withJobVerdict(job) : job;
}
