import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class MasterTransfer extends BaseCommand {
  static override summary = 'Transfer leadership to another master without an election or task disruption.';
  static override examples = [
    'mesoctl master transfer m2',
    'mesoctl master transfer m2 --dry-run                 check its eligibility and replication lag',
  ];
  static override helpExtras = {
    next: 'mesoctl master list · mesoctl master show',
    exits:
      '0 even if already the leader · 3 no such master · 5 no leader · 6 it cannot lead now · 7 it did not take over',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    master: Args.string({ description: 'master name from "master list"', required: true }),
  };
  static override flags = membershipFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MasterTransfer);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { transferLeadership } = await import('../../cli/cluster/master/transfer-leadership.js');
    const options = { dryRun: flags['dry-run'], json: flags.json };
    process.exitCode = await withSession(flags, (session) => transferLeadership(args.master, options, session));
  }
}
