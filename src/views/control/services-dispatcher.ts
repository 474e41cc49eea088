/**
 * Executes the app and job commands of `top`. Follows at most one topic, and none unless a screen shows apps or jobs.
 */

import type { ServicesClient } from '../../services/api/services-client.js';
import type { ExplainClient } from '../explain/explanation.js';
import { appChangeAcceptedText, jobChangePrompt, projectChangePrompt } from '../fields/services/change-prompts.js';
import { changeApp, changeJob, changeProject } from './change-services.js';
import { ServicesFeed } from './services-feed.js';
import type { ServicesTopic, ServicesUpdate } from './services-updates.js';
import type { ServicesChange, ViewClock } from './ui-commands.js';

export interface ServicesDispatcherOptions {
  /** Connects to the services scheduler. Resolves to undefined if the cluster has none. */
  readonly connect: (signal: AbortSignal) => Promise<ServicesClient | undefined>;
  readonly client: ExplainClient;
  readonly clock: ViewClock;
  readonly onUpdate: (update: ServicesUpdate) => void;
  readonly signal: AbortSignal;
}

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
