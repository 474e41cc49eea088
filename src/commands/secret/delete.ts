import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { confirmAndDryRunFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { secretArgs } from '../../cli/workloads/secret/secret-flags.js';

export default class SecretDelete extends BaseCommand {
  static override summary = 'Delete a secret with all its versions, unless an app or job uses it.';
  static override description = [
    'This cannot be undone. With --force, running tasks keep their value, and new tasks wait until the secret is set',
    'again. Tasks of other frameworks are not checked.',
  ].join('\n');
  static override examples = ['mesoctl secret delete shop/db', 'mesoctl secret delete shop/db --force'];
  static override helpExtras = {
    next: 'mesoctl secret list',
    exits: '3 no such secret in your roles · 4 not allowed · 5 no master, or the scheduler is down · 6 it is in use',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = secretArgs;
  static override flags = {
    force: Flags.boolean({ summary: 'delete it even if apps or jobs use it' }),
    ...confirmAndDryRunFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecretDelete);
    const { deleteSecret } = await import('../../cli/workloads/secret/change-secret.js');
    process.exitCode = await deleteSecret(args.secret, flags);
  }
}
