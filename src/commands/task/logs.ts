import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, logSinceFlag, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskLogs extends BaseCommand {
  static override summary = 'Print the stdout or stderr of a running or finished task.';
  static override description = [
    'Reads stdout from the agent unless --stderr is given; with both flags, each goes to the matching stream. With',
    '-f, follows across log rotations and agent restarts until the task exits. The sandbox is retained for a',
    'limited time afterwards.',
  ].join('\n');
  static override examples = [
    'mesoctl task logs web.7f3a',
    'mesoctl task logs -f web.7f3a --stderr --tail 50',
    'mesoctl task logs web.7f3a --stdout --stderr > out.txt 2> err.txt',
  ];
  static override helpExtras = {
    next: 'mesoctl task show TASK',
    exits: '3 no such task, or sandbox deleted · 5 no master, or its agent is unreachable · 130 Ctrl-C',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = taskArgs;
  static override flags = {
    follow: Flags.boolean({ char: 'f', summary: 'stream the logs until the task exits' }),
    stdout: Flags.boolean({ summary: 'print stdout (default)' }),
    stderr: Flags.boolean({ summary: 'print stderr' }),
    since: logSinceFlag,
    tail: Flags.integer({ char: 'n', summary: 'start with the last N lines', helpValue: 'N', min: 0 }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskLogs);
    const { stdout, stderr, follow, since, tail, framework } = flags;
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { showLogs } = await import('../../cli/shared/logs/task-logs.js');
    const names = stdout && stderr ? (['stdout', 'stderr'] as const) : ([stderr ? 'stderr' : 'stdout'] as const);
    const { withTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    process.exitCode = await withTaskOfRun(args.task, flags, (reference) =>
      withSession(flags, (session) => showLogs({ reference, framework, names, follow, since, tail }, session)),
    );
  }
}
