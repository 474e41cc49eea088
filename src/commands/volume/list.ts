import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { volumeAgentFlag } from '../../cli/workloads/volume/volume-flags.js';

export default class VolumeList extends BaseCommand {
  static override summary = 'List the persistent volumes of apps and other frameworks.';
  static override description =
    "An orphaned volume belongs to no app, and is kept until you delete it. For another framework's volume, INSTANCE is the persistence ID.";
  static override examples = ['mesoctl volume list', 'mesoctl volume list db', 'mesoctl volume list --orphaned'];
  static override usage = '[APP] [flags]';
  static override helpExtras = {
    next: 'mesoctl volume show APP',
    exits: '0 even if the list is empty · 5 no master',
    columns: [
      'app',
      'instance',
      'host',
      'path',
      'size',
      'state',
      'role',
      'backup',
      'framework',
      'used',
      'written',
      'class',
      'provider_id',
      'storage',
    ],
  };
  static override baseFlags = servicesFlags;
  static override args = { app: Args.string({ description: 'list only the volumes of this app' }) };
  static override flags = {
    ...volumeAgentFlag,
    orphaned: Flags.boolean({ summary: 'list only orphaned volumes' }),
    ...showFlags,
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeList);
    const { listVolumes } = await import('../../cli/workloads/volume/list-volumes.js');
    await listVolumes(args.app, flags);
  }
}
