import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { backupArgs, repositoryFlag } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeRestore extends BaseCommand {
  static override summary = 'Restore the volumes of a stopped app or project from backups.';
  static override description =
    'Needs restic on this machine. In a new cluster, run "mesoctl project deploy --no-start" first. --timeout does not limit the transfer.';
  static override examples = [
    'mesoctl volume restore shop --env-file backup.env',
    'mesoctl volume restore db 5c1e09ab --replace',
    'mesoctl volume restore staging --from shop --replace',
  ];
  static override helpExtras = {
    next: 'mesoctl project start PROJECT · mesoctl app scale APP 1',
    exits: '3 no such volume or backup · 6 in use, not empty, or restic failed · 8 the connection was lost',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { ...backupArgs, id: Args.string({ description: 'backup to restore (default: the newest)' }) };
  static override flags = {
    ...repositoryFlag,
    from: Flags.string({ summary: 'use the backups of this full name: APP[:VOLUME] or PROJECT', helpValue: 'APP' }),
    replace: Flags.boolean({ summary: 'delete the files that the volumes hold now' }),
    agent: Flags.string({ summary: 'restore on this agent; data on another is kept', helpValue: 'AGENT' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeRestore);
    const { restoreVolumes } = await import('../../cli/workloads/volume/restore-volume.js');
    process.exitCode = await restoreVolumes(args.app, args.id, flags);
  }
}
