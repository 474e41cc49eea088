import { BaseCommand } from '../../cli/base-command.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag, volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeDismiss extends BaseCommand {
  static override summary = 'Dismiss the problem of a copy whose writes you do not need.';
  static override description =
    'A copy that has the only record of some writes is a problem until you export, delete or dismiss it. Its data stays on its agent. The problem returns if the copy turns out to have later writes.';
  static override examples = ['mesoctl volume dismiss shop:pgdata/7f3a', 'mesoctl volume dismiss db/7f3a:/data'];
  static override usage = 'APP[/INSTANCE][:PATH] [flags]';
  static override helpExtras = {
    next: 'mesoctl problem list',
    exits: '3 no such volume, or ambiguous · 6 the volume is an orphan, or belongs to another framework',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = volumeArgs;
  static override flags = { ...volumeAgentFlag };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeDismiss);
    const { dismissVolume } = await import('../../cli/workloads/volume/dismiss-volume.js');
    await dismissVolume(args.app, flags);
  }
}
