import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { backupArgs } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeBackup extends BaseCommand {
  static override summary = 'Back up the volumes of a running app or project now.';
  static override description =
    'Runs the jobs that the key "backup" defines, and shows their progress. --timeout limits only the wait for their start.';
  static override examples = ['mesoctl volume backup shop', 'mesoctl volume backup db/7f3a --detach'];
  static override helpExtras = {
    next: 'mesoctl volume backups APP',
    exits: '1 a backup failed · 3 no such volume · 6 no key "backup"',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = backupArgs;
  static override flags = {
    init: Flags.boolean({ summary: 'create the repository first; only for a new one', exclusive: ['detach'] }),
    'accept-shrink': Flags.boolean({
      summary: 'accept that a volume was emptied or is on an older disk',
      exclusive: ['init'],
    }),
    detach: Flags.boolean({ char: 'd', summary: 'print the IDs of the runs, and do not wait' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeBackup);
    const { backUpVolumes } = await import('../../cli/workloads/volume/backup-volume.js');
    process.exitCode = await backUpVolumes(args.app, flags);
  }
}
