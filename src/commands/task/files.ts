import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags, showFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Lists the files in a task's sandbox. */
export default class TaskFiles extends BaseCommand {
  static override summary = 'List the files in the sandbox of a task, while it runs and after.';
  static override examples = [
    'mesoctl task files web.7f3a',
    'mesoctl task files web.7f3a logs                     a directory of it',
    "mesoctl task files web.7f3a -r --json | jq -r '.[] | select(.size_bytes > 1e9).path'",
  ];
  static override helpExtras = {
    next: 'mesoctl task get TASK PATH · mesoctl task logs TASK',
    exits: '3 no such task, no sandbox any more, or no such file · 5 no master, or its agent is unreachable',
  };
  static override baseFlags = queryFlags;
  static override args = {
    task: Args.string({ description: 'id or name, or a beginning or end of the id', required: true }),
    path: Args.string({ description: 'a directory or file below the sandbox; default: all of it' }),
  };
  static override flags = {
    ...showFlags,
    recursive: Flags.boolean({ char: 'r', summary: 'what is in its directories as well', default: false }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskFiles);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { outputFormOf } = await import('../../cli/output-form.js');
    const { listSandbox } = await import('../../cli/sandbox/list-files.js');
    const { framework, recursive } = flags;
    const options = { reference: args.task, framework, path: args.path, recursive, form: outputFormOf(flags) };
    await withSession(flags, (session) => listSandbox(options, session));
  }
}
