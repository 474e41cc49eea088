/**
 * `top` between its terminal and its model: keys and time in, whole frames and wishes out. Pure: no terminal, no network, no
 * clock. The shell (tui/app) owns those, draws frames, and carries wishes out.
 */
import type { OutsideWish, WishAnswers } from '../control/wish.js';
import type { TableName } from '../facts/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';

export type ScreenName = 'overview' | TableName | 'events' | 'apps' | 'jobs';

/** One key press, or one paste as a whole (a paste is text, never keys). */
export type Key =
  /** `isInRun`: it came in one read with other characters. */
  | { readonly kind: 'text'; readonly text: string; readonly pasted: boolean; readonly isInRun?: true }
  | { readonly kind: 'ctrl'; readonly letter: string }
  | {
      readonly kind: 'named';
      readonly name:
        | 'up'
        | 'down'
        | 'left'
        | 'right'
        | 'page-up'
        | 'page-down'
        | 'home'
        | 'end'
        | 'enter'
        | 'escape'
        | 'backspace'
        | 'delete'
        | 'tab'
        | 'shift-tab';
    };

/** What the user wants of the terminal, and of the world outside. */
export type Wish =
  | OutsideWish
  | { readonly kind: 'quit' }
  /** The terminal's own suspension (Ctrl-Z). */
  | { readonly kind: 'suspend' }
  /** Into the terminal's clipboard (OSC 52); the text is shown as well. */
  | { readonly kind: 'copy'; readonly text: string }
  /** Mouse reports on or off. */
  | { readonly kind: 'mouse'; readonly on: boolean };

export interface UiOptions {
  readonly model: ClusterModel;
  readonly columns: number;
  readonly rows: number;
  readonly theme: Theme;
  /** `m1:5050,m2:5050`: what is being connected to, as the user wrote it. */
  readonly masters?: string | undefined;
  /** The value of --master where it was given: commands that are copied name it too, or they would ask another cluster. */
  readonly masterFlag?: string | undefined;
  /** The context that was named on the command line, for the same reason. */
  readonly contextFlag?: string | undefined;
  /** The first line stands out in it. */
  readonly barColor?: BarColor | undefined;
  /** What must be typed where others answer with y. */
  readonly confirmName?: string | undefined;
  /** What may be done; a key whose action may not be done is not in the bar, and says why when pressed. */
  readonly readonlyReason?: string | undefined;
}

export const BAR_COLORS = ['red', 'yellow', 'green', 'blue', 'magenta', 'cyan'] as const;
export type BarColor = (typeof BAR_COLORS)[number];

export interface Theme {
  /** none: glyphs, words and reverse video tell all (NO_COLOR, TERM=dumb). */
  readonly colors: 'none' | '16' | 'dark' | 'light';
  /** UTF-8 bars and sparklines; else `#`, `=`, `.` and `_.-=#`. */
  readonly unicode: boolean;
}

export interface Ui extends WishAnswers {
  /** With another screen than the overview. */
  begin(screen: ScreenName): readonly OutsideWish[];
  handleKey(key: Key, nowUnixMs: number): readonly Wish[];
  /** Selection stays in view. */
  resize(columns: number, rows: number): void;
  /** Exactly `rows` lines, none wider than `columns`, with SGR sequences inside; no cursor movement, no line ends. */
  frame(nowUnixMs: number): readonly string[];
  /** Whether a frame now could differ from the last one by more than ages. */
  readonly isDirty: boolean;
}
