import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { parseInstanceCount } from '../../cli/workloads/app/instance-count-arg.js';

export default class AppScale extends BaseCommand {
  static override summary = "Set an app's instance count, and wait until the instances are ready.";
  static override description = 'A count ends autoscaling, unless it stops the app or starts a stopped one.';
  static override examples = [
    'mesoctl app scale web 3',
    'mesoctl app scale web 0      suspend the app',
    'mesoctl app scale logs all   one instance on each agent',
  ];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 no such app, or ambiguous · 5 no built-in scheduler · 6 another rollout is in progress · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...appArgs,
    count: Args.string({ description: 'desired number of instances, or all', required: true }),
  };
  static override flags = rolloutFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppScale);
    const { scaleApp } = await import('../../cli/workloads/app/change-apps.js');
    process.exitCode = await scaleApp(args.app, parseInstanceCount('COUNT', args.count), flags);
  }
}
