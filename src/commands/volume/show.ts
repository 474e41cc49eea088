import { BaseCommand } from '../../cli/base-command.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag, volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeShow extends BaseCommand {
  static override summary = 'Show a persistent volume and its disk usage.';
  static override description = 'The agent measures the usage on request, which takes a while for millions of files.';
  static override examples = ['mesoctl volume show db', 'mesoctl volume show db/7f3a:/data --json'];
  static override usage = 'APP[/INSTANCE][:PATH] [flags]';
  static override helpExtras = {
    next: 'mesoctl volume export APP FILE',
    exits: '3 no such volume, or ambiguous · 5 no master',
  };
  static override baseFlags = servicesFlags;
  static override args = volumeArgs;
  static override flags = { ...volumeAgentFlag, ...showFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeShow);
    const { showVolume } = await import('../../cli/workloads/volume/list-volumes.js');
    await showVolume(args.app, flags);
  }
}
