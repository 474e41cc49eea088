/**
 * Keeps one screen of apps or jobs current. Events of services say of what something has changed, and only that is asked for again. All of it
 * is asked for now and then, because not everything makes an event (what offers lack, a new job), and more often where there is no stream:
 * accounts that are bound to roles get none.
 *
 * Invariants: one request at a time; what takes long is asked less often; the stream is open before all is asked for, so nothing is missed.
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
  /** undefined: nothing runs apps in this cluster. */
  readonly reach: (signal: AbortSignal) => Promise<Services | undefined>;
  readonly clock: ViewClock;
  readonly onNews: (news: ServicesNews) => void;
  readonly signal: AbortSignal;
}

/** After a request: so many times as long as it took, within bounds. */
interface Rest {
  readonly times: number;
  readonly leastMs: number;
  readonly mostMs: number;
}

/** Until what has changed is asked for. */
const PROMPTED: Rest = { times: 10, leastMs: 250, mostMs: 15_000 };
/** Until all is asked for without a stream. */
const POLLED: Rest = { times: 10, leastMs: 2_000, mostMs: 30_000 };
/** Until all is asked for although no event has told of anything. */
const UNPROMPTED: Rest = { times: 100, leastMs: 5_000, mostMs: 60_000 };
/** Beyond twice what it took last time. */
const SLOW_MS = 2_000;
/** Where more have changed, and more than one in `LIST_COSTS`, the whole list costs less than a request for each. */
const ONE_BY_ONE = 20;
const LIST_COSTS = 50;

interface Asked {
  readonly endMs: number;
  readonly tookMs: number;
}

const NEVER: Asked = { endMs: Number.NEGATIVE_INFINITY, tookMs: 0 };

interface Link {
  readonly services: Services;
  /** Undefined until they have subscribed. */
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
  /** Until all is asked for again. */
  #rest = POLLED;

  constructor(options: ServicesFeedOptions) {
    this.#options = options;
  }

  /** Until the signal; never rejects. */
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

  /** Something has happened to this app or job. */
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

  /** Whoever schedules by now is looked for in a while. */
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

  /** Resolves when the stream is open, or cannot be. */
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
      // Whatever else it is, the next request meets it too, and tells.
      if (isForbidden(error)) this.#mayListen = false;
    }
    link.isListening = false;
    if (link === this.#link && this.#rest === UNPROMPTED) this.#rest = POLLED;
    this.#wake.abort();
  }
}

/** A clock that was set back makes no rest longer. */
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

/** Where Marathon's events name apps. */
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
