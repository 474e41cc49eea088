import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { execFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppExec extends BaseCommand {
  static override summary = 'Run a command in an app instance, like task exec.';
  static override description = [
    'INSTANCE is a prefix of an ID from app show. If omitted, selects a ready instance, or else a running one, and',
    'prints the choice if there are several. In a pod, uses --container or the first running container. Ctrl-C is',
    'sent to the command; Ctrl-p Ctrl-q disconnects.',
  ].join('\n');
  static override examples = [
    'mesoctl app exec -it web -- sh',
    'mesoctl app exec web/7f3a -- cat conf/app.yaml',
    'mesoctl app exec -i db -- psql < dump.sql',
  ];
  static override usage = 'APP[/INSTANCE] [flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    next: 'mesoctl app logs -f APP',
    exits:
      "the command's exit status · 128+n killed by signal n · 3 no such app or instance, or ambiguous · 5 no built-in scheduler, or its agent is unreachable · 6 not running · 125 could not be run",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { app: Args.string({ description: 'APP, or APP/INSTANCE', required: true }) };
  static override flags = {
    ...execFlags,
    container: Flags.string({ summary: 'pod container to run the command in', helpValue: 'NAME' }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, argv, flags } = await this.parse(AppExec, [...before]);
    const [, ...misplaced] = argv.map(String);
    const { interactive, tty, user } = flags;
    const { execInApp } = await import('../../cli/workloads/app/exec-app.js');
    const options = { reference: args.app, words: after ?? [], misplaced, interactive, tty, user };
    process.exitCode = await execInApp(options, flags);
  }
}
