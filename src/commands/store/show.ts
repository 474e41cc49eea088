import { BaseCommand } from '../../cli/base-command.js';
import { keyArgs } from '../../cli/cluster/store/store-flags.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class StoreShow extends BaseCommand {
  static override summary = 'Print the raw value of a key.';
  static override description =
    'Binary values are not printed to a terminal. --json prints the base64-encoded value and its revision.';
  static override examples = [
    'mesoctl store show chronos job/report > report.json',
    'mesoctl store show chronos job/report --json',
  ];
  static override helpExtras = {
    next: 'mesoctl store set NAMESPACE KEY --if-revision N',
    exits: '2 binary value on a terminal · 3 no such key · 4 the namespace belongs to another principal · 5 no leader',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = keyArgs;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StoreShow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { showValue } = await import('../../cli/cluster/store/read-store.js');
    await withSession(flags, (session) => showValue({ ...args, json: flags.json }, session));
  }
}
