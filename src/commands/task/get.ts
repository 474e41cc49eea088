import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskGet extends BaseCommand {
  static override summary = 'Copy files and directories from the sandbox of a task to this machine.';
  static override description = [
    'Each file is copied up to its size when its transfer starts, and gets its final name once complete. If the',
    'agent disconnects, waits up to --timeout and resumes. Within directories, symlinks to files are followed;',
    'directory symlinks, pipes and sockets are skipped and reported.',
  ].join('\n');
  static override examples = [
    'mesoctl task get train.7f3a model.bin',
    'mesoctl task get train.7f3a checkpoints stdout -o results/',
    'mesoctl task get train.7f3a model.bin -o - | sha256sum',
    'mesoctl task get train.7f3a . -o train               copy the whole sandbox',
  ];
  static override usage = 'TASK PATH... [flags]';
  static override helpExtras = {
    next: 'mesoctl task files TASK',
    exits:
      '3 no such task, sandbox deleted, or no such file · 5 no master, or its agent is unreachable · 6 destination exists',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = {
    ...taskArgs,
    path: Args.string({ description: 'files and directories in the sandbox', required: true }),
  };
  static override flags = {
    output: Flags.string({
      char: 'o',
      summary: 'destination file or directory; - for stdout (default: current directory)',
      helpValue: 'PATH',
    }),
    force: Flags.boolean({ summary: 'overwrite existing files', default: false }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TaskGet);
    const [task = '', ...paths] = argv.map(String);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { downloadSandboxFiles } = await import('../../cli/workloads/sandbox/get-files.js');
    const { force, framework, json, output } = flags;
    const { withTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    process.exitCode = await withTaskOfRun(task, flags, (reference) =>
      withSession(flags, (session) =>
        downloadSandboxFiles({ reference, framework, paths, output, force, json }, session),
      ),
    );
  }
}
