import { BaseCommand } from '../../cli/base-command.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { storageClassArgs } from '../../cli/workloads/storage/storage-flags.js';

export default class StorageShow extends BaseCommand {
  static override summary = 'Show a storage class, with the use and the limit of each team.';
  static override description = 'Only administrators see its parameters.';
  static override examples = ['mesoctl storage show cloud'];
  static override helpExtras = { next: 'mesoctl volume list', exits: '3 no such class · 5 no built-in scheduler' };
  static override baseFlags = servicesFlags;
  static override args = storageClassArgs;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StorageShow);
    const { withServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { showStorageClass } = await import('../../cli/workloads/storage/storage-classes.js');
    await withServicesSession(flags, (session) => showStorageClass(args.class, resolveOutputFormat(flags), session));
  }
}
