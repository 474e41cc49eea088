import { BaseCommand } from '../../cli/base-command.js';
import { keyArgs, revisionFlag } from '../../cli/cluster/store/store-flags.js';
import { clientFlagsWithTimeout, confirmationFlags } from '../../cli/shared/args/client-flags.js';

export default class StoreSet extends BaseCommand {
  static override summary = 'Set a key to the raw bytes from stdin, up to 256 KiB.';
  static override description =
    'Writing to the "services" namespace, which stores apps and jobs, requires confirmation.';
  static override examples = [
    'mesoctl store set chronos job/report < report.json',
    'mesoctl store set chronos job/report --if-revision 41 < report.json   only if unchanged',
    'hostname | mesoctl store set mine first --if-revision 0               only if the key does not exist',
  ];
  static override helpExtras = {
    next: 'mesoctl store show NAMESPACE KEY',
    exits:
      '1 confirmation declined · 4 the namespace belongs to another principal · 5 no leader · 6 revision mismatch, or the key-value store is full · 7 too many writes · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = keyArgs;
  static override flags = { ...revisionFlag, ...confirmationFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StoreSet);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { setValue } = await import('../../cli/cluster/store/change-store.js');
    process.exitCode = await withSession(flags, (session) => setValue(args, process.stdin, flags, session));
  }
}
