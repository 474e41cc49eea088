/**
 * Keeps one screen of apps or jobs up to date. The scheduler's events name the changed apps and jobs, and only those
 * are refetched. A periodic full refresh covers changes that produce no event (offer rejection reasons, a new job). It
 * runs more often without an event stream, which role-scoped accounts cannot open.
 *
 * Invariants: one request is in flight at a time; slow requests are repeated less often; the stream is opened before
 * the full refresh, so no change is missed.
 */

import type { ServicesClient } from '../../services/api/services-client.js';
import { projectNameOf } from '../../services/spec/project-spec.js';
import type { ExplainClient } from '../explain/explanation.js';
import { queueRow } from '../fields/services/app-rows.js';
import { failureText, isForbidden } from './failure-text.js';
import type { ProjectSource } from './project-loader.js';
import { ServiceDetailLoader } from './service-loader.js';
import {
  appDetailUpdate,
  appListUpdate,
  jobDetailUpdate,
  jobListUpdate,
  type ServicesTopic,
  type ServicesUpdate,
  type WorkloadRef,
} from './services-updates.js';
import type { ViewClock } from './ui-commands.js';

type Services = ProjectSource &
  Pick<ServicesClient, 'apps' | 'events' | 'frameworkId' | 'history' | 'jobs' | 'projects' | 'queue' | 'runMembers'>;

export interface ServicesFeedOptions {
  readonly topic: ServicesTopic;
  /** Connects to the services scheduler. Resolves to undefined if the cluster has none. */
  readonly connect: (signal: AbortSignal) => Promise<Services | undefined>;
  readonly client: ExplainClient;
  readonly clock: ViewClock;
  readonly onUpdate: (update: ServicesUpdate) => void;
  readonly signal: AbortSignal;
}

/** The delay after a request: its duration multiplied by `factor`, clamped to between `minMs` and `maxMs`. */
interface DelayPolicy {
  readonly factor: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** Delay before a refresh that an event triggered. */
const EVENT_DELAY: DelayPolicy = { factor: 10, minMs: 250, maxMs: 15_000 };
/** Delay between full refreshes without an event stream. */
const POLL_DELAY: DelayPolicy = { factor: 10, minMs: 2_000, maxMs: 30_000 };
/** Delay between full refreshes while the event stream is open. */
const RESYNC_DELAY: DelayPolicy = { factor: 100, minMs: 5_000, maxMs: 60_000 };
/** A request is reported as slow after this many ms plus twice the duration of the last full refresh. */
const SLOW_MS = 2_000;
/**
 * Threshold for refetching items individually. If more than this many items changed, and more than one in every
 * `ROWS_PER_REQUEST_COST`, fetching the whole list is cheaper.
 */
const MAX_INDIVIDUAL_FETCHES = 20;
const ROWS_PER_REQUEST_COST = 50;

interface RequestTiming {
  readonly endMs: number;
  readonly durationMs: number;
}

const NEVER: RequestTiming = { endMs: Number.NEGATIVE_INFINITY, durationMs: 0 };

interface SchedulerConnection {
  readonly services: Services;
  /** The scheduler's framework ID. Undefined until the scheduler has subscribed to the master. */
  frameworkId: string | undefined;
  isListening: boolean;
  readonly controller: AbortController;
}

export class ServicesFeed {
  readonly #options: ServicesFeedOptions;
  readonly #loader: ServiceDetailLoader;
  readonly #changed = new Set<string>();
  #connection: SchedulerConnection | undefined;
  #mayListen = true;
  #wake = new AbortController();
  #rowCount = 0;
  /** Names of the displayed projects. A change to any of a project's services refreshes all of its rows. */
  #projects = new Set<string | undefined>();
  #lastFullRefresh = NEVER;
  #lastPartialRefresh = NEVER;
  /** The delay policy for the next full refresh. */
  #delayPolicy = POLL_DELAY;

  constructor(options: ServicesFeedOptions) {
    this.#options = options;
    this.#loader = new ServiceDetailLoader(options);
    if (options.topic.kind === 'project') this.#projects.add(options.topic.id);
  }

