import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class UpgradeCheck extends BaseCommand {
  static override summary = 'Show running versions, what to upgrade next, and whether a downgrade is possible.';
  static override description = [
    'Changes nothing and holds no lock, so stop only one master at a time. Upgrade followers first, then the',
    'leader, then agents. With MACHINE, reports whether it is safe to stop, or already runs the target version and',
    'has caught up.',
  ].join('\n');
  static override examples = [
    'mesoctl upgrade check',
    'mesoctl upgrade check m2 --wait --timeout 5mins  before stopping and after restarting m2',
    'mesoctl upgrade check --to 0.4.0                 check a downgrade',
    "mesoctl upgrade check --json | jq -r '.next.masters[0]'",
  ];
  static override helpExtras = {
    next: 'mesoctl master snapshot save FILE · mesoctl master transfer NAME · mesoctl agent list',
    exits: '0 safe to proceed, or done · 3 no such machine · 5 no master · 6 unsafe to proceed · 7 --timeout expired',
  };
  static override args = {
    machine: Args.string({ description: 'master name, or agent hostname or ID' }),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    to: Flags.string({
      summary: 'target version (default: the newest among this CLI and the cluster)',
      helpValue: 'VERSION',
    }),
    wait: Flags.boolean({ summary: 'wait up to --timeout until it is safe to proceed', default: false }),
    output: Flags.option({
      char: 'o',
      options: ['table', 'json', 'yaml'] as const,
      summary: 'output format (default table); --json is -o json',
    })(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UpgradeCheck);
    const { checkUpgrade } = await import('../../cli/cluster/upgrade/check-upgrade.js');
    process.exitCode = await checkUpgrade(args.machine, flags);
  }
}
