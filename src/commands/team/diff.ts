import { teamFileArgs } from '../../cli/access/team/team-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class TeamDiff extends BaseCommand {
  static override summary = 'Show how team files differ from the teams of the cluster.';
  static override examples = ['mesoctl team diff teams/'];
  static override helpExtras = {
    next: 'mesoctl team apply FILE',
    exits: '0 no difference · 2 invalid file · 5 no leader · 9 a team differs',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = teamFileArgs;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TeamDiff);
    const { diffTeams } = await import('../../cli/access/team/change-teams.js');
    process.exitCode = await diffTeams(argv as string[], flags);
  }
}
