/**
 * Keeps one screen of apps or jobs up to date. The scheduler's events name the changed apps and jobs, and only those
 * are refetched. A periodic full refresh covers changes that produce no event (offer rejection reasons, a new job). It
 * runs more often without an event stream, which role-scoped accounts cannot open.
 *
 * Invariants: one request is in flight at a time; slow requests are repeated less often; the stream is opened before
 * the full refresh, so no change is missed.
 */
import type { ServicesClient } from '../../services/client/services-client.js';
import { failureText, isForbidden } from './failure-text.js';
import {
  newsOfApp,
  newsOfApps,
  newsOfJob,
  newsOfJobs,
  type OneService,
  type ServicesNews,
  type ServicesTopic,
} from './services-news.js';
import type { ViewClock } from './wish.js';

type Services = Pick<ServicesClient, 'app' | 'apps' | 'events' | 'frameworkId' | 'job' | 'jobs'>;

export interface ServicesFeedOptions {
  readonly topic: ServicesTopic;
  /** Connects to the services scheduler. Resolves to undefined if the cluster has none. */
  readonly reach: (signal: AbortSignal) => Promise<Services | undefined>;
  readonly clock: ViewClock;
  readonly onNews: (news: ServicesNews) => void;
  readonly signal: AbortSignal;
}

/** The delay after a request: its duration multiplied by `times`, clamped to between `leastMs` and `mostMs`. */
interface Rest {
  readonly times: number;
  readonly leastMs: number;
  readonly mostMs: number;
}

/** Delay before a refresh that an event triggered. */
const PROMPTED: Rest = { times: 10, leastMs: 250, mostMs: 15_000 };
/** Delay between full refreshes without an event stream. */
const POLLED: Rest = { times: 10, leastMs: 2_000, mostMs: 30_000 };
/** Delay between full refreshes while the event stream is open. */
const UNPROMPTED: Rest = { times: 100, leastMs: 5_000, mostMs: 60_000 };
/** A request is reported as slow after this many ms plus twice the duration of the last full refresh. */
const SLOW_MS = 2_000;
/**
 * Threshold for refetching items individually. If more than this many items changed, and more than one in every
 * `LIST_COSTS`, fetching the whole list is cheaper.
 */
const ONE_BY_ONE = 20;
const LIST_COSTS = 50;

interface Asked {
  readonly endMs: number;
  readonly tookMs: number;
}

const NEVER: Asked = { endMs: Number.NEGATIVE_INFINITY, tookMs: 0 };

interface Link {
  readonly services: Services;
  /** The scheduler's framework ID. Undefined until the scheduler has subscribed to the master. */
  frameworkId: string | undefined;
  isListening: boolean;
  readonly over: AbortController;
}

export class ServicesFeed {
  readonly #options: ServicesFeedOptions;
  readonly #changed = new Set<string>();
  #link: Link | undefined;
  #mayListen = true;
  #wake = new AbortController();
  #rowCount = 0;
  #lastOfAll = NEVER;
  #lastOfChanged = NEVER;
  /** The delay policy for the next full refresh. */
  #rest = POLLED;

  constructor(options: ServicesFeedOptions) {
    this.#options = options;
  }

