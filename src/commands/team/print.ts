import { teamArgs } from '../../cli/access/team/team-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class TeamPrint extends BaseCommand {
  static override summary = 'Print a team as a file for "team apply".';
  static override examples = [
    'mesoctl team print shop >shop.yaml',
    'mesoctl team print web --adopt >web.yaml   start from an existing role',
  ];
  static override helpExtras = {
    next: 'mesoctl team apply FILE',
    exits: '3 no such team · 4 --adopt requires an admin · 5 no leader',
  };
  static override baseFlags = servicesFlags;
  static override args = teamArgs;
  static override flags = {
    adopt: Flags.boolean({ summary: 'print a new team that allows what this role uses now', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TeamPrint);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { printTeam } = await import('../../cli/access/team/read-teams.js');
    await withSession(flags, (session) => printTeam(args.team, flags, session));
  }
}
