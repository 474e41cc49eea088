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
  /** Corrected command lines, which are suggested instead of the help. */
  readonly corrections?: readonly string[] | undefined;
  /** The arguments that the user typed. */
  readonly argv?: readonly string[] | undefined;
}

/** Slurm's flags, and the flags of the job commands that replace them (docs/batch/from-slurm.md#translate-your-commands). */
const SLURM_EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['--account', '--role'],
  ['--begin', '--start-at'],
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

const NEW_RUN_ADVICE =
  'A run keeps its resources: stop it with "job stop", and submit it again with "job run JOB FLAG"';

/** Advice for the flags that users expect of a command, although it has no equivalent. The key is `COMMAND FLAG`. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ...['--cpus', '--disk', '--gpus', '--mem'].map(
    (flag) => [`job:set ${flag}`, NEW_RUN_ADVICE.replace('FLAG', `${flag} N`)] as const,
  ),
  [
    'job:run --mail-type',
    'To be notified, submit a second run with --after-any: see "mesoctl help batch/dependencies"',
  ],
  ['job:stop --signal', 'Use "mesoctl job signal JOB SIGNAL"'],
]);

/** The flags of Docker and kubectl that have another name in every command. */
const EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['--memory', '--mem'],
  ['--replicas', '--instances'],
]);

export function rewriteUsageError(
  error: Errors.CLIError,
  { id = '', flagNames, corrections = [], argv = [] }: CommandInvocation,
): Errors.CLIError {
  const known = corrections.length > 0 ? corrections : (error.suggestions ?? []);
  const suggestions = known.length > 0 ? [...known] : [sh`mesoctl ${id.split(':')} --help`];
  return new Errors.CLIError(messageFor(error, id, flagNames, argv), { exit: 2, suggestions });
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
  const advice = ADVICE.get(`${commandId} ${flag}`);
  if (advice !== undefined) return `unknown flag ${flag}. ${advice}`;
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
