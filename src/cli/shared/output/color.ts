/**
 * Decides whether to use colour: `--color` takes precedence, then NO_COLOR and FORCE_COLOR, then terminal detection.
 */

import { Chalk, type ChalkInstance } from 'chalk';
import { splitAtDoubleDash } from '../args/arguments.js';

/**
 * Applies `--color` to the environment. Call it before loading chalk and oclif, which read the environment on import.
 */
export function applyColorFlagToEnv(argv: readonly string[], env: NodeJS.ProcessEnv = process.env): void {
  const choice = findColorChoice(argv);
  if (choice === 'never') {
    env.NO_COLOR = '1';
    delete env.FORCE_COLOR;
  } else if (choice === 'always') {
    env.FORCE_COLOR = '1';
    delete env.NO_COLOR;
  }
}

/** Returns whether output to `stream` should be coloured. */
export function wantsColor(stream: NodeJS.WriteStream, env: NodeJS.ProcessEnv = process.env): boolean {
  if (env.NO_COLOR !== undefined && env.NO_COLOR !== '') return false;
  if (env.FORCE_COLOR !== undefined && env.FORCE_COLOR !== '0') return true;
  return stream.isTTY === true && env.TERM !== 'dumb';
}

let chalk: ChalkInstance | undefined;

/**
 * Returns the terminal's 16 colours. They are always enabled, so check `wantsColor` first. The bundle loads chalk on the
 * first call (tools/bundle.mjs), so output without colour does not pay for it.
 */
export function getChalk(): ChalkInstance {
  chalk ??= new Chalk({ level: 1 });
  return chalk;
}

function findColorChoice(argv: readonly string[]): string | undefined {
  const { before } = splitAtDoubleDash(argv);
  const inline = before.find((word) => word.startsWith('--color='));
  if (inline !== undefined) return inline.slice('--color='.length);
  const at = before.indexOf('--color');
  return at < 0 ? undefined : before[at + 1];
}
