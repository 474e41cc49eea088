import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, watchFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class RoleList extends BaseCommand {
  static override summary = 'List roles: weight, dominant share, allocated, reserved, quota.';
  static override examples = ['mesoctl role list', 'mesoctl role list --sort -share -o wide'];
  static override helpExtras = {
    next: 'mesoctl framework list · mesoctl agent list',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    ...buildListColumnsHelp('roles'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...listFlags, ...watchFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(RoleList);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { ROLE_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(ROLE_ENTITY_TYPE, flags);
  }
}
