/** Converts the arguments after `--` into a Mesos command. */
import type * as mesos from '../../../wire/gen/mesos.js';

/**
 * Several words are a program and its literal arguments. A single word that contains whitespace is a shell command.
 * With no words, the image's default command runs.
 */
export function commandFromArgs(words: readonly string[]): mesos.CommandInfo {
  const [first] = words;
  if (first === undefined) return { shell: false };
  if (words.length === 1 && /\s/.test(first)) return { shell: true, value: first };
  return { shell: false, value: first, arguments: [...words] };
}
