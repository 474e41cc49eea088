import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, showFlags, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskFiles extends BaseCommand {
  static override summary = 'List the sandbox files of a running or finished task.';
  static override examples = [
    'mesoctl task files web.7f3a',
    'mesoctl task files web.7f3a logs                     list a subdirectory',
    "mesoctl task files web.7f3a -r --json | jq -r '.[] | select(.size_bytes > 1e9).path'",
  ];
  static override helpExtras = {
    next: 'mesoctl task get TASK PATH · mesoctl task logs TASK',
    exits: '3 no such task, sandbox deleted, or no such file · 5 no master, or its agent is unreachable',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    ...taskArgs,
    path: Args.string({ description: 'directory or file in the sandbox (default: the sandbox root)' }),
  };
  static override flags = {
    ...showFlags,
    recursive: Flags.boolean({ char: 'r', summary: 'list subdirectories recursively', default: false }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskFiles);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listSandbox } = await import('../../cli/workloads/sandbox/list-files.js');
    const { framework, recursive } = flags;
    const options = { framework, path: args.path, recursive, format: resolveOutputFormat(flags) };
    const { withTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    await withTaskOfRun(args.task, flags, (reference) =>
      withSession(flags, (session) => listSandbox({ ...options, reference }, session)),
    );
  }
}
