import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Changes an app's instance count. */
export default class AppScale extends BaseCommand {
  static override summary = 'Change how many instances an app has, and wait until they are ready.';
  static override examples = ['mesoctl app scale web 3', 'mesoctl app scale web 0      suspends it'];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 no such app, or several · 5 no services · 6 another change is under way · 7 not ready within --timeout, it goes on',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...appArgs,
    count: Args.integer({ description: 'instances wanted from now on', required: true, min: 0, max: 100_000 }),
  };
  static override flags = rolloutFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppScale);
    const { scaleApp } = await import('../../cli/app/change-apps.js');
    process.exitCode = await scaleApp(args.app, args.count, flags);
  }
}
