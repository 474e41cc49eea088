import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, showFlags } from '../../cli/shared/args/client-flags.js';

export default class OfferClaims extends BaseCommand {
  static override summary = 'List claims: the resources that frameworks wait for, and the agents held for them.';
  static override description = 'Resources that are held for a claim are not offered to other frameworks.';
  static override examples = ['mesoctl offer claims', "mesoctl offer claims --json | jq '.[].agents'"];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl why job JOB',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    columns: ['role', 'framework', 'name', 'priority', 'needs', 'state', 'agents', 'age', 'expected', 'reason'],
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...showFlags, columns: listFlags.columns, 'no-header': listFlags['no-header'] };

  async run(): Promise<void> {
    const { flags } = await this.parse(OfferClaims);
    const { listClaims } = await import('../../cli/cluster/offer/list-claims.js');
    await listClaims(flags);
  }
}
