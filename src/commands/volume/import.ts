import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeImport extends BaseCommand {
  static override summary = 'Restore or move a volume from a tar archive.';
  static override description =
    'The instance must be stopped. The volume changes only after the whole archive has arrived. --timeout does not limit the transfer.';
  static override examples = [
    'mesoctl volume import db db.tar --replace',
    'mesoctl volume export db | mesoctl volume import db --agent node-17',
  ];
  static override usage = 'APP[/INSTANCE][:PATH] [FILE] [flags]';
  static override helpExtras = {
    next: 'mesoctl app scale APP 1',
    exits:
      '3 no such volume, or ambiguous · 6 in use, not empty, older than another copy, or an invalid or oversized archive · 8 the connection was lost',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...volumeArgs,
    file: Args.string({ description: 'tar archive, which may be compressed (default: stdin)' }),
  };
  static override flags = {
    replace: Flags.boolean({ summary: 'delete the files that the volume holds now' }),
    agent: Flags.string({ summary: 'move the instance to this agent; its old data is kept', helpValue: 'AGENT' }),
    'new-instance': Flags.boolean({
      summary: 'add an instance on --agent instead of moving one',
      dependsOn: ['agent'],
    }),
    finish: Flags.boolean({ summary: 'mark the last import of an instance that moves with several volumes' }),
    'accept-data-risk': Flags.boolean({ summary: 'import into a protected volume although another copy is newer' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeImport);
    const { importVolume } = await import('../../cli/workloads/volume/import-volume.js');
    process.exitCode = await importVolume(args.app, args.file ?? '-', flags);
  }
}