  /** Runs the refresh loop until the signal aborts. Never rejects. */
  async run(): Promise<void> {
    const { clock, signal } = this.#options;
    signal.addEventListener('abort', () => this.#wake.abort(), { once: true });
    while (!signal.aborted) {
      const nowMs = clock.unixMs();
      const allInMs = remainingDelayMs(this.#delayPolicy, this.#lastFullRefresh, nowMs);
      const changedInMs =
        this.#changed.size === 0 ? allInMs : remainingDelayMs(EVENT_DELAY, this.#lastPartialRefresh, nowMs);
      if (allInMs <= 0) await this.#refresh(() => this.#fetchAll());
      else if (changedInMs <= 0) await this.#refresh(() => this.#fetchChanged());
      else {
        this.#wake = new AbortController();
        await clock.pause(Math.min(allInMs, changedInMs), this.#wake.signal);
      }
    }
    this.#disconnect();
  }

  /** Schedules a refresh of a changed project, app or job, if the screen shows it. */
  markChanged(kind: WorkloadRef['kind'], id: string): void {
    const { topic } = this.#options;
    const isOne = 'id' in topic;
    const isRelevant = isOne ? topic.kind === kind && topic.id === id : (topic.kind === 'apps') === (kind === 'app');
    const isOfProject = this.#projects.has(kind === 'project' ? id : projectNameOf(id));
    if (!(isRelevant || isOfProject) || this.#delayPolicy === EVENT_DELAY || this.#changed.has(id)) return;
    this.#changed.add(id);
    if (
      isOne ||
      isOfProject ||
      topic.kind === 'queue' ||
      this.#changed.size > Math.max(MAX_INDIVIDUAL_FETCHES, this.#rowCount / ROWS_PER_REQUEST_COST)
    ) {
      this.#changed.clear();
      this.#delayPolicy = EVENT_DELAY;
    }
    this.#wake.abort();
  }

  async #refresh(request: () => Promise<ServicesUpdate>): Promise<void> {
    const { clock, onUpdate, signal } = this.#options;
    const responded = new AbortController();
    void clock.pause(SLOW_MS + 2 * this.#lastFullRefresh.durationMs, responded.signal).then(() => {
      if (!responded.signal.aborted && !signal.aborted) onUpdate({ kind: 'slow' });
    });
    const update = await request().catch((error: unknown) =>
      this.#reset({ kind: 'failed', reason: failureText(error) }),
    );
    responded.abort();
    if (!signal.aborted) onUpdate(update);
  }

  /** Drops the connection and schedules a new lookup of the active scheduler. Returns its argument. */
  #reset(update: ServicesUpdate): ServicesUpdate {
    this.#disconnect();
    this.#changed.clear();
    this.#delayPolicy = POLL_DELAY;
    this.#lastFullRefresh = { endMs: this.#options.clock.unixMs(), durationMs: 0 };
    return update;
  }

  async #fetchAll(): Promise<ServicesUpdate> {
    const { clock, signal } = this.#options;
    const connection = this.#connection?.isListening === true ? this.#connection : await this.#reconnect();
    if (connection === undefined) return this.#reset({ kind: 'none' });
    connection.frameworkId ??= await connection.services.frameworkId(signal);
    this.#changed.clear();
    this.#delayPolicy = connection.isListening ? RESYNC_DELAY : POLL_DELAY;
    const startMs = clock.unixMs();
    const update = await fetchTopic(this.#options.topic, connection, this.#loader, signal);
    this.#lastFullRefresh = { endMs: clock.unixMs(), durationMs: clock.unixMs() - startMs };
    // No event announces a late explanation.
    if (this.#loader.lacksExplanation) this.#delayPolicy = EVENT_DELAY;
    this.#rowCount = 'rows' in update ? update.rows.length : 0;
    if (update.kind === 'apps') this.#projects = new Set(update.rows.flatMap(({ project }) => project?.key ?? []));
    return update;
  }

  async #fetchChanged(): Promise<ServicesUpdate> {
    const { clock, signal, topic } = this.#options;
    if (this.#connection === undefined) return this.#fetchAll();
    const { frameworkId, services } = this.#connection;
    const ids = [...this.#changed];
    this.#changed.clear();
    const startMs = clock.unixMs();
    const update =
      topic.kind === 'apps'
        ? appListUpdate(...(await fetchEach(ids, (id) => services.app(id, signal))), frameworkId)
        : jobListUpdate(...(await fetchEach(ids, (id) => fetchListedJob(services, id, signal))), frameworkId);
    this.#lastPartialRefresh = { endMs: clock.unixMs(), durationMs: clock.unixMs() - startMs };
    return update;
  }

  /** Reconnects to the scheduler. Resolves once the event stream has opened or failed to open. */
  async #reconnect(): Promise<SchedulerConnection | undefined> {
    const { connect, signal } = this.#options;
    const frameworkId = this.#connection?.frameworkId;
    this.#disconnect();
    const services = await connect(signal);
    if (services === undefined) return undefined;
    const connection: SchedulerConnection = {
      services,
      frameworkId,
      isListening: false,
      controller: new AbortController(),
    };
    this.#connection = connection;
    if (this.#mayListen) await new Promise<void>((resolve) => void this.#listen(connection, resolve).then(resolve));
    return connection;
  }

  #disconnect(): void {
    this.#connection?.controller.abort();
    this.#connection = undefined;
  }

  async #listen(connection: SchedulerConnection, onOpen: () => void): Promise<void> {
    const { signal } = this.#options;
    const events = connection.services.events(AbortSignal.any([signal, connection.controller.signal]), () => {
      connection.isListening = true;
      onOpen();
    });
    try {
      for await (const { body } of events) {
        for (const id of appsIn(body)) this.markChanged('app', id);
        if (typeof body.jobId === 'string') this.markChanged('job', body.jobId);
      }
    } catch (error) {
      // Other errors can be ignored here, because the next request will hit and report them.
      if (isForbidden(error)) this.#mayListen = false;
    }
    connection.isListening = false;
    if (connection === this.#connection && this.#delayPolicy === RESYNC_DELAY) this.#delayPolicy = POLL_DELAY;
    this.#wake.abort();
  }
}

/** Returns the remaining delay in ms. Setting the clock back does not lengthen the delay. */
function remainingDelayMs(
  { minMs, maxMs, factor }: DelayPolicy,
  { endMs, durationMs }: RequestTiming,
  nowMs: number,
): number {
  return Math.min(maxMs, Math.max(minMs, factor * durationMs)) - Math.abs(nowMs - endMs);
}

async function fetchTopic(
  topic: ServicesTopic,
  { frameworkId, services }: SchedulerConnection,
  loader: ServiceDetailLoader,
  signal: AbortSignal,
): Promise<ServicesUpdate> {
  switch (topic.kind) {
    case 'apps':
      return appListUpdate(await services.apps(signal), 'others', frameworkId, await services.projects(signal));
    case 'jobs':
      return jobListUpdate(await services.jobs(signal), 'others', frameworkId);
    case 'queue': {
      const queue = await services.queue({ all: true }, signal);
      if (queue === undefined) return { kind: 'failed', reason: 'it runs an earlier version, which has no queue' };
      return { kind: 'queue', rows: queue.rows.map(queueRow), removed: 'others' };
    }
    case 'project':
      return { kind: 'project', found: await loader.project.load(services, topic.id, signal) };
    case 'app': {
      const report = await services.app(topic.id, signal);
      return appDetailUpdate(report, frameworkId, report && (await loader.app(services, report, signal)));
    }
    case 'job': {
      const report = await services.job(topic.id, signal);
      const members = await loader.members.load(services, report?.runs[0], signal);
      return jobDetailUpdate(report, frameworkId, report && (await loader.job(report, signal)), members);
    }
  }
}

/** Returns undefined if lists omit the job. */
async function fetchListedJob(services: SchedulerConnection['services'], id: string, signal: AbortSignal) {
  const report = await services.job(id, signal);
  return report?.isArchived ? undefined : report;
}

async function fetchEach<Report>(
  ids: readonly string[],
  request: (id: string) => Promise<Report | undefined>,
): Promise<[found: readonly Report[], removed: readonly string[]]> {
  const found: Report[] = [];
  const removed: string[] = [];
  for (const id of ids) {
    const report = await request(id);
    if (report === undefined) removed.push(id);
    else found.push(report);
  }
  return [found, removed];
}

/** The fields of Marathon events that contain app IDs. */
interface AppEvent {
  readonly appId?: string;
  readonly runSpecId?: string;
  readonly appDefinition?: { readonly id?: string };
  readonly plan?: { readonly steps?: readonly { readonly actions?: readonly { readonly app?: string }[] }[] };
}

function appsIn({ appDefinition, appId, plan, runSpecId }: AppEvent): readonly string[] {
  const planned = (plan?.steps ?? []).flatMap(({ actions = [] }) => actions.map(({ app }) => app));
  return [appId, runSpecId, appDefinition?.id, ...planned].filter((id) => typeof id === 'string');
}