  /** Runs the refresh loop until the signal aborts. Never rejects. */
  async run(): Promise<void> {
    const { clock, signal } = this.#options;
    signal.addEventListener('abort', () => this.#wake.abort(), { once: true });
    while (!signal.aborted) {
      const nowMs = clock.unixMs();
      const allInMs = leftOf(this.#rest, this.#lastOfAll, nowMs);
      const changedInMs = this.#changed.size === 0 ? allInMs : leftOf(PROMPTED, this.#lastOfChanged, nowMs);
      if (allInMs <= 0) await this.#ask(() => this.#askForAll());
      else if (changedInMs <= 0) await this.#ask(() => this.#askForChanged());
      else {
        this.#wake = new AbortController();
        await clock.pause(Math.min(allInMs, changedInMs), this.#wake.signal);
      }
    }
    this.#unlink();
  }

  /** Schedules a refresh of a changed app or job, if the screen shows it. */
  notice(kind: OneService['kind'], id: string): void {
    const { topic } = this.#options;
    const isOne = 'id' in topic;
    const isShown = isOne ? topic.kind === kind && topic.id === id : topic.kind === `${kind}s`;
    if (!isShown || this.#rest === PROMPTED || this.#changed.has(id)) return;
    this.#changed.add(id);
    if (isOne || this.#changed.size > Math.max(ONE_BY_ONE, this.#rowCount / LIST_COSTS)) {
      this.#changed.clear();
      this.#rest = PROMPTED;
    }
    this.#wake.abort();
  }

  async #ask(ask: () => Promise<ServicesNews>): Promise<void> {
    const { clock, onNews, signal } = this.#options;
    const answered = new AbortController();
    void clock.pause(SLOW_MS + 2 * this.#lastOfAll.tookMs, answered.signal).then(() => {
      if (!answered.signal.aborted && !signal.aborted) onNews({ kind: 'slow' });
    });
    const news = await ask().catch((error: unknown) => this.#lose({ kind: 'failed', reason: failureText(error) }));
    answered.abort();
    if (!signal.aborted) onNews(news);
  }

  /** Drops the connection and schedules a new lookup of the active scheduler. Returns its argument. */
  #lose(news: ServicesNews): ServicesNews {
    this.#unlink();
    this.#changed.clear();
    this.#rest = POLLED;
    this.#lastOfAll = { endMs: this.#options.clock.unixMs(), tookMs: 0 };
    return news;
  }

  async #askForAll(): Promise<ServicesNews> {
    const { clock, signal } = this.#options;
    const link = this.#link?.isListening === true ? this.#link : await this.#relink();
    if (link === undefined) return this.#lose({ kind: 'none' });
    link.frameworkId ??= await link.services.frameworkId(signal);
    this.#changed.clear();
    this.#rest = link.isListening ? UNPROMPTED : POLLED;
    const startMs = clock.unixMs();
    const news = await allOf(this.#options.topic, link, signal);
    this.#lastOfAll = { endMs: clock.unixMs(), tookMs: clock.unixMs() - startMs };
    this.#rowCount = 'rows' in news ? news.rows.length : 0;
    return news;
  }

  async #askForChanged(): Promise<ServicesNews> {
    const { clock, signal, topic } = this.#options;
    if (this.#link === undefined) return this.#askForAll();
    const { frameworkId, services } = this.#link;
    const ids = [...this.#changed];
    this.#changed.clear();
    const startMs = clock.unixMs();
    const news =
      topic.kind === 'apps'
        ? newsOfApps(...(await oneByOne(ids, (id) => services.app(id, signal))), frameworkId)
        : newsOfJobs(...(await oneByOne(ids, (id) => services.job(id, signal))), frameworkId);
    this.#lastOfChanged = { endMs: clock.unixMs(), tookMs: clock.unixMs() - startMs };
    return news;
  }

  /** Reconnects to the scheduler. Resolves once the event stream has opened or failed to open. */
  async #relink(): Promise<Link | undefined> {
    const { reach, signal } = this.#options;
    const frameworkId = this.#link?.frameworkId;
    this.#unlink();
    const services = await reach(signal);
    if (services === undefined) return undefined;
    const link: Link = { services, frameworkId, isListening: false, over: new AbortController() };
    this.#link = link;
    if (this.#mayListen) await new Promise<void>((resolve) => void this.#listen(link, resolve).then(resolve));
    return link;
  }

  #unlink(): void {
    this.#link?.over.abort();
    this.#link = undefined;
  }

  async #listen(link: Link, onOpen: () => void): Promise<void> {
    const { signal } = this.#options;
    const events = link.services.events(AbortSignal.any([signal, link.over.signal]), () => {
      link.isListening = true;
      onOpen();
    });
    try {
      for await (const { body } of events) {
        for (const id of appsIn(body)) this.notice('app', id);
        if (typeof body.jobId === 'string') this.notice('job', body.jobId);
      }
    } catch (error) {
      // Other errors can be ignored here, because the next request will hit and report them.
      if (isForbidden(error)) this.#mayListen = false;
    }
    link.isListening = false;
    if (link === this.#link && this.#rest === UNPROMPTED) this.#rest = POLLED;
    this.#wake.abort();
  }
}

/** Returns the remaining delay in ms. Setting the clock back does not lengthen the delay. */
function leftOf({ leastMs, mostMs, times }: Rest, { endMs, tookMs }: Asked, nowMs: number): number {
  return Math.min(mostMs, Math.max(leastMs, times * tookMs)) - Math.abs(nowMs - endMs);
}

async function allOf(
  topic: ServicesTopic,
  { frameworkId, services }: Link,
  signal: AbortSignal,
): Promise<ServicesNews> {
  switch (topic.kind) {
    case 'apps':
      return newsOfApps(await services.apps(signal), 'others', frameworkId);
    case 'jobs':
      return newsOfJobs(await services.jobs(signal), 'others', frameworkId);
    case 'app':
      return newsOfApp(await services.app(topic.id, signal), frameworkId);
    case 'job':
      return newsOfJob(await services.job(topic.id, signal), frameworkId);
  }
}

async function oneByOne<Report>(
  ids: readonly string[],
  ask: (id: string) => Promise<Report | undefined>,
): Promise<[found: readonly Report[], gone: readonly string[]]> {
  const found: Report[] = [];
  const gone: string[] = [];
  for (const id of ids) {
    const report = await ask(id);
    if (report === undefined) gone.push(id);
    else found.push(report);
  }
  return [found, gone];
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
