import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags } from '../../cli/shared/args/client-flags.js';

export default class QuotaRemove extends BaseCommand {
  static override summary = 'Remove the quota guarantees, limits, run limits and preemptible marks of roles.';
  static override description = 'Removing multiple quotas is atomic and requires confirmation.';
  static override examples = [
    'mesoctl quota remove eng/web',
    'mesoctl quota remove eng eng/web --yes',
    'mesoctl quota list -o name | xargs mesoctl quota remove --yes',
  ];
  static override usage = 'ROLE... [flags]';
  static override helpExtras = {
    next: 'mesoctl quota list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 the role has no quota · 5 no leader · 6 child roles have guarantees · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = { role: Args.string({ description: 'role names', required: true }) };
  static override flags = confirmAndDryRunFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(QuotaRemove);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { removeQuotas } = await import('../../cli/cluster/quota/change-quota.js');
    const { confirm, yes, json } = flags;
    const common = { noInput: flags['no-input'], dryRun: flags['dry-run'] };
    const options = { roles: argv.map(String), confirm, yes, json, ...common };
    process.exitCode = await withSession(flags, (session) => removeQuotas(options, session));
  }
}
