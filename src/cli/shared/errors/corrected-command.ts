/**
 * Corrects command lines whose words are in the wrong position: a command to run without `--`, `-f FILE` where the file
 * is an argument, and the reverse. A correction keeps every word that the user typed. Pure.
 */

import { sh } from '../../../base/text/shell-word.js';
import { expandAliases } from '../args/aliases.js';
import { normalizeDashes, splitAssignment, splitAtDoubleDash, splitLeadingFlags } from '../args/arguments.js';

interface FlagSyntax {
  readonly type: string;
  readonly char?: string | undefined;
}

/** What oclif knows of a command, both in its class and in the manifest. */
export interface CommandSyntax {
  /** Such as `task:launch`. */
  readonly id: string;
  readonly flags: Readonly<Record<string, FlagSyntax>>;
  readonly args: Readonly<Record<string, unknown>>;
  readonly usage?: string | readonly string[] | undefined;
  readonly strict?: boolean | undefined;
}

/** An argument, or a flag with its value. */
interface Item {
  readonly kind: 'argument' | 'flag' | 'unknown flag';
  readonly words: readonly string[];
}

const FILE_FLAGS = ['-f', '--file', '--filename'];

/**
 * Returns the words of `typed`, the whole command line, without the command's name. Unlike the words that the parser
 * gets, they have their original spelling, and flags from before the name come first. Empty for another command's line.
 */
function argumentsAsTyped(id: string, typed: readonly string[]): readonly string[] {
  const { leading, rest } = splitLeadingFlags(normalizeDashes(typed));
  const [name, words] = [id.split(':'), expandAliases(rest)];
  return name.every((word, at) => word === words[at]) ? [...leading, ...words.slice(name.length)] : [];
}

/** Returns corrected command lines, the most likely one first, or none if no word of `typed` is misplaced. */
export function suggestCorrections(syntax: CommandSyntax, typed: readonly string[]): string[] {
  const { before, after } = splitAtDoubleDash(argumentsAsTyped(syntax.id, typed));
  const items = splitItems(before, syntax);
  const lines = String(syntax.usage).includes('-- COMMAND')
    ? insertDoubleDash(items, after, syntax)
    : after === undefined
      ? moveFiles(items, syntax)
      : [];
  return lines.map((words) => sh`mesoctl ${[...syntax.id.split(':'), ...words]}`);
}

function splitItems(words: readonly string[], { flags }: CommandSyntax): Item[] {
  const items: Item[] = [];
  for (let at = 0; at < words.length;) {
    const word = words[at] ?? '';
    const length = /^-./.test(word) ? lengthOfFlag(word, flags) : 1;
    const kind = length === undefined ? 'unknown flag' : /^-./.test(word) ? 'flag' : 'argument';
    items.push({ kind, words: words.slice(at, at + (length ?? 1)) });
    at += length ?? 1;
  }
  return items;
}

/** Returns 2 if the next word is the flag's value, 1 if not, and undefined for an unknown flag. */
function lengthOfFlag(word: string, flags: CommandSyntax['flags']): 1 | 2 | undefined {
  if (word.startsWith('--')) {
    const [spelled, value] = splitAssignment(word.slice(2));
    const name = spelled.replaceAll('_', '-');
    const [, flag] = Object.entries(flags).find(([known]) => name === known || name === `no-${known}`) ?? [];
    return flag && (flag.type === 'boolean' || value !== undefined ? 1 : 2);
  }
  for (let at = 1; at < word.length; at++) {
    const flag = Object.values(flags).find(({ char }) => char === word[at]);
    if (flag?.type !== 'boolean') return flag && (at === word.length - 1 ? 2 : 1);
  }
  return 1;
}

function wordsOf(items: readonly Item[]): string[] {
  return items.flatMap(({ words }) => words);
}

function argumentIndexes(items: readonly Item[]): number[] {
  return items.flatMap(({ kind }, index) => (kind === 'argument' ? [index] : []));
}

/** Puts `--` before the first word that is not an argument of mesoctl. An optional name may already be that word. */
function insertDoubleDash(items: readonly Item[], after: readonly string[] | undefined, syntax: CommandSyntax) {
  const args = Object.values(syntax.args);
  const indexes = argumentIndexes(items);
  const surplus = indexes[args.length];
  const optional =
    after === undefined && String(syntax.usage).startsWith('[NAME]') ? indexes[args.length - 1] : undefined;
  const next = optional === undefined ? undefined : items[optional + 1];
  const mayBeCommand = next?.kind === 'argument' || (next?.kind === 'unknown flag' && /^-\w/.test(next.words[0] ?? ''));
  return [mayBeCommand ? optional : undefined, surplus].flatMap((start) =>
    start === undefined ? [] : readingsOf(items.slice(0, start), items.slice(start), after, syntax),
  );
}

/**
 * Returns the ways to read `own` followed by `command`. A long flag of mesoctl among the command's words may be meant
 * for either program. As in `docker run -it IMAGE COMMAND`, the first word may be an image.
 */
function readingsOf(
  own: readonly Item[],
  command: readonly Item[],
  after: readonly string[] | undefined,
  { flags }: CommandSyntax,
): string[][] {
  if (own.some(({ kind }) => kind === 'unknown flag')) return [];
  // After the program's own arguments, a `--` is one of them.
  const end = after === undefined ? [] : [...(command.length > 1 ? ['--'] : []), ...after];
  const late = command.filter(({ kind, words }) => kind === 'flag' && words[0]?.startsWith('--'));
  const start = wordsOf([...own, ...late]);
  const [program = '', ...rest] = [...wordsOf(command.filter((item) => !late.includes(item))), ...end];
  const mayBeImage = /^\w[\w./-]*:\S+$/.test(program) || start.some((word) => /^-[di]*t[di]*$/.test(word));
  const lacksImage = 'image' in flags && !start.some((word) => splitAssignment(word)[0] === '--image');
  return [
    ...(mayBeImage && lacksImage ? [[...start, '--image', program, ...(rest.length > 0 ? ['--', ...rest] : [])]] : []),
    [...start, '--', program, ...rest],
    ...(late.length > 0 ? [[...wordsOf(own), '--', ...wordsOf(command), ...end]] : []),
  ];
}

/** Turns `-f FILE` into an argument, or arguments into `-f FILE`, whichever the command takes. */
function moveFiles(items: readonly Item[], { args, flags, strict }: CommandSyntax): string[][] {
  const names = Object.keys(args);
  if (names.length === 0 && 'file' in flags) {
    if (argumentIndexes(items).length === 0 || items.some(({ kind }) => kind === 'unknown flag')) return [];
    return [items.flatMap(({ kind, words }) => (kind === 'argument' ? ['-f', ...words] : words))];
  }
  if (!names.includes('file') && !names.includes('source')) return [];
  const corrected = items.flatMap((item, index): Item[] => {
    const [flag, value] = splitAssignment(item.words[0] ?? '');
    if (item.kind !== 'unknown flag' || !FILE_FLAGS.includes(flag)) return [item];
    if (value !== undefined) return [{ kind: 'argument', words: [value] }];
    return items[index + 1]?.kind === 'argument' ? [] : [item];
  });
  const isUnknown = ({ kind }: Item) => kind === 'unknown flag';
  const fits = strict === false || argumentIndexes(corrected).length <= names.length;
  return fits && items.some(isUnknown) && !corrected.some(isUnknown) ? [wordsOf(corrected)] : [];
}
