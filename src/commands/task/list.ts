import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, watchFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class TaskList extends BaseCommand {
  static override summary = 'List tasks: problems first, then newest.';
  static override examples = [
    'mesoctl task list                                    problems first, then newest',
    'mesoctl task list --filter state=RUNNING --sort -mem',
    'mesoctl task list -w                                 follow changes',
    'mesoctl task list -o name --filter framework==shop | mesoctl task kill - --yes',
    'mesoctl task list --json | jq \'.[] | select(.state == "TASK_FAILED") | .id\'',
  ];
  static override helpExtras = {
    next: 'mesoctl task show TASK · mesoctl task logs TASK',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    ...buildListColumnsHelp('tasks'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...listFlags, ...watchFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(TaskList);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { TASK_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(TASK_ENTITY_TYPE, flags);
  }
}
