/** Refuses a secret's value on the command line. The errors never repeat an argument, because logs of CI jobs would keep it. */
import { MesoError } from '../../../base/error.js';
import { findNearest } from '../../../base/text/nearest.js';

export function valueAsArgumentError(problem: string): MesoError {
  return new MesoError(
    'BAD_INPUT',
    `${problem}. A secret's value is never an argument, because shell history and ps would expose it; nothing was changed`,
    { suggestions: ['mesoctl secret set NAME, which prompts or reads stdin', 'mesoctl secret set NAME --file FILE'] },
  );
}

/** Returns a replacement for a parser error that quotes extra arguments or unknown flags, and any other error unchanged. */
export function hideArgumentsInError(error: Error, flagNames: readonly string[]): Error {
  const { args = [], flags = args } = error as {
    readonly args?: readonly unknown[];
    readonly flags?: readonly unknown[];
  };
  const [word] = flags;
  if (typeof word !== 'string') return error;
  if (!word.startsWith('--')) return valueAsArgumentError('unexpected argument');
  const nearest = findNearest(
    word.split('=', 1)[0] ?? '',
    flagNames.map((name) => `--${name}`),
  );
  return valueAsArgumentError(`unknown flag${nearest === undefined ? '' : ` (did you mean ${nearest}?)`}`);
}
