/**
 * Rewrites oclif's parser errors as one line with the closest flag and a help command. Errors are classified by their
 * properties, never by their text.
 */

import { findNearest, typoDistance } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import { Errors } from '../../oclif.js';
import { splitAtDoubleDash } from '../args/arguments.js';

export interface CommandInvocation {
  /** The oclif command ID, such as `task:list`. */
  readonly id: string | undefined;
  readonly flagNames: readonly string[];
  /** Whether the usage requires a command after `--`. See `requiresTrailingCommand`. */
  readonly needsCommand?: boolean | undefined;
  /** The arguments that the user typed. */
  readonly argv?: readonly string[] | undefined;
}

/** Slurm's flags, and the flags of the job commands that replace them (docs/batch.md#for-slurm-users). */
const SLURM_EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['--account', '--role'],
  ['--chdir', '--workdir'],
  ['--constraint', '--where'],
  ['--cpus-per-task', '--cpus'],
  ['--dependency', '--after'],
  ['--exclude', '--where'],
  ['--export', '--env'],
  ['--gres', '--gpus'],
  ['--hold', '--suspend'],
  ['--job-name', '--name'],
  ['--me', '--mine'],
  ['--mem-per-cpu', '--mem'],
  ['--nice', '--priority'],
  ['--nodelist', '--where'],
  ['--partition', '--role'],
  ['--pty', '--tty'],
  ['--time', '--kill-after'],
]);

/** The flags of Docker and kubectl that have another name in every command. */
const EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['--memory', '--mem'],
  ['--replicas', '--instances'],
]);

/** Whether the usage string requires a command after `--`. */
export function requiresTrailingCommand(usage: string | readonly string[]): boolean {
  return usage.includes('[flags] -- COMMAND [ARG...]');
}

export function rewriteUsageError(
  error: Errors.CLIError,
  { id = '', flagNames, needsCommand: isMissing = false, argv = [] }: CommandInvocation,
): Errors.CLIError {
  const command = id.split(':');
  const { args } = error as { readonly args?: unknown };
  const suggestions =
    isMissing && isTexts(args)
      ? suggestDoubleDash(command, args, { argv, flagNames })
      : [sh`mesoctl ${command} --help`];
  return new Errors.CLIError(messageFor(error, id, flagNames, argv), { exit: 2, suggestions });
}

/**
 * Repeats the command line with `--` before the unexpected arguments. If it may follow `docker run -it IMAGE COMMAND`,
 * that reading comes first.
 */
function suggestDoubleDash(
  command: readonly string[],
  args: readonly string[],
  { argv = [], flagNames }: Omit<CommandInvocation, 'id'>,
): string[] {
  const { after = [], before } = splitAtDoubleDash(argv);
  const flags = before.slice(0, -args.length);
  // Among flags, an argument cannot be told from a flag's value.
  if (args.some((arg, i) => arg !== before[flags.length + i])) return [sh`mesoctl ${command} -- ${args}`];
  const start = [...command, ...flags];
  const [image = '', ...words] = [...args, ...after];
  const plain = sh`mesoctl ${start} -- ${[image, ...words]}`;
  const mayBeImage = /^\w[\w./-]*:\S+$/.test(image) || flags.some((flag) => /^-[di]*t[di]*$/.test(flag));
  if (!mayBeImage || !flagNames.includes('image') || flags.map(withoutValue).includes('--image')) return [plain];
  return [sh`mesoctl ${[...start, '--image', image, ...(words.length > 0 ? ['--', ...words] : [])]}`, plain];
}

function messageFor(error: Errors.CLIError, id: string, flagNames: readonly string[], argv: readonly string[]): string {
  const { flags = unknownFlagsIn(argv, flagNames), args } = error as {
    readonly flags?: unknown;
    readonly args?: unknown;
  };
  if (isTexts(flags)) return flags.map((flag) => unknownFlag(withoutValue(flag), id, flagNames)).join('; ');
  if (isArgs(args))
    return args.map(({ name, description = '' }) => `${name.toUpperCase()} is missing: ${description}`).join('; ');
  return error.message
    .replace(/\nSee more help with --help$/, '')
    .trim()
    .replaceAll(/:?\s*\n\s*/g, ': ');
}

/** Finds unknown flags. The parser would first report their values as unexpected arguments. */
function unknownFlagsIn(argv: readonly string[], flagNames: readonly string[]): readonly string[] {
  const known = new Set(flagNames.flatMap((name) => [`--${name}`, `--no-${name}`]));
  return splitAtDoubleDash(argv)
    .before.map(withoutValue)
    .filter((word) => /^--[a-z]/i.test(word) && !known.has(word.replaceAll('_', '-')));
}

function withoutValue(word: string): string {
  return word.split('=', 1)[0] ?? '';
}

function unknownFlag(flag: string, commandId: string, flagNames: readonly string[]): string {
  const known = flagNames.map((name) => `--${name}`);
  const equivalent = (commandId.startsWith('job:') ? SLURM_EQUIVALENTS.get(flag) : undefined) ?? EQUIVALENTS.get(flag);
  // The dashes always match, so they must not make a short flag look similar.
  const similar = known.filter((name) => typoDistance(flag.replace(/^-+/, ''), name.slice(2)) < Infinity);
  const nearest = equivalent === undefined ? findNearest(flag, similar) : known.find((name) => name === equivalent);
  return `unknown flag ${flag}${nearest === undefined ? '' : `. Did you mean ${nearest}?`}`;
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === 'string');
}

function isArgs(value: unknown): value is readonly { readonly name: string; readonly description?: string }[] {
  return Array.isArray(value) && value.length > 0 && value.every((item) => typeof item?.name === 'string');
}
