/**
 * The interface between the UI of `top` and its terminal. The UI takes keys and time, and produces frames and commands.
 * It has no access to the terminal, network or clock; the caller draws the frames and executes the commands.
 */

import type { HeaderBarColor } from '../../client/contexts/contexts.js';
import type { CommandResultListener, IoCommand } from '../control/ui-commands.js';
import type { TableName } from '../fields/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';

export type ScreenName = 'overview' | TableName | 'events' | 'apps' | 'jobs' | 'queue';

/** A key press or a whole paste. Pasted text is never interpreted as keys. */
export type Key =
  /** Typed or pasted text. `isInRun` is set if it arrived in the same read as other characters. */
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

/** A side effect that the UI requests: either terminal control or other I/O. */
export type UiCommand =
  | IoCommand
  | { readonly kind: 'quit' }
  /** Suspends the process (Ctrl-Z). */
  | { readonly kind: 'suspend' }
  /** Copies text to the terminal's clipboard with OSC 52. The UI also displays the text. */
  | { readonly kind: 'copy'; readonly text: string }
  /** Enables or disables mouse reporting. */
  | { readonly kind: 'mouse'; readonly on: boolean };

export interface UiOptions {
  readonly model: ClusterModel;
  readonly columns: number;
  readonly rows: number;
  readonly theme: Theme;
  /** The initial screen. Defaults to the overview. */
  readonly screen?: ScreenName;
  /** Executes a command. It may be called during rendering, so it must not render a frame synchronously. */
  readonly onCommand: (command: UiCommand) => void;
  /** The master addresses as the user entered them, such as `m1:5050,m2:5050`. */
  readonly masters?: string | undefined;
  /** The value of `--master`, if given. Copied commands include it, so that they target the same cluster. */
  readonly masterFlag?: string | undefined;
  /** The context named on the command line, if any. Copied commands include it too. */
  readonly contextFlag?: string | undefined;
  /** Background colour that highlights the header line. */
  readonly barColor?: HeaderBarColor | undefined;
  /** If set, the user must type this name instead of `y` to confirm any change. */
  readonly confirmName?: string | undefined;
  /** If set, changes are disabled: their key hints are hidden, and pressing such a key shows this reason. */
  readonly readonlyReason?: string | undefined;
}

export interface Theme {
  /** The colour scheme. `none` (NO_COLOR, TERM=dumb) relies on glyphs, text and reverse video. */
  readonly colors: 'none' | '16' | 'dark' | 'light';
  /** Whether bars and sparklines use Unicode blocks instead of `#`, `=`, `.` and `_.-=#`. */
  readonly unicode: boolean;
}

export interface Ui extends CommandResultListener {
  handleKey(key: Key, nowUnixMs: number): void;
  /** Sets the terminal size, keeping the selection visible. */
  resize(columns: number, rows: number): void;
  /** Renders exactly `rows` lines of at most `columns` cells, with SGR sequences but no cursor movement or newlines. */
  frame(nowUnixMs: number): readonly string[];
  /** Whether anything other than ages may have changed since the last frame. */
  readonly isDirty: boolean;
  close(): void;
}
