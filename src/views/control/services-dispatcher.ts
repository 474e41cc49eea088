/**
 * Executes the app and job commands of `top`. Follows at most one topic, and none unless a screen shows apps or jobs.
 */

import { withinTimeout } from '../../client/within-timeout.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import type { ExplainClient } from '../explain/explanation.js';
import { appChangeAcceptedText, jobChangePrompt, projectChangePrompt } from '../fields/services/change-prompts.js';
import { changeApp, changeJob, changeProject } from './change-services.js';
import { failureText } from './failure-text.js';
import { ServicesFeed } from './services-feed.js';
import type { ServicesTopic, ServicesUpdate } from './services-updates.js';
import type { ServicesChange, ViewClock, WorkloadMatch, WorkloadSearchResult } from './ui-commands.js';

export interface ServicesDispatcherOptions {
  /** Connects to the services scheduler. Resolves to undefined if the cluster has none. */
  readonly connect: (signal: AbortSignal) => Promise<ServicesClient | undefined>;
  readonly client: ExplainClient;
  readonly clock: ViewClock;
  readonly onUpdate: (update: ServicesUpdate) => void;
  readonly signal: AbortSignal;
}

/** Short, because the go-to prompt waits for the search before it opens anything. */
const SEARCH_TIMEOUT_MS = 3_000;

export class ServicesDispatcher {
  readonly #options: ServicesDispatcherOptions;
  #followed: { readonly feed: ServicesFeed; readonly controller: AbortController } | undefined;

  constructor(options: ServicesDispatcherOptions) {
    this.#options = options;
  }

  follow(topic: ServicesTopic): void {
    this.stop();
    const controller = new AbortController();
    const feed = new ServicesFeed({
      ...this.#options,
      topic,
      signal: AbortSignal.any([this.#options.signal, controller.signal]),
    });
    this.#followed = { feed, controller };
    void feed.run();
  }

  stop(): void {
    this.#followed?.controller.abort();
    this.#followed = undefined;
  }

  /** Never rejects: a failure is part of the result. */
  async search(text: string, signal: AbortSignal): Promise<WorkloadSearchResult> {
    try {
      const found = await withinTimeout(SEARCH_TIMEOUT_MS, 'the built-in scheduler', async (deadline) => {
        const limited = AbortSignal.any([signal, deadline]);
        return (await this.#options.connect(limited))?.searchNames(text, limited);
      });
      const { apps = [], jobs = [], projects = [] } = found ?? {};
      const matches: readonly WorkloadMatch[] = [
        ...projects.map(({ item, name, rank }) => ({ kind: 'project', id: item, name, rank }) as const),
        ...apps.map(({ item: { id, state }, name, rank }) => ({ kind: 'app', id, name, rank, state }) as const),
        ...jobs.map(({ item, name, rank }) => ({ kind: 'job', id: item, name, rank }) as const),
      ];
      return { text, matches };
    } catch (error) {
      return { text, matches: [], failure: failureText(error) };
    }
  }

  /** Sends a change to the scheduler. Resolves to a status message and the scheduler's warnings once it is accepted. */
  async change(command: ServicesChange): Promise<string | readonly [status: string, ...warnings: string[]]> {
    const { connect, signal } = this.#options;
    const services = await connect(signal);
    if (command.kind === 'change-project') {
      await changeProject(services, command, signal);
      this.#followed?.feed.markChanged('project', command.project);
      return projectChangePrompt(command.project, command.change).outcome;
    }
    // Refresh explicitly, because some changes produce no event.
    if (command.kind === 'change-job') {
      await changeJob(services, command, signal);
      this.#followed?.feed.markChanged('job', command.job);
      return jobChangePrompt(command.job, command.change).outcome;
    }
    const warnings = await changeApp(services, command, signal);
    this.#followed?.feed.markChanged('app', command.app);
    return [appChangeAcceptedText(command.app, command.change), ...warnings];
  }
}
