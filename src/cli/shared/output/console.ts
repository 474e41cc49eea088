/**
 * Standard streams of a command: stdout carries data, and stderr carries messages. Terminal detection is centralized
 * here so that other code can be tested without a terminal. Control and bidirectional characters in terminal text are
 * escaped here for all commands.
 */

import { escapeControls } from '../../../base/text/sanitize.js';
import { wantsColor } from './color.js';
import { mapTextKeepingColorCodes } from './severity-color.js';

export interface Console {
  /** Whether stdout is a terminal. Otherwise lists and plans have stored IDs, for scripts. */
  readonly isTerminal?: boolean;
  /** Terminal width. Undefined if stdout is not a terminal, in which case output is not truncated. */
  readonly columns: number | undefined;
  /** Terminal height in lines. */
  readonly rows: number;
  /** Whether stdout uses colour. */
  readonly color: boolean;
  /** Whether prompts are possible: stdin and stderr are both terminals. */
  readonly canPrompt: boolean;
  /** Whether stderr is a terminal whose last line may be redrawn to show progress. */
  readonly canAnimate: boolean;
  /** Whether stdin and stdout are a terminal that allows a full-screen display. */
  readonly canRepaint: boolean;
  /** Writes data to stdout and resolves when it is flushed. Bytes, and text for a pipe, are not escaped. */
  print(data: string | Uint8Array): Promise<void>;
  /** Writes a status line to stderr, unless `--quiet` is set. */
  printMessage(line: string): void;
  /** Writes a footer or a suggested next step to stderr, on a terminal only. */
  hint(line: string): void;
  /** Writes text to stderr without a newline. It may begin with `ERASE_LINE`. */
  writeStderr(text: string): void;
  /** Reads the next line of stdin. Resolves to undefined at EOF. */
  readLine(): Promise<string | undefined>;
  /** Reads the next line of stdin with echo turned off. If several lines are pasted at once, it returns all of them. */
  readSecret(): Promise<string | undefined>;
}

export interface ConsoleOptions {
  /** Suppresses all messages except errors and prompts. */
  readonly quiet?: boolean | undefined;
}

export const ERASE_LINE = '\r\u001b[K';

export function openConsole(
  options: ConsoleOptions = {},
  streams: Pick<NodeJS.Process, 'stdin' | 'stdout' | 'stderr'> = process,
): Console {
  // Node opens stdin on first use, which takes milliseconds that most commands need not spend.
  const { stdout, stderr } = streams;
  const isTerminal = stdout.isTTY === true;
  const isQuiet = options.quiet === true;
  const isMoving = !isPlain(process.env);
  const writeStderr = (text: string) => {
    const erase = text.startsWith(ERASE_LINE) ? ERASE_LINE : '';
    stderr.write(`${erase}${escapeControls(text.slice(erase.length))}`);
  };
  const printMessage = (line: string) => (isQuiet ? undefined : void stderr.write(`${escapeControls(line)}\n`));
  const color = wantsColor(stdout);
  const forTerminal = (text: string) => (color ? mapTextKeepingColorCodes(text, escapeControls) : escapeControls(text));
  return {
    get columns() {
      // A terminal whose size was never set, such as a serial console, reports 0.
      return isTerminal ? stdout.columns || DEFAULT_COLUMNS : undefined;
    },
    get rows() {
      return stdout.rows || DEFAULT_ROWS;
    },
    color,
    isTerminal,
    get canPrompt() {
      return stderr.isTTY === true && streams.stdin.isTTY === true;
    },
    canAnimate: stderr.isTTY === true && !isQuiet && isMoving,
    get canRepaint() {
      return isTerminal && isMoving && streams.stdin.isTTY === true;
    },
    print: (data) =>
      new Promise((resolve) => {
        // A closed pipe raises the stream's error event, on which `main` exits.
        stdout.write(isTerminal && typeof data === 'string' ? forTerminal(data) : data, () => resolve());
      }),
    printMessage,
    hint: (line) => (isTerminal && stderr.isTTY === true ? printMessage(line) : undefined),
    writeStderr,
    readLine,
    readSecret,
  };
}

const DEFAULT_COLUMNS = 80;
const DEFAULT_ROWS = 24;

/** Whether animation is disabled, as it is for CI logs and screen readers. */
function isPlain(env: NodeJS.ProcessEnv): boolean {
  return [env.CI, env.MESOCTL_ACCESSIBLE].some((value) => value !== undefined && value !== '') || env.TERM === 'dumb';
}

async function readLine(): Promise<string | undefined> {
  const { createInterface } = await import('node:readline');
  // With `terminal: false`, the terminal driver edits the line and Ctrl-C still sends SIGINT.
  const lines = createInterface({ input: process.stdin, terminal: false });
  return new Promise((resolve) => {
    lines.once('line', (line) => {
      resolve(line);
      lines.close();
    });
    lines.once('close', () => resolve(undefined));
  });
}

/** Silence after a line that marks the end of a paste. Unread lines of a secret would reach the shell and its history. */
const PASTE_END_MS = 50;

async function readSecret(): Promise<string | undefined> {
  // Turn off echo before the first await, so that input that a program sends immediately is hidden too.
  if (process.stdin.isTTY) process.stdin.setRawMode(true);
  const { createInterface } = await import('node:readline');
  const { Writable } = await import('node:stream');
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // Use terminal mode and discard the echo. Ctrl-C then arrives as a key instead of a signal.
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  return new Promise((resolve) => {
    lines.once('SIGINT', () => {
      lines.close();
      process.kill(process.pid, 'SIGINT');
    });
    const received: string[] = [];
    let timer: NodeJS.Timeout | undefined;
    lines.on('line', (line) => {
      received.push(line);
      clearTimeout(timer);
      timer = setTimeout(() => lines.close(), PASTE_END_MS);
    });
    lines.once('close', () => {
      clearTimeout(timer);
      resolve(received.length === 0 ? undefined : [...received, lines.line].join('\n').replace(/\n+$/, ''));
    });
  });
}
