import { splitAtDoubleDash } from '../../cli/arguments.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Runs a command inside an app instance. */
export default class AppExec extends BaseCommand {
  static override summary = 'Run a command inside an instance of an app, as task exec does.';
  static override description = [
    'Without INSTANCE it takes one that is ready, else one that runs, and says which if there are several. An instance is',
    'named by a beginning of its id, as app show has it. Of a pod it takes the first container that runs, or --container.',
    'Ctrl-C goes to the command; Ctrl-p Ctrl-q leaves.',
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
      "the command's own · 128+n ended by signal n · 3 no such app or instance, or several · 5 no services, or its agent is unreachable · 6 it does not run · 125 could not be run",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { app: Args.string({ description: 'APP, or APP/INSTANCE', required: true }) };
  static override flags = {
    interactive: Flags.boolean({ char: 'i', summary: 'pass on what is typed or piped in' }),
    tty: Flags.boolean({ char: 't', summary: 'give the command a terminal' }),
    user: Flags.string({
      char: 'u',
      summary: "run as this user instead of the task's; in an image NAME|UID[:GROUP]",
      helpValue: 'USER',
    }),
    container: Flags.string({ summary: 'of a pod: the container to run it in', helpValue: 'NAME' }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, argv, flags } = await this.parse(AppExec, [...before]);
    const [, ...misplaced] = argv.map(String);
    const { interactive, tty, user } = flags;
    const { execInApp } = await import('../../cli/app/exec-app.js');
    const options = { reference: args.app, words: after ?? [], misplaced, interactive, tty, user };
    process.exitCode = await execInApp(options, flags);
  }
}
