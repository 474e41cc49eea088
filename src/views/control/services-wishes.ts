/**
 * Executes the app and job commands of `top`. Follows at most one topic, and none unless a screen shows apps or jobs.
 */
import type { ServicesClient } from '../../services/client/services-client.js';
import { appChangeOutcome, jobChangeWords } from '../facts/change-words.js';
import { changeApp, changeJob } from './change-services.js';
import { ServicesFeed } from './services-feed.js';
import type { ServicesNews, ServicesTopic } from './services-news.js';
import type { ServicesChange, ViewClock } from './wish.js';

export interface ServicesWishesOptions {
  /** Connects to the services scheduler. Resolves to undefined if the cluster has none. */
  readonly reach: (signal: AbortSignal) => Promise<ServicesClient | undefined>;
  readonly clock: ViewClock;
  readonly onNews: (news: ServicesNews) => void;
  readonly signal: AbortSignal;
}

export class ServicesWishes {
  readonly #options: ServicesWishesOptions;
  #followed: { readonly feed: ServicesFeed; readonly over: AbortController } | undefined;

  constructor(options: ServicesWishesOptions) {
    this.#options = options;
  }

  follow(topic: ServicesTopic): void {
    this.stop();
    const over = new AbortController();
    const feed = new ServicesFeed({
      ...this.#options,
      topic,
      signal: AbortSignal.any([this.#options.signal, over.signal]),
    });
    this.#followed = { feed, over };
    void feed.run();
  }

  stop(): void {
    this.#followed?.over.abort();
    this.#followed = undefined;
  }

  /** Sends a change to the scheduler. Resolves to a status message once the change is accepted. */
  async change(wish: ServicesChange): Promise<string> {
    const { reach, signal } = this.#options;
    const services = await reach(signal);
    const isApp = wish.kind === 'change-app';
    await (isApp ? changeApp(services, wish, signal) : changeJob(services, wish, signal));
    // Refresh explicitly, because some changes produce no event.
    this.#followed?.feed.notice(isApp ? 'app' : 'job', isApp ? wish.app : wish.job);
    return isApp ? appChangeOutcome(wish.app, wish.change) : jobChangeWords(wish.job, wish.change).outcome;
  }
}
