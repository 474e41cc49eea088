import { BaseCommand } from '../../cli/base-command.js';
import { irreversibleFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag, volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeDelete extends BaseCommand {
  static override summary = 'Delete the volumes of a stopped instance, or an orphaned volume.';
  static override description =
    'The instance\'s reserved resources are freed too. For a running instance, use "mesoctl app wipe".';
  static override examples = ['mesoctl volume delete db/7f3a', 'mesoctl volume delete shop/db/7f3a --confirm shop/db'];
  static override usage = 'APP[/INSTANCE][:PATH] [flags]';
  static override helpExtras = {
    next: 'mesoctl volume list',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such volume, or ambiguous · 6 in use',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = volumeArgs;
  static override flags = {
    ...volumeAgentFlag,
    confirm: irreversibleFlags.confirm,
    'no-input': irreversibleFlags['no-input'],
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeDelete);
    const { deleteVolume } = await import('../../cli/workloads/volume/delete-volume.js');
    process.exitCode = await deleteVolume(args.app, flags);
  }
}
