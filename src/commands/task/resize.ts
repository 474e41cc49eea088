import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { longTimeoutFlags } from '../../cli/shared/args/client-flags.js';

export default class TaskResize extends BaseCommand {
  static override summary = 'Change the CPU and memory of a running task.';
  static override description = [
    'The task keeps running. Additional resources must be available on its agent: offers that hold them are',
    'rescinded, and other tasks are unaffected. Memory cannot be set below current usage. The framework receives',
    'the new size in a status update.',
  ].join('\n');
  static override examples = [
    'mesoctl task resize web.7f3a --mem 2G',
    'mesoctl task resize web.7f3a --cpus 0.5 --mem 512M',
    'mesoctl task resize web.7f3a --cpus 8 --dry-run',
  ];
  static override usage = 'TASK [--cpus N] [--mem SIZE] [flags]';
  static override helpExtras = {
    next: 'mesoctl task show TASK',
    exits: '3 no such task, or ambiguous · 6 insufficient resources, or its memory is in use · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = longTimeoutFlags;
  static override args = {
    task: Args.string({ description: 'task name, ID, or ID prefix or suffix', required: true }),
  };
  static override flags = {
    cpus: Flags.string({ summary: 'new number of CPU cores', helpValue: 'N' }),
    mem: Flags.string({ summary: 'new memory size: 512, 512M, 2G', helpValue: 'SIZE' }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
    'dry-run': Flags.boolean({ summary: 'validate on the master without applying', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskResize);
    const { runResize } = await import('../../cli/workloads/task/resize-task.js');
    await runResize(args.task, flags);
  }
}
