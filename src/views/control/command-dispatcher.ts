/**
 * Executes UI commands that require I/O and delivers the results to the screens. At most one log tail and one detail
 * request are active; a new one cancels the previous one. Errors are delivered as results and never thrown.
 */

import { MesoError } from '../../base/error.js';
import { formatCount, formatLocalDateTime } from '../../base/text/format.js';
import type { AgentClient } from '../../client/agent-client.js';
import type { AgentEndpoint } from '../../client/agent-endpoint.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import type { ExplainClient } from '../explain/explanation.js';
import type { TableName } from '../fields/rows.js';
import type { AppLogTask } from '../fields/services/service-rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import type { BackgroundDrain } from '../operations/agents/agent-changer.js';
import { AgentsDispatcher, type AgentsDispatcherOptions } from './agents-dispatcher.js';
import { followAppLog } from './app-log.js';
import { fetchAppUsage } from './app-usage.js';
import { explainEntity } from './explain-entity.js';
import { failureText } from './failure-text.js';
import { findEntity } from './find-entity.js';
import { ServicesDispatcher, type ServicesDispatcherOptions } from './services-dispatcher.js';
import { followTaskLog } from './task-log.js';
import { pollTaskUsage } from './task-usage.js';
import type {
  CommandResultListener,
  ContainerUsage,
  IoCommand,
  LogState,
  OpenShellCommand,
  ViewClock,
} from './ui-commands.js';

export interface CommandDispatcherOptions {
  readonly client: ExplainClient & AgentsDispatcherOptions['client'] & Pick<OperatorClient, 'killTask' | 'teardown'>;
  readonly model: ClusterModel;
  readonly connect: (agent: AgentEndpoint) => AgentClient;
  readonly connectServices: ServicesDispatcherOptions['connect'];
  readonly ui: CommandResultListener;
  readonly clock: ViewClock;
  /** Called after a result was delivered to the screens, to trigger a redraw. */
  readonly onResult: () => void;
  readonly reconnect: () => void;
  /** Writes `text` to a new file. Must never overwrite an existing file. */
  readonly save: (name: string, text: string) => Promise<void>;
  /** Runs an interactive shell in a task. Resolves to a status message when the shell exits. */
  readonly openShell: (command: OpenShellCommand) => Promise<string>;
  readonly signal: AbortSignal;
}

const SAMPLE_MS = 1_000;
const SEARCH_DEBOUNCE_MS = 50;
const APP_USAGE_INTERVAL_MS = 5_000;

export class CommandDispatcher {
  readonly #options: CommandDispatcherOptions;
  readonly #services: ServicesDispatcher;
  readonly #agents: AgentsDispatcher;
  #search = new AbortController();
  #log = new AbortController();
  #detail = new AbortController();
  #appUsage = new AbortController();
  #logTasks: readonly AppLogTask[] = [];

