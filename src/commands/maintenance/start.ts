import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags, machineArgs } from '../../cli/shared/args/client-flags.js';

export default class MaintenanceStart extends BaseCommand {
  static override summary = 'Take scheduled machines down: agents shut down and stay out, and tasks are lost.';
  static override examples = [
    'mesoctl maintenance start node-17 --dry-run',
    'mesoctl maintenance start node-17 node-18',
    'mesoctl maintenance show -o name | mesoctl maintenance start - --yes',
  ];
  static override usage = 'AGENT... [flags]';
  static override helpExtras = {
    next: 'mesoctl maintenance show · mesoctl maintenance stop AGENT',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such machine, or ambiguous · 6 not scheduled, or down · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = machineArgs;
  static override flags = confirmAndDryRunFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(MaintenanceStart);
    const { runMaintenanceStartOrStop } = await import('../../cli/cluster/maintenance/run-maintenance.js');
    process.exitCode = await runMaintenanceStartOrStop(argv.map(String), 'start', flags);
  }
}
