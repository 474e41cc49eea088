/** Flags of the commands that contact masters. They are defined once so that each has the same meaning everywhere. */
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { parseDuration } from '../base/text/duration.js';
import { DEFAULT_MASTERS } from '../net/address.js';
import { globalFlags } from './base-command.js';
import { Args, Flags } from './oclif.js';

/** Flags that select the target cluster. */
export const clusterFlags = {
  context: Flags.string({
    char: 'c',
    summary: 'a cluster by its name, see "mesoctl context --help" (MESOCTL_CONTEXT)',
    helpValue: 'CONTEXT',
    helpGroup: 'GLOBAL',
  }),
  master: Flags.string({
    summary: `masters; the leader is found (MESOCTL_MASTER, ${DEFAULT_MASTERS})`,
    helpValue: 'HOST:PORT,...',
    helpGroup: 'GLOBAL',
  }),
};

export const jsonFlag = {
  json: Flags.boolean({ summary: 'JSON for programs, errors included', helpGroup: 'GLOBAL' }),
};

export const clientFlags = { ...globalFlags, ...clusterFlags, ...jsonFlag };

/** Argument of commands that act on one agent. */
export const agentArgs = {
  agent: Args.string({ description: 'hostname or id, its last part, or a beginning or end of it', required: true }),
};

/** Flags of commands that query agents directly. */
export const agentFlags = {
  agent: Flags.string({
    summary: 'only this one, by hostname or id; may be repeated (default: all)',
    helpValue: 'AGENT',
    multiple: true,
    multipleNonGreedy: true,
  }),
};

/** Argument of commands that act on machines. It is called `agent` so that shell completion offers agents. */
export const machineArgs = {
  agent: Args.string({ description: 'hostnames or ips of machines, or ids of their agents; - reads them from stdin' }),
};

/** Flags of commands that send a request and wait for the response. */
export const queryFlags = {
  ...clientFlags,
  timeout: Flags.string({
    summary: 'how long to wait for an answer',
    helpValue: 'DURATION',
    default: '30secs',
    helpGroup: 'GLOBAL',
  }),
  quiet: Flags.boolean({ char: 'q', summary: 'no talk on stderr, errors only', helpGroup: 'GLOBAL' }),
};

/**
 * Query flags with a longer default timeout, for operations that may take the masters up to a minute: reaching
 * consensus, writing data or adding a member.
 */
export const patientFlags = {
  ...queryFlags,
  timeout: Flags.string({
    summary: 'how long to wait for the end of it',
    helpValue: 'DURATION',
    default: '75secs',
    helpGroup: 'GLOBAL',
  }),
};

const outputSummary = 'form of the output (default table); --json is -o json';

/** Flags of commands that show one object. */
export const showFlags = {
  output: Flags.option({ char: 'o', options: ['table', 'json', 'yaml', 'name'] as const, summary: outputSummary })(),
};

/** Flags of list commands. */
export const listFlags = {
  output: Flags.option({
    char: 'o',
    options: ['table', 'wide', 'json', 'yaml', 'name'] as const,
    summary: outputSummary,
  })(),
  columns: Flags.string({ summary: 'columns to print, in that order', helpValue: 'COLUMN,...' }),
  sort: Flags.string({ summary: 'field to sort by, - before it turns it round', helpValue: '[-]FIELD' }),
  filter: Flags.string({
    summary: 'only what fits: words, field=value, !not; see "mesoctl help filters"',
    helpValue: 'FILTER',
  }),
  limit: Flags.integer({
    char: 'l',
    summary: 'rows at most; 0: all (200 on a terminal, else all)',
    helpValue: 'N',
    min: 0,
  }),
  'no-header': Flags.boolean({ summary: 'rows only' }),
};

/** Flags of commands that print a daemon's log. */
export const logFlags = {
  follow: Flags.boolean({ char: 'f', summary: 'go on with what it writes, until Ctrl-C', default: false }),
  tail: Flags.integer({ char: 'n', summary: 'begin with the last N lines', helpValue: 'N', min: 0 }),
};

export const watchFlags = {
  watch: Flags.boolean({ char: 'w', summary: 'follow changes: repaint, or a line each (+ ~ -) in a pipe' }),
};

/** Flags of commands that prompt for confirmation. */
export const questionFlags = {
  confirm: Flags.string({ summary: 'the name, where a context takes that for an answer', helpValue: 'NAME' }),
  yes: Flags.boolean({ char: 'y', summary: 'do not ask' }),
  'no-input': Flags.boolean({ summary: 'never ask: where a question is needed, do nothing and fail' }),
};

/** Confirmation flags plus `--dry-run`. */
export const changeFlags = {
  ...questionFlags,
  'dry-run': Flags.boolean({ summary: 'let the master judge it, do nothing', default: false }),
};

/** Flags of reversible changes to master membership. */
export const membershipFlags = {
  'dry-run': Flags.boolean({ summary: 'say what would come of it, do nothing', default: false }),
};

/** Flags of irreversible commands. */
export const finalFlags = {
  confirm: Flags.string({ summary: 'the name, instead of typing it when asked', helpValue: 'NAME' }),
  yes: Flags.boolean({ char: 'y', summary: 'not enough here: --confirm NAME' }),
  'no-input': questionFlags['no-input'],
  ...membershipFlags,
};

/** Parses `--timeout` into milliseconds. Throws BAD_INPUT. */
export function timeoutFrom(text: string): number {
  return durationFrom('--timeout', text);
}

/** Parses a duration flag into milliseconds. Throws BAD_INPUT. */
export function durationFrom(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (isRejection(ms)) throw new MesoError('BAD_INPUT', `${flag}: ${ms.message}`);
  return ms;
}
