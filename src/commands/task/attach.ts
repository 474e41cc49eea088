import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Attaches to a running task's terminal. */
export default class TaskAttach extends BaseCommand {
  static override summary = 'Use the terminal of a running task that has one, as if it ran here.';
  static override description = [
    'For tasks launched with "task launch -i" or "-t", or with container.tty_info. Others can watch at the same time, one can',
    'type. Ctrl-p Ctrl-q leaves the task running; Ctrl-C goes to it.',
  ].join('\n');
  static override examples = ['mesoctl task attach console', 'mesoctl task attach console --no-stdin     only watch'];
  static override helpExtras = {
    next: 'mesoctl task exec -it TASK -- sh',
    exits:
      "the task's own · 0 left before its end · 3 no such task, or several · 6 it has no terminal, or does not run",
  };
  static override changes = 'unless --no-stdin' as const;
  static override baseFlags = queryFlags;
  static override args = {
    task: Args.string({ description: 'id or name, or a beginning or end of the id', required: true }),
  };
  static override flags = {
    'no-stdin': Flags.boolean({ summary: 'only watch; somebody else may type' }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskAttach);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { attachToTask } = await import('../../cli/task/attach-task.js');
    const input = !flags['no-stdin'];
    process.exitCode = await withSession(flags, (session) =>
      attachToTask({ reference: args.task, framework: flags.framework, input }, session),
    );
  }
}
