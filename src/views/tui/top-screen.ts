/**
 * Connects the UI of `top` to a terminal: forwards keys to the screens and frames to the painter, paced by `nextRepaintTimeMs`.
 * Until the screens and Ink are loaded, it buffers keys.
 *
 * Invariants: Ctrl-C and terminal disconnects are handled regardless of the screens; all changes since the last frame
 * are coalesced into one redraw; nothing is drawn while a shell has the terminal.
 */

import { SIGINT } from '../../base/signals.js';
import type { IoCommand } from '../control/ui-commands.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { KeyInput, type KeyPress } from './key-input.js';
import { FramePainter } from './painter.js';
import { nextRepaintTimeMs, type RepaintReason } from './repaint-pace.js';
import type { Terminal, TerminalHandlers } from './terminal.js';
import type { TuiTimers } from './timers.js';
import type { Key, Ui, UiCommand } from './ui.js';

/** Dependencies of `TopScreen`. Commands that do not concern the terminal itself are passed to `onCommand`. */
export interface TopScreenOptions {
  readonly terminal: Terminal;
  readonly schedule: TuiTimers;
  /** Returns the local wall-clock time, in Unix milliseconds. */
  readonly unixMs: () => number;
  readonly onCommand: (command: IoCommand) => void;
}

/** Maximum number of keys buffered before the screens are attached. */
const MAX_EARLY_KEYS = 64;
/** Maximum length of the base64 payload that terminals accept in an OSC 52 clipboard sequence. */
const MAX_COPY_CHARS = 74_000;

export class TopScreen {
  readonly #options: TopScreenOptions;
  readonly #painter: FramePainter;
  readonly #input: KeyInput;
  #ui: Ui | undefined;
  #model: ClusterModel | undefined;
  #earlyKeys: Key[] = [];
  #lastDrawMs = Number.NEGATIVE_INFINITY;
  #planned: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #cancelTick: (() => void) | undefined;
  #changes = 0;
  #changesLastSecond = 0;

  constructor(options: TopScreenOptions) {
    this.#options = options;
    this.#painter = new FramePainter(options.terminal.output, options.schedule);
    this.#input = new KeyInput(options.schedule, (press) => this.#onPress(press));
  }

  /** Starts the once-per-second tick. */
  start(): TerminalHandlers {
    this.#tickLater();
    return {
      onInput: (bytes) => this.#input.push(bytes),
      onResize: (columns, rows) => this.#onResize(columns, rows),
      onSuspend: () => this.#painter.pause(),
      onResume: () => {
        this.#painter.resume();
        this.#redraw();
      },
    };
  }

  /** Hands drawing and key handling to `ui`, and replays the buffered keys. */
  attach(ui: Ui, model: ClusterModel): void {
    this.#ui = ui;
    this.#model = model;
    for (const key of this.#earlyKeys.splice(0)) this.#handle(key);
    this.repaint('key');
  }

  /** Schedules a redraw after the model has applied `changes` events. */
  onChange(changes: number): void {
    this.#changes += changes;
    this.repaint('change');
  }

  repaint(reason: RepaintReason): void {
    const { schedule, terminal } = this.#options;
    const nowMs = schedule.nowMs();
    const atMs = nextRepaintTimeMs(reason, this.#lastDrawMs, nowMs, {
      changesPerSecond: Math.max(this.#changes, this.#changesLastSecond),
      stalledMs: terminal.output.stalledMs,
    });
    if (atMs === Number.POSITIVE_INFINITY || (this.#planned !== undefined && this.#planned.atMs <= atMs)) return;
    this.#planned?.cancel();
    this.#planned = undefined;
    if (atMs <= nowMs) this.#draw();
    else
      this.#planned = {
        atMs,
        cancel: schedule.after(atMs - nowMs, () => {
          this.#planned = undefined;
          this.#draw();
        }),
      };
  }

  close(): void {
    this.#painter.pause();
    this.#planned?.cancel();
    this.#cancelTick?.();
    this.#input.close();
    this.#ui?.close();
  }

  #onPress({ key, isRepeat }: KeyPress): void {
    if (key.kind === 'ctrl' && key.letter === 'c') {
      this.#options.terminal.end({ kind: 'signal', number: SIGINT });
      return;
    }
    if (key.kind === 'ctrl' && key.letter === 'l') {
      this.#redraw();
      return;
    }
    if (this.#ui === undefined) {
      this.#onEarlyKey(key);
      return;
    }
    this.#handle(key);
    if (!isRepeat) this.#painter.skipThrottle();
    this.repaint(isRepeat ? 'repeat' : 'key');
  }

  #onEarlyKey(key: Key): void {
    if (key.kind === 'text' && key.text === 'q') this.#options.terminal.end({ kind: 'quit' });
    else if (key.kind === 'ctrl' && key.letter === 'z') this.#options.terminal.suspend();
    else if (this.#earlyKeys.length < MAX_EARLY_KEYS) this.#earlyKeys.push(key);
  }

  #handle(key: Key): void {
    this.#ui?.handleKey(key, this.#options.unixMs());
  }

  execute(command: UiCommand): void {
    const { terminal, onCommand } = this.#options;
    switch (command.kind) {
      case 'quit':
        terminal.end({ kind: 'quit' });
        return;
      case 'suspend':
        terminal.suspend();
        return;
      case 'mouse':
        terminal.setMouse(command.on);
        return;
      case 'copy':
        terminal.output.write(copySequence(command.text));
        return;
      default:
        // A result can arrive synchronously and cause a redraw, which must not happen while React is rendering.
        queueMicrotask(() => onCommand(command));
    }
  }

  #onResize(columns: number, rows: number): void {
    this.#ui?.resize(columns, rows);
    this.#redraw();
  }

  /** Forces a full repaint, for when the terminal's contents are unknown. */
  #redraw(): void {
    this.#painter.invalidate();
    this.#draw();
  }

  #draw(): void {
    const { schedule, unixMs } = this.#options;
    this.#lastDrawMs = schedule.nowMs();
    if (this.#ui !== undefined) this.#painter.show(this.#ui.frame(unixMs()));
  }

  /** Schedules the next tick on a second boundary, so that the displayed clock never skips a second. */
  #tickLater(): void {
    const waitMs = 1000 - (this.#options.unixMs() % 1000);
    this.#cancelTick = this.#options.schedule.after(waitMs, () => {
      this.#changesLastSecond = this.#changes;
      this.#changes = 0;
      this.#model?.tick(this.#options.unixMs());
      this.repaint('tick');
      this.#tickLater();
    });
  }
}

/** Returns the OSC 52 sequence that copies `text` to the terminal's clipboard. It also works over SSH. */
function copySequence(text: string): string {
  const base64 = Buffer.from(text, 'utf8').toString('base64');
  return base64.length > MAX_COPY_CHARS ? '' : `\u001b]52;c;${base64}\u0007`;
}
