import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class ProblemList extends BaseCommand {
  static override summary = 'List what is broken, since when, why, and what to do. Root causes come first.';
  static override examples = ['mesoctl problem list', 'mesoctl problem list --since 12h'];
  static override helpExtras = {
    next: 'mesoctl why app APP · mesoctl top',
    exits: '0 even if there are problems · 5 no leader',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    since: Flags.string({ summary: 'also list resolved problems since then: 12h, 03:00', helpValue: 'TIME' }),
    ...showFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProblemList);
    if (flags.since !== undefined)
      return (await import('../../cli/inspect/problem/show-history.js')).listPastProblems(flags.since, flags);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listProblems } = await import('../../cli/inspect/problem/list-problems.js');
    await withSession(flags, (session) => listProblems(resolveOutputFormat(flags), flags, session));
  }
}
