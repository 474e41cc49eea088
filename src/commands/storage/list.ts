import { BaseCommand } from '../../cli/base-command.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class StorageList extends BaseCommand {
  static override summary = 'List the storage classes that you may use.';
  static override examples = ['mesoctl storage list'];
  static override helpExtras = {
    next: 'mesoctl storage show CLASS · mesoctl volume list',
    exits: '0 even if the list is empty · 5 no built-in scheduler',
  };
  static override baseFlags = servicesFlags;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(StorageList);
    const { withServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listStorageClasses } = await import('../../cli/workloads/storage/storage-classes.js');
    await withServicesSession(flags, (session) => listStorageClasses(resolveOutputFormat(flags), session));
  }
}
