import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class MasterShow extends BaseCommand {
  static override summary = 'Show the leading master and the cluster: version, term, counts and resources.';
  static override examples = [
    'mesoctl master show',
    "mesoctl master show --json | jq '.free.cpus'",
    'mesoctl --master m1:5050,m2:5050,m3:5050 master show',
  ];
  static override helpExtras = {
    next: 'mesoctl agent list · mesoctl task list · mesoctl top',
    exits: '5 no master · 7 no response within --timeout',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(MasterShow);
    const { showMaster } = await import('../../cli/inspect/show/show-master.js');
    await showMaster(flags);
  }
}
