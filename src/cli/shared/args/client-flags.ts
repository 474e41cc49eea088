/** Flags of the commands that contact masters. They are defined once so that each has the same meaning everywhere. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { DEFAULT_MASTER_ADDRESS } from '../../../net/address.js';
import { globalFlags } from '../../base-command.js';
import { Args, Errors, Flags } from '../../oclif.js';

/** Flags that select the target cluster. */
export const clusterFlags = {
  context: Flags.string({
    char: 'c',
    summary: 'context to use; see "mesoctl context --help" (MESOCTL_CONTEXT)',
    helpValue: 'CONTEXT',
    helpGroup: 'GLOBAL',
  }),
  master: Flags.string({
    summary: `master addresses; the leader is detected (MESOCTL_MASTER, ${DEFAULT_MASTER_ADDRESS})`,
    helpValue: 'HOST:PORT,...',
    helpGroup: 'GLOBAL',
  }),
};

export const jsonFlag = {
  json: Flags.boolean({ summary: 'print output and errors as JSON', helpGroup: 'GLOBAL' }),
};

export const clientFlags = { ...globalFlags, ...clusterFlags, ...jsonFlag };

/** Argument of commands that act on one agent. */
export const agentArgs = {
  agent: Args.string({ description: 'hostname or id, or its last part, prefix or suffix', required: true }),
};

export const frameworkArgs = {
  framework: Args.string({ description: 'framework name, ID, or ID prefix or suffix', required: true }),
};

export const taskArgs = {
  task: Args.string({ description: 'task name, ID, ID prefix or suffix, or else a label or JOB/RUN', required: true }),
};

/** Flags of commands that query agents directly. */
export const agentSelectorFlags = {
  agent: Flags.string({
    summary: 'select an agent by hostname or id; may be repeated (default: all)',
    helpValue: 'AGENT',
    multiple: true,
    multipleNonGreedy: true,
  }),
};

/** Argument of commands that act on machines. It is called `agent` so that shell completion offers agents. */
export const machineArgs = {
  agent: Args.string({ description: 'hostnames, IP addresses or agent ids; - reads them from stdin' }),
};

/** Flags of commands that send a request and wait for the response. */
export const clientFlagsWithTimeout = {
  ...clientFlags,
  timeout: Flags.string({
    summary: 'stop waiting for a response after this time; nothing is cancelled or killed',
    helpValue: 'DURATION',
    default: '30secs',
    helpGroup: 'GLOBAL',
  }),
  quiet: Flags.boolean({ char: 'q', summary: 'print only errors on stderr', helpGroup: 'GLOBAL' }),
};

/**
 * Query flags with a longer default timeout, for operations that may take the masters up to a minute: reaching
 * consensus, writing data or adding a member.
 */
export const longTimeoutFlags = {
  ...clientFlagsWithTimeout,
  timeout: Flags.string({
    summary: 'stop waiting for completion after this time; the operation may continue',
    helpValue: 'DURATION',
    default: '75secs',
    helpGroup: 'GLOBAL',
  }),
};

const outputSummary = 'output format (default table); --json is short for -o json';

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
  columns: Flags.string({ summary: 'columns to print, in order', helpValue: 'COLUMN,...' }),
  sort: Flags.string({
    summary: 'field to sort by; prefix with - to reverse',
    helpValue: '[-]FIELD',
    // This removes the space that `escapeSortValue` adds.
    parse: async (value) => value.trimStart(),
  }),
  filter: Flags.string({
    summary: 'filter by words, field=value or !not; see "mesoctl help filters"',
    helpValue: 'FILTER',
  }),
  limit: Flags.integer({
    char: 'l',
    summary: 'maximum rows; 0 for all (200 on a terminal, otherwise all)',
    helpValue: 'N',
    min: 0,
  }),
  'no-header': Flags.boolean({ summary: 'omit the header row' }),
};

/** Flags of commands that print a daemon's log. */
export const logFlags = {
  follow: Flags.boolean({ char: 'f', summary: 'stream new output until Ctrl-C', default: false }),
  tail: Flags.integer({ char: 'n', summary: 'start with the last N lines', helpValue: 'N', min: 0 }),
};

export const watchFlags = {
  watch: Flags.boolean({ char: 'w', summary: 'watch for changes; in a pipe, print one line per change (+ ~ -)' }),
};

/** Flags of commands that prompt for confirmation. */
export const confirmationFlags = {
  confirm: Flags.string({ summary: 'confirm by name, if the context requires it', helpValue: 'NAME' }),
  yes: Flags.boolean({ char: 'y', summary: 'skip the confirmation prompt' }),
  'no-input': Flags.boolean({ summary: 'never prompt; fail without changes if input is required' }),
};

/** For a destructive command that does not prompt, because scripts pass `--yes` to all such commands. */
export const ignoredYesFlag = { yes: Flags.boolean({ char: 'y', summary: 'no effect: this command never prompts' }) };

/** Confirmation flags plus `--dry-run`. */
export const confirmAndDryRunFlags = {
  ...confirmationFlags,
  'dry-run': Flags.boolean({ summary: 'validate on the master without making changes', default: false }),
};

/** Flags of reversible changes to master membership. */
export const membershipFlags = {
  'dry-run': Flags.boolean({ summary: 'show the result without making changes', default: false }),
};

/** Flags of irreversible commands. */
export const irreversibleFlags = {
  confirm: Flags.string({ summary: 'confirm with this name instead of prompting', helpValue: 'NAME' }),
  yes: Flags.boolean({ char: 'y', summary: 'not sufficient for this command; use --confirm NAME' }),
  'no-input': confirmationFlags['no-input'],
  ...membershipFlags,
};

/** The `--since` flag of the log commands. Its value is Unix ms. */
export const logSinceFlag = Flags.custom<number>({
  summary: 'print the output since a time, such as 2h, 03:12 or 2026-12-01T14:00Z',
  helpValue: 'TIME',
  exclusive: ['tail'],
  async parse(text) {
    const ms = (await import('./parse-time.js')).parsePastTime(text, Date.now());
    if (isRejection(ms)) throw new Errors.CLIError(ms.message);
    return ms;
  },
})();

/** Parses `--timeout` into milliseconds. Throws BAD_INPUT. */
export function parseTimeoutFlag(text: string): number {
  return parseDurationFlag('--timeout', text);
}

/** Parses a duration flag into milliseconds. Throws BAD_INPUT. */
export function parseDurationFlag(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (isRejection(ms)) throw new MesoError('BAD_INPUT', `${flag}: ${ms.message}`);
  return ms;
}

export const execFlags = {
  interactive: Flags.boolean({ char: 'i', summary: 'pass stdin to the command' }),
  tty: Flags.boolean({ char: 't', summary: 'allocate a terminal for the command' }),
  user: Flags.string({
    char: 'u',
    summary: "run as this user instead of the task's; in an image NAME|UID[:GROUP]",
    helpValue: 'USER',
  }),
};
