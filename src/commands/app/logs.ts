import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { logFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppLogs extends BaseCommand {
  static override summary = "Print an app's logs, labelling each line with its instance.";
  static override description = [
    'By default, prints both stdout and stderr, each to the matching stream. With -f, also follows new instances',
    'until Ctrl-C. INSTANCE is a prefix of an ID from app show. --since includes tasks that have terminated.',
  ].join('\n');
  static override examples = [
    'mesoctl app logs -f web',
    'mesoctl app logs web --since 2h',
    'mesoctl app logs web/7f3a --tail 50',
    'mesoctl app logs web --previous --stderr',
  ];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits: '3 no such app, instance or task · 5 no built-in scheduler, or an agent is unreachable · 130 Ctrl-C',
  };
  static override baseFlags = servicesFlags;
  static override args = { app: Args.string({ description: 'APP, or APP/INSTANCE', required: true }) };
  static override flags = {
    ...logFlags,
    previous: Flags.boolean({
      char: 'p',
      summary: 'print the logs of the task that terminated last',
      exclusive: ['follow'],
    }),
    container: Flags.string({ summary: "print only this pod container's logs", helpValue: 'NAME' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppLogs);
    const { showAppLogs } = await import('../../cli/workloads/app/app-logs.js');
    process.exitCode = await showAppLogs(args.app, flags);
  }
}
