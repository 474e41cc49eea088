/** Shared implementation of `NOUN show ID`: resolves one object and prints it in the requested format. */

import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { findTask } from '../../shared/sessions/find-task.js';
import { type ReferenceKind, resolveFrameworkId, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';

export interface ShowFlags extends SessionFlags {
  readonly output?: OutputFormat | undefined;
  readonly json: boolean;
  /** Restricts a task lookup to this framework. */
  readonly framework?: string | undefined;
}

/** The output of a `show` command. Only the requested format is computed. */
export interface ShowOutput {
  readonly id: string;
  record(): object;
  text(): string;
  /** Suggested follow-up commands. */
  readonly next: readonly string[];
}

export interface ShowContext {
  readonly session: ClusterSession;
  readonly signal: AbortSignal;
  /** The current time in Unix seconds. */
  readonly now: number;
}

export function showEntity(
  of: ReferenceKind,
  reference: string,
  flags: ShowFlags,
  describe: (match: Response_Match, context: ShowContext) => Promise<ShowOutput> | ShowOutput,
): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withSession(flags, async (session) => {
    const shown = await withinTimeout(session.timeoutMs, `the ${of.one}`, async (signal) => {
      const frameworkId = await resolveFrameworkId(session, flags.framework, { ...NON_DESTRUCTIVE, signal });
      const options = { signal, frameworkId };
      const match = await (of.kind === 'TASKS'
        ? findTask(session, reference, options)
        : resolveReference(session.client, of, reference, { ...options, ...NON_DESTRUCTIVE }));
      return describe(match, { session, signal, now: session.nowMs() / 1000 });
    });
    await printShowOutput(shown, format, session);
  });
}

export async function printShowOutput(
  shown: ShowOutput,
  format: OutputFormat,
  { console }: ClusterSession,
): Promise<void> {
  if (format === 'json' || format === 'yaml') await console.print(await formatJsonOrYaml(format, shown.record()));
  else if (format === 'name') await console.print(`${shown.id}\n`);
  else {
    await console.print(shown.text());
    if (shown.next.length > 0) console.hint(`\nNext: ${shown.next.join('   or   ')}`);
  }
}
