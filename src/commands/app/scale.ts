import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Changes an app's instance count. */
export default class AppScale extends BaseCommand {
  static override summary = "Set an app's instance count, and wait until the instances are ready.";
  static override examples = ['mesoctl app scale web 3', 'mesoctl app scale web 0      suspend the app'];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 no such app, or ambiguous · 5 no services · 6 another rollout is in progress · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...appArgs,
    count: Args.integer({ description: 'desired number of instances', required: true, min: 0, max: 100_000 }),
  };
  static override flags = rolloutFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppScale);
    const { scaleApp } = await import('../../cli/app/change-apps.js');
    process.exitCode = await scaleApp(args.app, args.count, flags);
  }
}
