/** Runs full-screen `mesoctl top`. It takes over the terminal first, so that no key is lost while Ink loads. */
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { sh } from '../../../base/text/shell-word.js';
import type { CommandDispatcher } from '../../../views/control/command-dispatcher.js';
import { problemCountText } from '../../../views/fields/health/problems.js';
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import type { BackgroundDrain } from '../../../views/operations/agents/agent-changer.js';
import { replaceControlChars } from '../../../views/text/width.js';
import {
  type Terminal,
  type TerminalExitReason,
  type TerminalHandlers,
  withTerminal,
} from '../../../views/tui/terminal.js';
import { systemTuiTimers } from '../../../views/tui/timers.js';
import { TopScreen } from '../../../views/tui/top-screen.js';
import { limitHeapGrowth } from './limit-heap.js';
import type { TopSettings } from './settings.js';

/** Exit status when the terminal disconnects: 128 + SIGHUP. */
const HANGUP_STATUS = 129;

/** Runs `top` in full-screen mode and returns the exit status. */
export async function runFullScreen(settings: TopSettings): Promise<number> {
  const session = new Session(settings);
  let exitReason: TerminalExitReason;
  try {
    exitReason = await withTerminal(process, systemTuiTimers, (terminal) => session.start(terminal));
  } finally {
    session.close();
  }
  if (exitReason.kind === 'gone') return HANGUP_STATUS;
  return exitReason.kind === 'signal' ? 128 + exitReason.number : 0;
}

class Session {
  readonly #settings: TopSettings;
  readonly #finished = new AbortController();
  #screen: TopScreen | undefined;
  #model: ClusterModel | undefined;
  #dispatcher: CommandDispatcher | undefined;

  constructor(settings: TopSettings) {
    this.#settings = settings;
  }

  start(terminal: Terminal): TerminalHandlers {
    const screen = new TopScreen({
      terminal,
      schedule: systemTuiTimers,
      unixMs,
      onCommand: (command) => this.#dispatcher?.dispatch(command),
    });
    this.#screen = screen;
    const handlers = screen.start();
    this.#load(terminal, screen).catch((error: unknown) => terminal.fail(error));
    const lastLine = () =>
      [
        closingLine(this.#model, this.#settings.mastersText),
        ...(this.#dispatcher?.waitingDrains ?? []).flatMap(interruptedDrainLines),
      ].join('\n');
    return { ...handlers, lastLine };
  }

  close(): void {
    this.#finished.abort();
    this.#screen?.close();
  }

  async #load(terminal: Terminal, screen: TopScreen): Promise<void> {
    // With DEV set, Ink would try to load its development tools.
    delete process.env.DEV;
    const { createUi } = await import('../../../views/tui/create-ui.js');
    const { createTopComponents } = await import('./full-screen-parts.js');
    if (this.#finished.signal.aborted) return;
    limitHeapGrowth();
    const { model, ui, feed, dispatcher } = createTopComponents({
      settings: this.#settings,
      terminal,
      createUi: (options) => createUi({ ...options, onCommand: (command) => screen.execute(command) }),
      clock: { unixMs, pause },
      onChange: (changes) => screen.onChange(changes),
      onResult: () => screen.repaint('result'),
      signal: this.#finished.signal,
    });
    this.#model = model;
    this.#dispatcher = dispatcher;
    screen.attach(ui, model);
    feed.run(this.#finished.signal).catch((error: unknown) => terminal.fail(error));
  }
}

function unixMs(): number {
  return systemClock.now().unixMs;
}

function interruptedDrainLines({ agentId, name }: BackgroundDrain): readonly string[] {
  return [
    `${replaceControlChars(name)} is deactivated, but not drained. Moves that have begun continue.`,
    sh`Finish with: mesoctl agent drain ${agentId}`,
    sh`Cancel with: mesoctl agent reactivate ${agentId}`,
  ];
}

/** Returns the summary that is printed on exit, such as `prod: 2 problems`. */
function closingLine(model: ClusterModel | undefined, masters: string): string {
  if (model === undefined || model.cluster.name === '') return `${masters}: not connected`;
  const isStale = model.connection.kind === 'stale' ? ', connection lost' : '';
  return `${model.cluster.name}: ${problemCountText(model.problems(0))}${isStale}`;
}
