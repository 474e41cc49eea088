/** Validates the arguments of `task kill` before running the command. */
import { MesoError } from '../../../base/error.js';
import { parseDurationFlag } from '../../shared/args/client-flags.js';
import { expandStdinReferences } from '../../shared/input/references.js';
import { type SessionFlags, withSession } from '../../shared/sessions/session.js';
import { killTasks } from './kill-tasks.js';

export interface KillFlags extends SessionFlags {
  readonly filter?: string | undefined;
  readonly framework?: string | undefined;
  readonly grace?: string | undefined;
  readonly yes: boolean;
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
  readonly 'dry-run': boolean;
  readonly 'no-wait': boolean;
  readonly json: boolean;
}

/** Runs `task kill` and returns the exit status. */
export async function runKill(words: readonly string[], flags: KillFlags): Promise<number> {
  const { filter, framework } = flags;
  if (filter !== undefined && (words.length > 0 || framework !== undefined))
    throw new MesoError('BAD_INPUT', '--filter cannot be used with task IDs or --framework', {
      suggestions: ['--filter "framework=NAME ..."'],
    });
  if (filter?.trim() === '')
    throw new MesoError('BAD_INPUT', '--filter must not be empty: it would match every task', {
      suggestions: ['--filter state=STAGING'],
    });
  const graceMs = flags.grace === undefined ? undefined : parseDurationFlag('--grace', flags.grace);
  const references = await expandStdinReferences(words, process.stdin);
  if (filter === undefined && references.length === 0)
    throw new MesoError('BAD_INPUT', 'no task specified', {
      suggestions: ['mesoctl task kill TASK', 'mesoctl task list'],
    });
  const options = {
    references,
    filter,
    framework,
    graceMs,
    yes: flags.yes,
    confirm: flags.confirm,
    noInput: flags['no-input'],
    dryRun: flags['dry-run'],
    wait: !flags['no-wait'],
    json: flags.json,
  };
  return withSession(flags, (session) => killTasks(options, session));
}