  constructor(options: CommandDispatcherOptions) {
    this.#options = options;
    const { clock, onResult, connectServices, signal, ui } = options;
    this.#agents = new AgentsDispatcher(options);
    this.#services = new ServicesDispatcher({
      connect: connectServices,
      client: options.client,
      clock,
      onUpdate: (update) => {
        if (update.kind === 'app' || update.kind === 'project') this.#logTasks = update.found?.logTasks ?? [];
        ui.onServices(update);
        onResult();
      },
      signal,
    });
  }

  /** The drains that stop if `top` exits. */
  get waitingDrains(): readonly BackgroundDrain[] {
    return this.#agents.waitingDrains;
  }

  dispatch(command: IoCommand): void {
    switch (command.kind) {
      case 'reconnect':
        this.#options.reconnect();
        return;
      case 'kill-task':
        void this.#runAction(() => this.#kill(command));
        return;
      case 'teardown-framework':
        void this.#runAction(() => this.#teardown(command.frameworkId));
        return;
      case 'open-shell':
        void this.#runAction(() => this.#options.openShell(command));
        return;
      case 'change-app':
      case 'change-job':
        void this.#runAction(() => this.#services.change(command));
        return;
      case 'change-project':
        // With a title, a failure is shown in a panel. A warning about data loss would not fit in the status bar.
        void this.#runAction(() => this.#services.change(command), `The change of ${command.project} failed`);
        return;
      case 'preview-agent-change':
        void this.#agents.preview(command.request);
        return;
      case 'change-agent':
        void this.#runAction(() => this.#agents.change(command.request), 'The change of the agent failed');
        return;
      case 'search-workloads':
        void this.#searchWorkloads(command.text);
        return;
      case 'follow-services':
        this.#services.follow(command.topic);
        return;
      case 'stop-services':
        this.#logTasks = [];
        this.#services.stop();
        return;
      case 'follow-app-usage':
        this.#appUsage.abort();
        this.#appUsage = new AbortController();
        void this.#followAppUsage(AbortSignal.any([this.#options.signal, this.#appUsage.signal]));
        return;
      case 'stop-app-usage':
        this.#appUsage.abort();
        return;
      case 'save-log':
        void this.#runAction(() => this.#save(command));
        return;
      case 'fetch-detail':
        this.#detail.abort();
        this.#detail = new AbortController();
        void this.#fetchDetail(command, AbortSignal.any([this.#options.signal, this.#detail.signal]));
        return;
      case 'fetch-why':
        void this.#fetchWhy(command);
        return;
      case 'follow-log':
        this.#stopLog();
        void followTaskLog(
          this.#options,
          command,
          (state) => this.#showLog(state),
          AbortSignal.any([this.#options.signal, this.#log.signal]),
        );
        return;
      case 'follow-app-log':
        this.#stopLog();
        void followAppLog(
          this.#options,
          { tasks: () => this.#logTasks, file: command.file },
          (state) => this.#showLog(state),
          AbortSignal.any([this.#options.signal, this.#log.signal]),
        );
        return;
      case 'stop-log':
        this.#stopLog();
    }
  }

  /** `action` resolves to a status message. Warnings that follow it are shown in a panel. */
  async #runAction(action: () => Promise<string | readonly string[]>, failureTitle?: string): Promise<void> {
    const { ui, onResult } = this.#options;
    try {
      const [status = '', ...warnings] = [await action()].flat();
      ui.onActionDone({
        ok: true,
        ...(warnings.length > 0 ? { title: status, text: warnings.join(' ') } : { text: status }),
      });
    } catch (error) {
      ui.onActionDone({ ok: false, text: failureText(error), title: failureTitle });
    }
    onResult();
  }

  async #kill({ frameworkId, taskId }: { readonly frameworkId: string; readonly taskId: string }): Promise<string> {
    const request = { task_id: { value: taskId }, framework_id: { value: frameworkId } };
    const { task, waits_for_agent } = await this.#options.client.killTask(request);
    const agentRow = this.#options.model.tables.agents.get(task.agent_id?.value ?? '');
    const host = agentRow?.displayName ?? agentRow?.agent.hostname ?? 'its agent';
    return waits_for_agent === true
      ? `${taskId} will be killed when ${host} reconnects`
      : `killing ${taskId} on ${host}`;
  }

  async #teardown(frameworkId: string): Promise<string> {
    const name = this.#options.model.tables.frameworks.get(frameworkId)?.framework.name ?? frameworkId;
    await this.#options.client.teardown({ value: frameworkId });
    return `tore down framework ${name}; killing its tasks`;
  }

  async #save({ taskKey, lines }: { readonly taskKey: string; readonly lines: readonly string[] }): Promise<string> {
    const taskId = taskKey
      .slice(taskKey.indexOf('/') + 1)
      .replace(/[^\w.-]/g, '_')
      .slice(0, 100);
    const time = formatLocalDateTime(this.#options.clock.unixMs() / 1000)
      .slice(0, 19)
      .replaceAll(/[-:]/g, '')
      .replace(' ', '-');
    const name = `${taskId}-${time}.log`;
    await this.#options.save(name, `${lines.join('\n')}\n`);
    return `${formatCount(lines.length)} lines saved to ${name}`;
  }

  async #searchWorkloads(text: string): Promise<void> {
    const { clock, onResult, ui } = this.#options;
    this.#search.abort();
    this.#search = new AbortController();
    const signal = AbortSignal.any([this.#options.signal, this.#search.signal]);
    await clock.pause(SEARCH_DEBOUNCE_MS, signal);
    const result = signal.aborted ? undefined : await this.#services.search(text, signal);
    if (result === undefined || signal.aborted) return;
    ui.onWorkloadsFound(result);
    onResult();
  }

  async #fetchWhy({ table, key }: { readonly table: TableName; readonly key: string }): Promise<void> {
    const { model, ui, clock, client, onResult } = this.#options;
    const now = model.masterTime(clock.unixMs());
    ui.onWhy(table, key, await explainEntity(model, { table, key, now }, client));
    onResult();
  }

  async #fetchDetail(command: { readonly table: TableName; readonly key: string }, signal: AbortSignal): Promise<void> {
    const { table, key } = command;
    const { ui, onResult } = this.#options;
    try {
      const match = await findEntity(this.#options.client, { table, key }, signal);
      const publish = (usage?: ContainerUsage) => {
        if (signal.aborted) return;
        ui.onDetail(table, key, { kind: 'found', match, usage });
        onResult();
      };
      publish();
      if (table === 'tasks') await this.#sampleUsage({ key, match }, signal, publish);
    } catch (error) {
      if (signal.aborted) return;
      ui.onDetail(table, key, { kind: 'failed', reason: failureText(error) });
      onResult();
    }
  }

  /** Takes the two samples needed to compute CPU usage. If the agent does not respond, usage is simply omitted. */
  async #sampleUsage(
    subject: { readonly key: string; readonly match: api.Response_Match },
    signal: AbortSignal,
    publish: (usage: ContainerUsage) => void,
  ): Promise<void> {
    try {
      await pollTaskUsage(this.#options, subject, { intervalMs: SAMPLE_MS, samples: 2 }, publish, signal);
    } catch (error) {
      if (!(error instanceof MesoError) && !signal.aborted) throw error;
    }
  }

  async #followAppUsage(signal: AbortSignal): Promise<void> {
    const { clock, onResult, ui } = this.#options;
    while (!signal.aborted) {
      const keys = this.#logTasks.map(({ key }) => key);
      const usage = await fetchAppUsage(this.#options, keys, signal);
      if (signal.aborted) return;
      ui.onAppUsage(usage);
      onResult();
      await clock.pause(keys.length === 0 ? SAMPLE_MS : APP_USAGE_INTERVAL_MS, signal);
    }
  }

  #showLog(state: LogState): void {
    this.#options.ui.onLog(state);
    this.#options.onResult();
  }

  #stopLog(): void {
    this.#log.abort();
    this.#log = new AbortController();
  }
}
