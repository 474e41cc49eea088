import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags, frameworkArgs } from '../../cli/shared/args/client-flags.js';

export default class FrameworkUnreserve extends BaseCommand {
  static override summary = 'Free the reservations of a removed framework.';
  static override description =
    'No data is deleted. A volume keeps its disk space until you delete it and repeat this command.';
  static override examples = [
    'mesoctl framework unreserve marathon --dry-run',
    'mesoctl framework unreserve 0007 --yes',
  ];
  static override helpExtras = {
    next: 'mesoctl framework reservations · mesoctl volume list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no reservations, or ambiguous · 6 still registered, or in use · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = frameworkArgs;
  static override flags = confirmAndDryRunFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(FrameworkUnreserve);
    const { unreserveFramework } = await import('../../cli/cluster/framework/reservations.js');
    process.exitCode = await unreserveFramework(args.framework, flags);
  }
}
