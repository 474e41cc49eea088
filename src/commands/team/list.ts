import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class TeamList extends BaseCommand {
  static override summary = 'List the teams that you may view.';
  static override examples = ['mesoctl team list'];
  static override helpExtras = {
    next: 'mesoctl team print TEAM · mesoctl quota list',
    exits: '0 even if the list is empty · 5 no leader',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(TeamList);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listTeams } = await import('../../cli/access/team/read-teams.js');
    await withSession(flags, (session) => listTeams(resolveOutputFormat(flags), session));
  }
}
