import { BaseCommand } from '../../cli/base-command.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { storageClassArgs } from '../../cli/workloads/storage/storage-flags.js';

export default class StorageDelete extends BaseCommand {
  static override summary = 'Delete an unused storage class, after confirmation.';
  static override examples = ['mesoctl storage delete cloud'];
  static override helpExtras = {
    next: 'mesoctl storage list',
    exits:
      '1 confirmation declined · 3 no such class · 4 admin required · 5 no built-in scheduler · 6 a volume, app or project uses it · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = storageClassArgs;
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StorageDelete);
    const { withServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { deleteStorageClass } = await import('../../cli/workloads/storage/storage-classes.js');
    const options = { ...flags, noInput: flags['no-input'] };
    process.exitCode = await withServicesSession(flags, (session) => deleteStorageClass(args.class, options, session));
  }
}
