import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag, volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeExport extends BaseCommand {
  static override summary = 'Write a volume as a tar archive.';
  static override description =
    'Without --live, stop the app first with "mesoctl app scale APP 0". A task that starts meanwhile waits for the export. --timeout does not limit the transfer.';
  static override examples = [
    'mesoctl volume export db db.tar --live',
    'mesoctl volume export db/7f3a:/data db.tar.gz',
  ];
  static override usage = 'APP[/INSTANCE][:PATH] [FILE] [flags]';
  static override helpExtras = {
    next: 'mesoctl volume import APP FILE · mesoctl app scale APP 1',
    exits: '3 no such volume, or ambiguous · 5 the transfer broke off · 6 in use, or FILE exists',
  };
  static override baseFlags = servicesFlags;
  static override args = {
    ...volumeArgs,
    file: Args.string({ description: 'archive to create, compressed if it ends in .gz or .tgz (default: stdout)' }),
  };
  static override flags = {
    ...volumeAgentFlag,
    force: Flags.boolean({ summary: 'overwrite FILE' }),
    live: Flags.boolean({ summary: 'pause the running tasks while the agent clones this one volume' }),
    'max-pause': Flags.string({
      summary: 'fail if the clone takes longer (default: 10s)',
      helpValue: 'DURATION',
      dependsOn: ['live'],
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeExport);
    const { exportVolume } = await import('../../cli/workloads/volume/export-volume.js');
    process.exitCode = await exportVolume(args.app, args.file ?? '-', flags);
  }
}
