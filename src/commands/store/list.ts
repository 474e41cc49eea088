import { BaseCommand } from '../../cli/base-command.js';
import { namespaceArgs } from '../../cli/cluster/store/store-flags.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class StoreList extends BaseCommand {
  static override summary = 'List the keys that a framework stores on the masters, with their revisions.';
  static override examples = ['mesoctl store list chronos', 'mesoctl store list chronos job/ -o name'];
  static override helpExtras = {
    next: 'mesoctl store show NAMESPACE KEY',
    exits: '0 even if the list is empty · 4 the namespace belongs to another principal · 5 no leader',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = { ...namespaceArgs, prefix: Args.string({ description: 'list only keys with this prefix' }) };
  static override flags = showFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StoreList);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listKeys } = await import('../../cli/cluster/store/read-store.js');
    await withSession(flags, (session) => listKeys({ ...args, format: resolveOutputFormat(flags) }, session));
  }
}
