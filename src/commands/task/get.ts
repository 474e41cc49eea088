import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Downloads files from a task's sandbox. */
export default class TaskGet extends BaseCommand {
  static override summary = 'Copy files and directories from the sandbox of a task to this machine.';
  static override description = [
    'A file is copied as long as it is when its turn comes, and gets its name here when it is whole. If the agent goes',
    'away, it is waited for as long as --timeout says, then the copy goes on where it was. In directories links to files are',
    'copied as these files; links to directories, pipes and sockets are left out, which is said.',
  ].join('\n');
  static override examples = [
    'mesoctl task get train.7f3a model.bin',
    'mesoctl task get train.7f3a checkpoints stdout -o results/',
    'mesoctl task get train.7f3a model.bin -o - | sha256sum',
    'mesoctl task get train.7f3a . -o train               all of it',
  ];
  static override usage = 'TASK PATH... [flags]';
  static override helpExtras = {
    next: 'mesoctl task files TASK',
    exits:
      '3 no such task, no sandbox any more, or no such file · 5 no master, or its agent is unreachable · 6 something of that name is here',
  };
  static override baseFlags = queryFlags;
  static override strict = false;
  static override args = {
    task: Args.string({ description: 'id or name, or a beginning or end of the id', required: true }),
    path: Args.string({ description: 'files and directories below the sandbox', required: true }),
  };
  static override flags = {
    output: Flags.string({
      char: 'o',
      summary: 'file or directory to make; - is stdout (default: here)',
      helpValue: 'PATH',
    }),
    force: Flags.boolean({ summary: 'replace files that are there', default: false }),
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TaskGet);
    const [reference = '', ...paths] = argv.map(String);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { getFiles } = await import('../../cli/sandbox/get-files.js');
    const { force, framework, json, output } = flags;
    process.exitCode = await withSession(flags, (session) =>
      getFiles({ reference, framework, paths, output, force, json }, session),
    );
  }
}
