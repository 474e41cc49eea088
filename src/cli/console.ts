/**
 * Where a command prints: stdout is data, stderr is talk. The one place that asks what the two are, so that everything else
 * can be tested without a terminal. Control and bidirectional characters in text for a terminal are escaped here, whichever command prints it.
 */

import { escapeControls } from '../base/text/sanitize.js';
import { wantsColor } from './color.js';
import { mapBetweenColors } from './severity-color.js';

export interface Console {
  /** Cells of a line of stdout; undefined: no terminal, and nothing is cut. */
  readonly columns: number | undefined;
  /** Lines that a terminal shows at once. */
  readonly rows: number;
  /** Of stdout. */
  readonly color: boolean;
  /** Somebody sits there who can answer: stdin and stderr are terminals. */
  readonly canAsk: boolean;
  /** stderr is a terminal whose last line may be painted over. */
  readonly isLively: boolean;
  /** stdin and stdout are a terminal that may be taken whole. */
  readonly canRepaint: boolean;
  /** Data. Bytes are written unchanged, and so is text that goes to a pipe. Resolves when more may follow. */
  print(data: string | Uint8Array): Promise<void>;
  /** One line of talk, for people and logs alike. */
  say(line: string): void;
  /** Talk that only helps somebody who watches: footers, next steps. */
  hint(line: string): void;
  /** Text on stderr, without a line feed. It may begin with `ERASE_LINE`. */
  writeTalk(text: string): void;
  /** The next line of stdin; undefined: its end. */
  readLine(): Promise<string | undefined>;
  /** The same, and the terminal does not show it. */
  readSecret(): Promise<string | undefined>;
}

export interface ConsoleOptions {
  /** No talk at all but errors and questions. */
  readonly quiet?: boolean | undefined;
}

export const ERASE_LINE = '\r\u001b[K';

export function openConsole(
  options: ConsoleOptions = {},
  { stdin, stdout, stderr }: Pick<NodeJS.Process, 'stdin' | 'stdout' | 'stderr'> = process,
): Console {
  const isTerminal = stdout.isTTY === true;
  const isQuiet = options.quiet === true;
  const isMoving = !isPlain(process.env);
  const writeTalk = (text: string) => {
    const erase = text.startsWith(ERASE_LINE) ? ERASE_LINE : '';
    stderr.write(`${erase}${escapeControls(text.slice(erase.length))}`);
  };
  const say = (line: string) => (isQuiet ? undefined : void stderr.write(`${escapeControls(line)}\n`));
  const color = wantsColor(stdout);
  const forTerminal = (text: string) => (color ? mapBetweenColors(text, escapeControls) : escapeControls(text));
  return {
    get columns() {
      return isTerminal ? stdout.columns : undefined;
    },
    get rows() {
      return stdout.rows ?? DEFAULT_ROWS;
    },
    color,
    canAsk: stdin.isTTY === true && stderr.isTTY === true,
    isLively: stderr.isTTY === true && !isQuiet && isMoving,
    canRepaint: isTerminal && stdin.isTTY === true && isMoving,
    print: (data) =>
      new Promise((resolve) => {
        // A reader that went away is the stream's own error event; main ends the process for it.
        stdout.write(isTerminal && typeof data === 'string' ? forTerminal(data) : data, () => resolve());
      }),
    say,
    hint: (line) => (isTerminal && stderr.isTTY === true ? say(line) : undefined),
    writeTalk,
    readLine,
    readSecret,
  };
}

const DEFAULT_ROWS = 24;

/** Nothing moves for logs of CI and for screen readers. */
function isPlain(env: NodeJS.ProcessEnv): boolean {
  return [env.CI, env.MESOCTL_ACCESSIBLE].some((value) => value !== undefined && value !== '') || env.TERM === 'dumb';
}

async function readLine(): Promise<string | undefined> {
  const { createInterface } = await import('node:readline');
  // Not as a terminal: the line is edited by the terminal itself, and Ctrl-C stays a signal.
  const lines = createInterface({ input: process.stdin, terminal: false });
  return new Promise((resolve) => {
    lines.once('line', (line) => {
      resolve(line);
      lines.close();
    });
    lines.once('close', () => resolve(undefined));
  });
}

async function readSecret(): Promise<string | undefined> {
  // Before anything is waited for: what a program types at once is not to be seen either.
  if (process.stdin.isTTY) process.stdin.setRawMode(true);
  const { createInterface } = await import('node:readline');
  const { Writable } = await import('node:stream');
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // As a terminal, whose keys are shown nowhere; Ctrl-C is a key then.
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  return new Promise((resolve) => {
    lines.once('SIGINT', () => {
      lines.close();
      process.kill(process.pid, 'SIGINT');
    });
    lines.once('line', (line) => {
      resolve(line);
      lines.close();
    });
    lines.once('close', () => resolve(undefined));
  });
}
