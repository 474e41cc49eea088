/**
 * Hands the local terminal to a remote program: input and output pass through unchanged, and size changes are
 * forwarded.
 */
import type { SessionInput } from '../../../client/container-session.js';
import { runAttached } from '../../../runtime/process/run-attached.js';

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

export interface TerminalPassthroughOptions {
  /** Whether to forward all keys, including Ctrl-C. Otherwise they keep their local meaning. */
  readonly hasKeys: boolean;
  /** Whether to force a redraw, because the program drew its screen before this client attached. */
  readonly forcesRedraw: boolean;
}

/** Delay between the two resizes that force a redraw. Without it, the program would see no net change. */
const REPAINT_MS = 50;

/** Returns the size of stdout or stderr, or undefined if neither is a terminal. */
export function getTerminalSize(): TerminalSize | undefined {
  const screen = [process.stdout, process.stderr].find(({ isTTY }) => isTTY);
  return screen && { rows: screen.rows, columns: screen.columns };
}

/** Returns the environment variables that describe the local terminal's type and encoding. */
export function getTerminalEnvVars(env: NodeJS.ProcessEnv = process.env): Readonly<Record<string, string>> {
  const locale = [env.LC_ALL, env.LC_CTYPE, env.LANG].find((value) => value !== undefined && value !== '');
  const encoding = /utf-?8/i.test(locale ?? '') ? { LC_CTYPE: 'C.UTF-8' } : {};
  return { TERM: env.TERM ?? 'xterm', ...encoding };
}

/**
 * Configures the terminal for the remote program and returns a function that restores it. Node also restores it on
 * exit.
 */
export async function startTerminalPassthrough(
  input: SessionInput,
  { hasKeys, forcesRedraw }: TerminalPassthroughOptions,
): Promise<() => void> {
  const { stdin, stdout } = process;
  const onResize = () => {
    const size = getTerminalSize();
    if (size !== undefined) input.resize(size.rows, size.columns);
  };
  if (hasKeys && stdin.isTTY) {
    stdin.setRawMode(true);
    // Node's raw mode still translates newlines on output, which is the remote terminal's job.
    await runAttached('stty', ['-opost'], process.env).ended.catch(() => undefined);
  }
  stdout.on('resize', onResize);
  const repaint = forcesRedraw ? forceRedraw(input, onResize) : undefined;
  return () => {
    clearTimeout(repaint);
    stdout.off('resize', onResize);
    if (hasKeys && stdin.isTTY) stdin.setRawMode(false);
  };
}

/** Forces a redraw by briefly changing the terminal size. */
function forceRedraw(input: SessionInput, sendSize: () => void): NodeJS.Timeout | undefined {
  const size = getTerminalSize();
  if (size === undefined) return undefined;
  input.resize(Math.max(1, size.rows - 1), size.columns);
  return setTimeout(sendSize, REPAINT_MS);
}
