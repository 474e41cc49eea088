import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class MaintenanceShow extends BaseCommand {
  static override summary = 'Show maintenance windows, machine states and framework responses.';
  static override description = [
    'DRAINING: scheduled; frameworks with resources on the machine are asked to vacate before the window starts.',
    'DOWN: out of service; the agent cannot register. Only the leader holds the responses, so they are lost on',
    'failover.',
  ].join('\n');
  static override examples = [
    'mesoctl maintenance show',
    'mesoctl maintenance show --json | jq \'.windows[].machines[] | select(.mode == "DOWN") | .hostname\'',
  ];
  static override helpExtras = {
    next: 'mesoctl maintenance schedule AGENT · mesoctl maintenance start AGENT · mesoctl agent list',
    exits: '0 even when nothing is scheduled · 5 no master · 7 no response within --timeout',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(MaintenanceShow);
    const { showMaintenance } = await import('../../cli/cluster/maintenance/show-maintenance.js');
    await showMaintenance(flags);
  }
}
