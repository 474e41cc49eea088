import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags } from '../../cli/shared/args/client-flags.js';
import { MEMBER_COLUMNS } from '../../views/fields/cluster/member-columns.js';

export default class MasterList extends BaseCommand {
  static override summary = 'List masters: role, voting status, reachability, lag and version.';
  static override examples = ['mesoctl master list', 'mesoctl --master m1:5050,m2:5050,m3:5050 master list -o wide'];
  static override helpExtras = {
    next: 'mesoctl master show · mesoctl master transfer NAME · mesoctl master add NAME=HOST:PORT',
    exits: '0 even without a leader · 5 no master · 7 no response within --timeout',
    columns: MEMBER_COLUMNS.map(({ key }) => key),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    output: listFlags.output,
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MasterList);
    const { listMembers } = await import('../../cli/cluster/master/list-members.js');
    await listMembers(flags);
  }
}
