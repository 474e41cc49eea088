import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, showFlags, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskShow extends BaseCommand {
  static override summary = 'Show a task: state and reason, resources and status history.';
  static override examples = [
    'mesoctl task show web.7f3a',
    'mesoctl task show 7f3a                               by unique ID prefix or suffix',
    "mesoctl task show web.7f3a --json | jq '.statuses[-1]'",
  ];
  static override helpExtras = {
    next: 'mesoctl task logs TASK · mesoctl task kill TASK · mesoctl agent show AGENT',
    exits: '3 no such task, or ambiguous · 5 no master',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = taskArgs;
  static override flags = {
    ...showFlags,
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskShow);
    const { showTask } = await import('../../cli/inspect/show/show-task.js');
    const { withTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    await withTaskOfRun(args.task, flags, (reference) => showTask(reference, flags));
  }
}
