import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppRestart extends BaseCommand {
  static override summary = 'Restart an app by replacing all its instances in a rollout.';
  static override examples = ['mesoctl app restart web'];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 no such app, or ambiguous · 5 no built-in scheduler · 6 another rollout is in progress · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = {
    ...rolloutFlags,
    'accept-data-risk': Flags.boolean({
      summary: 'Accept the data of volumes that have returned to an older disk, or were emptied.',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppRestart);
    const { restartApp } = await import('../../cli/workloads/app/change-apps.js');
    process.exitCode = await restartApp(args.app, flags);
  }
}
