import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { longTimeoutFlags, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class MasterAdd extends BaseCommand {
  static override summary = 'Add a master started with --join: it replicates the log, then becomes a voter.';
  static override examples = [
    'mesoctl master add m4=10.0.0.4:5060                  wait up to a minute for it to join',
    'mesoctl master start --name m4 --join m1:5060        on the new machine, meanwhile',
    'mesoctl master add m4=10.0.0.4:5060 --dry-run        preview the resulting fault tolerance',
  ];
  static override helpExtras = {
    next: 'mesoctl master list · mesoctl master remove NAME',
    exits: '5 no leader · 6 already a member · 7 did not join in time · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = longTimeoutFlags;
  static override args = {
    newcomer: Args.string({
      description: "NAME=HOST:PORT: the new master's --name and --raft-port address",
      required: true,
    }),
  };
  static override flags = membershipFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MasterAdd);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { addMember, parseNewMember } = await import('../../cli/cluster/master/add-member.js');
    const newcomer = parseNewMember(args.newcomer);
    const options = { dryRun: flags['dry-run'], json: flags.json };
    process.exitCode = await withSession(flags, (session) => addMember(newcomer, options, session));
  }
}
