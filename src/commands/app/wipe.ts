import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { irreversibleFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppWipe extends BaseCommand {
  static override summary = 'Kill an app instance and delete its persistent volumes.';
  static override description =
    'A replacement starts with empty volumes on any agent with capacity. For spare volumes, only the data is deleted.';
  static override examples = ['mesoctl app wipe db/7f3a', 'mesoctl app wipe shop/db/7f3a --confirm shop/db'];
  static override usage = 'APP/INSTANCE [flags]';
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such instance, or ambiguous · 5 no built-in scheduler',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    instance: Args.string({
      description: 'app ID, "/", and an instance ID prefix from app show',
      required: true,
    }),
  };
  static override flags = { confirm: irreversibleFlags.confirm, 'no-input': irreversibleFlags['no-input'] };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppWipe);
    const { wipeInstance } = await import('../../cli/workloads/app/wipe-instance.js');
    process.exitCode = await wipeInstance(args.instance, flags);
  }
}
