import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { clientFlagsWithTimeout, execFlags, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskExec extends BaseCommand {
  static override summary = 'Run a command in a running task.';
  static override description = [
    "The command shares the task's namespaces, limits, user, environment and directory, and terminates with the",
    'task. Arguments after -- work as in task launch. Ctrl-C is sent to the command. Ctrl-p Ctrl-q disconnects and',
    'terminates the command; the task keeps running. When the command exits, its background processes are killed,',
    "except in Docker Engine. With a label or JOB/RUN, and without --user, the command also gets the run's",
    'directory, home and exported variables.',
  ].join('\n');
  static override examples = [
    'mesoctl task exec -it web -- sh',
    'mesoctl task exec web -- cat conf/app.yaml',
    'mesoctl task exec -it train -- bash',
    'mesoctl task exec -i db -- psql < dump.sql',
  ];
  static override usage = 'TASK [flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    next: 'mesoctl task logs -f TASK',
    exits:
      "the command's exit status · 128+n killed by signal n · 3 no such task, or ambiguous · 5 its agent is unreachable · 6 not running · 125 could not be run",
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = taskArgs;
  static override flags = {
    ...execFlags,
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, argv, flags } = await this.parse(TaskExec, [...before]);
    const [, ...misplaced] = argv.map(String);
    const { framework, interactive, tty, user } = flags;
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { validateExecArgs, execInTask } = await import('../../cli/workloads/task/exec-task.js');
    const options = { reference: args.task, framework, words: after ?? [], misplaced, interactive, tty, user };
    // Validate first. Without `--`, the `-c` of `sh -c` would be reported as an unknown context.
    validateExecArgs(options);
    const { withRunningTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    process.exitCode = await withRunningTaskOfRun(args.task, flags, async (reference, run) => {
      // Another user could not read the run's exported variables.
      const words =
        run === undefined || user !== undefined
          ? options.words
          : (await import('../../cli/workloads/job/job-request.js')).inContextOfRun(options.words, run);
      return withSession(flags, (session) => execInTask({ ...options, reference, words }, session));
    });
  }
}
