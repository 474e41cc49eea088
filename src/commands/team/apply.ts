import { teamChangeFlags, teamFileArgs } from '../../cli/access/team/team-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class TeamApply extends BaseCommand {
  static override summary = 'Create or replace teams from files.';
  static override description = [
    'A file is the whole team, so an omitted key removes its grant or quota. Teams without a file stay.',
    'If workloads would violate the result, they are listed and nothing changes. No task is killed.',
  ].join('\n');
  static override examples = ['mesoctl team apply teams/', 'mesoctl team apply shop.yaml --dry-run'];
  static override helpExtras = {
    next: 'mesoctl team diff FILE · mesoctl team list',
    exits:
      '2 invalid file · 4 admin required · 5 no leader · 6 conflicts with a team or with workloads · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = teamFileArgs;
  static override flags = teamChangeFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TeamApply);
    const { applyTeams } = await import('../../cli/access/team/change-teams.js');
    await applyTeams(argv as string[], flags);
  }
}
