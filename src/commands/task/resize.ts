import { BaseCommand } from '../../cli/base-command.js';
import { patientFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Changes a running task's CPUs and memory. */
export default class TaskResize extends BaseCommand {
  static override summary = 'Change the cpus and the memory of a running task.';
  static override description = [
    'The task runs on. What it gets more must be there on its agent: offers that hold it are taken back, tasks are not touched.',
    'Less memory than it uses is refused. Its framework hears of the new size by a status update.',
  ].join('\n');
  static override examples = [
    'mesoctl task resize web.7f3a --mem 2G',
    'mesoctl task resize web.7f3a --cpus 0.5 --mem 512M',
    'mesoctl task resize web.7f3a --cpus 8 --dry-run',
  ];
  static override usage = 'TASK [--cpus N] [--mem SIZE] [flags]';
  static override helpExtras = {
    next: 'mesoctl task show TASK',
    exits: '3 no such task, or several · 6 there is no room, or its memory is in use · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = patientFlags;
  static override args = {
    task: Args.string({ description: 'id or name, or a beginning or end of the id', required: true }),
  };
  static override flags = {
    cpus: Flags.string({ summary: 'cores that it has from then on', helpValue: 'N' }),
    mem: Flags.string({ summary: 'memory that it has from then on: 512, 512M, 2G', helpValue: 'SIZE' }),
    framework: Flags.string({ summary: 'the framework that it belongs to', helpValue: 'FRAMEWORK' }),
    'dry-run': Flags.boolean({ summary: 'let the master judge it, do nothing', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskResize);
    const { runResize } = await import('../../cli/task/resize-task.js');
    await runResize(args.task, flags);
  }
}
