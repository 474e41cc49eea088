import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppRollback extends BaseCommand {
  static override summary = 'Restore the last healthy version of an app, and keep its instance count.';
  static override examples = ['mesoctl app rollback web', 'mesoctl app rollback web 3'];
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 no such app or version · 5 no built-in scheduler · 6 another rollout is in progress · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...appArgs,
    version: Args.string({ description: 'number, version or version prefix from app history' }),
  };
  static override flags = {
    ...rolloutFlags,
    'accept-data-risk': Flags.boolean({
      summary: "leave a protected volume, and omit the warning that the rollback risks a project's data",
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppRollback);
    const { rollBackApp } = await import('../../cli/workloads/app/change-apps.js');
    process.exitCode = await rollBackApp(args.app, args.version, flags);
  }
}
