import { BaseCommand } from '../../cli/base-command.js';
import { keyArgs, revisionFlag } from '../../cli/cluster/store/store-flags.js';
import { clientFlagsWithTimeout, confirmationFlags } from '../../cli/shared/args/client-flags.js';

export default class StoreDelete extends BaseCommand {
  static override summary = 'Delete keys and their values.';
  static override description = [
    'Deleting multiple keys is atomic and requires confirmation. Confirmation is also required in "services", which stores',
    'apps and jobs.',
  ].join('\n');
  static override examples = [
    'mesoctl store delete chronos job/report',
    'mesoctl store delete chronos job/report --if-revision 41',
    "mesoctl store list chronos -o name | xargs -d '\\n' -n 1000 mesoctl store delete chronos --yes",
  ];
  static override usage = 'NAMESPACE KEY... [flags]';
  static override helpExtras = {
    next: 'mesoctl store list NAMESPACE',
    exits:
      '1 confirmation declined · 3 no such key · 4 the namespace belongs to another principal · 5 no leader · 6 revision mismatch · 7 too many writes · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = keyArgs;
  static override flags = { ...revisionFlag, ...confirmationFlags };

  async run(): Promise<void> {
    const { args, argv, flags } = await this.parse(StoreDelete);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { deleteKeys } = await import('../../cli/cluster/store/change-store.js');
    const keys = { namespace: args.namespace, keys: argv.slice(1).map(String) };
    process.exitCode = await withSession(flags, (session) => deleteKeys(keys, flags, session));
  }
}
