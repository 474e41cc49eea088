import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { newVersionFlags, secretArgs } from '../../cli/workloads/secret/secret-flags.js';

export default class SecretRollback extends BaseCommand {
  static override summary = 'Store an earlier value as a new version, and wait for the apps that restart.';
  static override description = 'The last 10 versions are retained. The roles do not change.';
  static override examples = ['mesoctl secret rollback shop/db', 'mesoctl secret rollback shop/db 3 --dry-run'];
  static override helpExtras = {
    next: 'mesoctl secret show SECRET',
    exits:
      '1 the value is stored, but an app failed with it · 3 no such secret or version · 4 not allowed · 5 no master · 6 the value is lost · 7 apps not ready within --timeout (the rollout continues)',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...secretArgs,
    version: Args.integer({ description: 'version to restore (default: the one before the newest)', min: 1 }),
  };
  static override flags = newVersionFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecretRollback);
    const { rollBackSecret } = await import('../../cli/workloads/secret/change-secret.js');
    process.exitCode = await rollBackSecret(args.secret, args.version, flags);
  }
}
