import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskAttach extends BaseCommand {
  static override summary = 'Attach to the terminal of a running task.';
  static override description = [
    'Requires a task launched with "task launch -i" or "-t", or with container.tty_info. Multiple clients can',
    'watch, but only one can type. Ctrl-p Ctrl-q detaches and leaves the task running; Ctrl-C is sent to the task.',
  ].join('\n');
  static override examples = ['mesoctl task attach console', 'mesoctl task attach console --no-stdin     output only'];
  static override helpExtras = {
    next: 'mesoctl task exec -it TASK -- sh',
    exits: "the task's exit status · 0 detached · 3 no such task, or ambiguous · 6 no terminal, or not running",
  };
  static override changes = 'unless --no-stdin' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = taskArgs;
  static override flags = {
    'no-stdin': Flags.boolean({ summary: 'attach to output only, leaving stdin free for another client' }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskAttach);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { attachToTask } = await import('../../cli/workloads/task/attach-task.js');
    const input = !flags['no-stdin'];
    const { withRunningTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    process.exitCode = await withRunningTaskOfRun(args.task, flags, (reference) =>
      withSession(flags, (session) => attachToTask({ reference, framework: flags.framework, input }, session)),
    );
  }
}
