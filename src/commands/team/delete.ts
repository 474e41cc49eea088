import { teamArgs } from '../../cli/access/team/team-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class TeamDelete extends BaseCommand {
  static override summary = 'Delete a team that has no workloads or volumes, after confirmation.';
  static override examples = ['mesoctl team delete shop'];
  static override helpExtras = {
    next: 'mesoctl team list',
    exits:
      '1 confirmation declined · 3 no such team · 4 admin required · 5 no leader · 6 the team is in use · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = teamArgs;
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TeamDelete);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { deleteTeam } = await import('../../cli/access/team/change-teams.js');
    const options = { ...flags, noInput: flags['no-input'] };
    process.exitCode = await withSession(flags, (session) => deleteTeam(args.team, options, session));
  }
}
