import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, watchFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class FrameworkList extends BaseCommand {
  static override summary = 'List frameworks: state, tasks, cluster share and outstanding offers.';
  static override examples = [
    'mesoctl framework list',
    'mesoctl framework list --sort -share -l 10           the ten largest',
    'mesoctl framework list -o wide                       add declined offers, failures and failover timeout',
  ];
  static override helpExtras = {
    next: 'mesoctl framework show FRAMEWORK · mesoctl task list --filter framework==NAME',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    ...buildListColumnsHelp('frameworks'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...listFlags, ...watchFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(FrameworkList);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { FRAMEWORK_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(FRAMEWORK_ENTITY_TYPE, flags);
  }
}
