/** Wires up the components of full-screen `top`: the model, its feeds, the UI and the command dispatcher. */

import { writeFile } from 'node:fs/promises';
import { systemRandom } from '../../../base/system/random.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import { readonlyContextMessage } from '../../../client/contexts/guard-context.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { ClusterFeed } from '../../../views/control/cluster-feed.js';
import { CommandDispatcher } from '../../../views/control/command-dispatcher.js';
import { followServiceProblems } from '../../../views/control/service-problems.js';
import type { ViewClock } from '../../../views/control/ui-commands.js';
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import type { Terminal } from '../../../views/tui/terminal.js';
import type { Ui, UiOptions } from '../../../views/tui/ui.js';
import type { TopSettings } from './settings.js';

export interface TopComponentOptions {
  readonly settings: TopSettings;
  readonly terminal: Pick<Terminal, 'columns' | 'rows' | 'pauseInput' | 'runSuspended'>;
  readonly createUi: (options: Omit<UiOptions, 'onCommand'>) => Ui;
  readonly clock: ViewClock;
  /** Called with the number of events that changed the model. */
  readonly onChange: (changes: number) => void;
  /** Called when the UI has received the response to a request. */
  readonly onResult: () => void;
  readonly signal: AbortSignal;
}

export interface TopComponents {
  readonly model: ClusterModel;
  readonly ui: Ui;
  readonly feed: ClusterFeed;
  readonly dispatcher: CommandDispatcher;
}

/** Time allowed to distinguish a leaderless cluster from an unreachable one. */
const LEADER_TIMEOUT_MS = 3_000;

export function createTopComponents(options: TopComponentOptions): TopComponents {
  const { settings, terminal, clock, onChange, onResult, signal } = options;
  const { columns, rows } = terminal;
  const { access, masters } = settings;
  const client = new OperatorClient({ access, masters, leaderTimeoutMs: LEADER_TIMEOUT_MS });
  signal.addEventListener('abort', () => client.close(), { once: true });
  const { context, clusterFlags, mastersText, theme } = settings;
  const model = createClusterModel(context?.name, 'display');
  const ui = options.createUi({
    screen: settings.screen,
    model,
    columns,
    rows,
    theme,
    masters: mastersText,
    masterFlag: clusterFlags.master,
    contextFlag: clusterFlags.context,
    barColor: context?.color,
    confirmName: context?.confirm === 'name' ? context.name : undefined,
    readonlyReason: context?.readonly === true ? readonlyContextMessage(context) : undefined,
  });
  const feed = new ClusterFeed({
    watch: (watching) => client.watchInBatches({ problems: true }, watching),
    model,
    clock,
    random: systemRandom,
    onChange,
  });
  const connectServices = async (requestSignal: AbortSignal) =>
    (await import('../../../views/control/display-services.js')).findDisplayServicesClient(
      { access, client, model },
      requestSignal,
    );
  void followServiceProblems({ connect: connectServices, clock }, signal, (problems) => {
    model.setServiceProblems(problems);
    onChange(1);
  });
  const dispatcher = new CommandDispatcher({
    client,
    model,
    connect: (agent) => createAgentClient(client, agent),
    connectServices,
    ui,
    clock,
    onResult,
    reconnect: () => feed.retryNow(),
    save: (name, text) => writeFile(name, text, { flag: 'wx', mode: 0o600 }),
    openShell: async (command) => (await import('./open-shell.js')).openShell(command, client, terminal),
    signal,
  });
  return { model, ui, feed, dispatcher };
}
