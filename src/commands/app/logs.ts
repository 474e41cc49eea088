import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Prints the output of an app's tasks. */
export default class AppLogs extends BaseCommand {
  static override summary = 'Print what the instances of an app write, each line with its instance.';
  static override description = [
    'Both stdout and stderr, each to its own stream, unless one is asked for. With -f it follows instances that come later as',
    'well, until Ctrl-C. An instance is named by a beginning of its id, as app show has it.',
  ].join('\n');
  static override examples = [
    'mesoctl app logs -f web',
    'mesoctl app logs web/7f3a --tail 50',
    'mesoctl app logs web --stderr',
  ];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits: '3 no such app or instance · 5 no services, or an agent is unreachable · 130 Ctrl-C',
  };
  static override baseFlags = servicesFlags;
  static override args = { app: Args.string({ description: 'APP, or APP/INSTANCE', required: true }) };
  static override flags = {
    follow: Flags.boolean({ char: 'f', summary: 'go on with what they write, until Ctrl-C' }),
    stdout: Flags.boolean({ summary: 'only what they wrote to stdout' }),
    stderr: Flags.boolean({ summary: 'only what they wrote to stderr' }),
    container: Flags.string({ summary: 'of a pod: only this container', helpValue: 'NAME' }),
    tail: Flags.integer({ char: 'n', summary: 'begin with the last N lines of each', helpValue: 'N', min: 0 }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppLogs);
    const { showAppLogs } = await import('../../cli/app/app-logs.js');
    process.exitCode = await showAppLogs(args.app, flags);
  }
}
