import { BaseCommand } from '../../cli/base-command.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { backupArgs, repositoryFlag } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeBackups extends BaseCommand {
  static override summary = 'List the backups of an app or project, newest first.';
  static override description = 'Needs restic on this machine. With --env-file, it needs no cluster.';
  static override examples = ['mesoctl volume backups db', 'mesoctl volume backups shop --env-file backup.env'];
  static override helpExtras = {
    next: 'mesoctl volume restore APP ID',
    exits: '0 even if the list is empty · 3 no such volume · 6 restic failed',
    columns: ['id', 'time', 'app', 'instance', 'volume', 'size', 'role', 'cluster'],
  };
  static override baseFlags = servicesFlags;
  static override args = backupArgs;
  static override flags = {
    ...repositoryFlag,
    ...showFlags,
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeBackups);
    const { listBackups } = await import('../../cli/workloads/volume/backup-volume.js');
    await listBackups(args.app, flags);
  }
}
