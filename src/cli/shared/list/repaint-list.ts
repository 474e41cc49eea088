/**
 * Implements `--watch` on a terminal with the renderer of `top`. Changes are redrawn at most four times a second, and
 * ages once a second. q and Ctrl-C quit, and Ctrl-Z suspends.
 */

import { SIGINT } from '../../../base/signals.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import { FramePainter } from '../../../views/tui/painter.js';
import { type Terminal, type TerminalHandlers, withTerminal } from '../../../views/tui/terminal.js';
import { systemTuiTimers } from '../../../views/tui/timers.js';
import type { EntityType } from '../sessions/entity-types.js';
import type { ClusterSession } from '../sessions/session.js';
import { followClusterEvents } from './follow.js';
import type { ListOptions } from './list-options.js';
import { LiveListRenderer } from './list-renderer.js';

const CHANGE_MS = 250;
const TICK_MS = 1_000;
const CTRL_C = 0x03;
const CTRL_L = 0x0c;
const CTRL_Z = 0x1a;
const LETTER_Q = 0x71;

/** Shows a live list, repainting it in place on the terminal. Returns the exit status. */
export async function watchListInPlace<N extends TableName>(
  noun: EntityType<N>,
  options: ListOptions<RowByTable[N]>,
  session: ClusterSession,
): Promise<number> {
  const finished = new AbortController();
  const renderer = new LiveListRenderer(noun, options, session.console.color);
  let repainter: Repainter | undefined;
  try {
    const exitReason = await withTerminal(process, systemTuiTimers, (terminal) => {
      const painted = new Repainter(terminal, ({ columns, rows }) =>
        renderer.frame({ columns, rows }, session.nowMs()),
      );
      repainter = painted;
      followClusterEvents(session, {
        kinds: noun.kinds,
        what: `the list of ${noun.many}`,
        signal: finished.signal,
        onEvent: (event, model, isLive) => {
          if (event.type === 'SNAPSHOT_END') renderer.show(model);
          if (isLive || event.type === 'SNAPSHOT_END') painted.repaintSoon();
        },
        onLost: () => painted.repaintSoon(),
      }).catch((error: unknown) => terminal.fail(error));
      return painted.handlers();
    });
    return exitReason.kind === 'signal' ? 128 + exitReason.number : 0;
  } finally {
    finished.abort();
    repainter?.close();
  }
}

/** Throttles redraws and handles key presses. */
class Repainter {
  readonly #terminal: Terminal;
  readonly #painter: FramePainter;
  readonly #frame: () => readonly string[];
  #cancelNext: (() => void) | undefined;
  #cancelTick: (() => void) | undefined;

  constructor(terminal: Terminal, frame: (size: Terminal) => readonly string[]) {
    this.#terminal = terminal;
    this.#painter = new FramePainter(terminal.output, systemTuiTimers);
    this.#frame = () => frame(terminal);
    this.#tick();
  }

  handlers(): TerminalHandlers {
    return {
      onInput: (bytes) => this.#onInput(bytes),
      onResize: () => this.#repaintWhole(),
      onSuspend: () => this.#painter.pause(),
      onResume: () => {
        this.#painter.resume();
        this.#repaintWhole();
      },
    };
  }

  /** Schedules a redraw, coalescing changes that arrive close together. */
  repaintSoon(): void {
    this.#cancelNext ??= systemTuiTimers.after(CHANGE_MS, () => {
      this.#cancelNext = undefined;
      this.#paint();
    });
  }

  close(): void {
    this.#painter.pause();
    this.#cancelNext?.();
    this.#cancelTick?.();
  }

  #tick(): void {
    this.#paint();
    this.#cancelTick = systemTuiTimers.after(TICK_MS, () => this.#tick());
  }

  #paint(): void {
    this.#painter.show(this.#frame());
  }

  #repaintWhole(): void {
    this.#painter.invalidate();
    this.#paint();
  }

  #onInput(bytes: Uint8Array): void {
    for (const byte of bytes) {
      if (byte === CTRL_C) this.#terminal.end({ kind: 'signal', number: SIGINT });
      else if (byte === LETTER_Q) this.#terminal.end({ kind: 'quit' });
      else if (byte === CTRL_Z) this.#terminal.suspend();
      else if (byte === CTRL_L) this.#repaintWhole();
    }
  }
}
