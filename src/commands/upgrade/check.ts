import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Shows the progress and the next step of a rolling upgrade. */
export default class UpgradeCheck extends BaseCommand {
  static override summary = 'Say which releases run, what may be upgraded next, and whether one can go back.';
  static override description = [
    'Changes nothing, and holds no lock: stop one master at a time. Masters go first, the leader last of them, then agents.',
    'With a MACHINE it says whether that one may be stopped now, or runs the target and has caught up.',
  ].join('\n');
  static override examples = [
    'mesoctl upgrade check',
    'mesoctl upgrade check m2 --wait --timeout 5mins  before m2 is stopped, and after it was started',
    'mesoctl upgrade check --to 0.1.0                 the way back',
    "mesoctl upgrade check --json | jq -r '.next.masters[0]'",
  ];
  static override helpExtras = {
    next: 'mesoctl master snapshot save FILE · mesoctl master transfer NAME · mesoctl agent list',
    exits: '0 go on, or done · 3 no such machine · 5 no master · 6 do not go on · 7 --timeout passed',
  };
  static override args = {
    machine: Args.string({ description: 'name of a master, else hostname or id of an agent' }),
  };
  static override baseFlags = queryFlags;
  static override flags = {
    to: Flags.string({
      summary: 'the target (default: the newest of this command and the cluster)',
      helpValue: 'VERSION',
    }),
    wait: Flags.boolean({ summary: 'wait until one may go on, at most for --timeout', default: false }),
    output: Flags.option({
      char: 'o',
      options: ['table', 'json', 'yaml'] as const,
      summary: 'form of the output (default table); --json is -o json',
    })(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UpgradeCheck);
    const { checkUpgrade } = await import('../../cli/upgrade/check-upgrade.js');
    process.exitCode = await checkUpgrade(args.machine, flags);
  }
}
