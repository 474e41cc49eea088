import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, watchFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class AgentList extends BaseCommand {
  static override summary = 'List agents: state, tasks, and allocated and total resources.';
  static override description =
    'A VERSION column appears when any agent runs a different version from the leading master.';
  static override examples = [
    'mesoctl agent list',
    "mesoctl agent list --filter '!state=ACTIVE'          agents that are not active",
    'mesoctl agent list -o wide --sort -cpu',
  ];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl task list --filter host=HOST',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    ...buildListColumnsHelp('agents'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...listFlags, ...watchFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(AgentList);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { AGENT_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(AGENT_ENTITY_TYPE, flags);
  }
}
