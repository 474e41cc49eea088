import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, machineArgs, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class MaintenanceStop extends BaseCommand {
  static override summary = 'End maintenance: unschedule machines and allow their agents to register.';
  static override examples = ['mesoctl maintenance stop node-17', 'mesoctl maintenance stop 10.0.0.17 10.0.0.18'];
  static override usage = 'AGENT... [flags]';
  static override helpExtras = {
    next: 'mesoctl agent list · mesoctl maintenance show',
    exits: '3 no such machine, or ambiguous · 5 no leader · 6 it is not down · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = machineArgs;
  static override flags = membershipFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(MaintenanceStop);
    const { runMaintenanceStartOrStop } = await import('../../cli/cluster/maintenance/run-maintenance.js');
    process.exitCode = await runMaintenanceStartOrStop(argv.map(String), 'stop', flags);
  }
}
