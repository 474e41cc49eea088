import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { irreversibleFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag, volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeAdopt extends BaseCommand {
  static override summary = 'Give a stopped service an existing volume of its storage class.';
  static override description =
    'mesoctl must have created the volume, in this cluster or another one. The machine that last had it must be off, or must have unmounted it. The replaced volume stays at the provider. Only administrators can adopt volumes.';
  static override examples = [
    'mesoctl volume adopt db --id 1873354',
    'mesoctl volume adopt shop:pgdata --id 1873354 --confirm shop/db',
  ];
  static override usage = 'APP[/INSTANCE][:PATH] --id ID [flags]';
  static override helpExtras = {
    next: 'mesoctl app scale APP 1',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such volume, or ambiguous · 4 admin required · 6 in use, without a class, or the mount failed · 7 not mounted in time',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = volumeArgs;
  static override flags = {
    id: Flags.string({ summary: "the provider's ID of the volume", helpValue: 'ID', required: true }),
    'volume-context': Flags.string({
      summary: 'a setting that the plugin needs to mount the volume; may be repeated',
      helpValue: 'KEY=VALUE',
      multiple: true,
      multipleNonGreedy: true,
    }),
    ...volumeAgentFlag,
    confirm: irreversibleFlags.confirm,
    'no-input': irreversibleFlags['no-input'],
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeAdopt);
    const { adoptVolume } = await import('../../cli/workloads/volume/adopt-volume.js');
    process.exitCode = await adoptVolume(args.app, flags);
  }
}
