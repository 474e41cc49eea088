import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { storageClassArgs } from '../../cli/workloads/storage/storage-flags.js';

export default class StorageSet extends BaseCommand {
  static override summary = 'Create a storage class, or change some of its settings.';
  static override description = [
    'Omitted settings are unchanged, and existing volumes keep the settings that they were created with.',
    'Automatic failover needs a storage test that has found fencing. Any other change discards the test and resets the failover.',
    "Put credentials into the plugin's secrets file, not into parameters.",
  ].join('\n');
  static override examples = [
    'mesoctl storage set cloud --plugin csi.example.com --parameter type=ssd',
    'mesoctl storage set cloud --parameter type-   remove a parameter',
  ];
  static override helpExtras = {
    next: 'mesoctl storage show CLASS',
    exits:
      '2 invalid setting · 4 admin required · 5 no built-in scheduler · 6 the plugin is in use, or failover is untested · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = storageClassArgs;
  static override flags = {
    plugin: Flags.string({ summary: 'type of the CSI plugin; required for a new class', helpValue: 'TYPE' }),
    parameter: Flags.string({
      summary: 'parameter for the plugin; NAME- removes it; may be repeated',
      helpValue: 'NAME=VALUE',
      multiple: true,
      multipleNonGreedy: true,
    }),
    fs: Flags.string({ summary: 'file system of new volumes (default: xfs)', helpValue: 'TYPE' }),
    failover: Flags.option({
      summary: 'whether volumes leave an unreachable agent without an operator (default: manual)',
      options: ['manual', 'auto'] as const,
    })(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StorageSet);
    const { withServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { setStorageClass, toStorageClassRequest } = await import('../../cli/workloads/storage/storage-classes.js');
    const request = toStorageClassRequest(args.class, flags);
    await withServicesSession(flags, (session) => setStorageClass(request, flags.json, session));
  }
}
