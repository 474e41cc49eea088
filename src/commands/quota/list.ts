import { BaseCommand } from '../../cli/base-command.js';
import { QUOTA_COLUMNS } from '../../cli/cluster/quota/quota-columns.js';
import { clientFlagsWithTimeout, listFlags, showFlags } from '../../cli/shared/args/client-flags.js';

export default class QuotaList extends BaseCommand {
  static override summary = "List quotas: each role's guarantees, limits, usage and offered resources.";
  static override description = [
    'A quota covers a role and its descendants. USED is in use or reserved, and OFFERED is in outstanding offers;',
    'both count towards the guarantee (MET). NOTE shows what is lent to the preemptible runs of other roles.',
  ].join('\n');
  static override examples = [
    'mesoctl quota list',
    "mesoctl quota list --json | jq '.[] | select(.met.cpus < 1) | .role'",
  ];
  static override helpExtras = {
    next: 'mesoctl quota set ROLE · mesoctl why role ROLE · mesoctl role list',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    columns: QUOTA_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { flags } = await this.parse(QuotaList);
    const { listQuotas } = await import('../../cli/cluster/quota/list-quotas.js');
    await listQuotas(flags);
  }
}
