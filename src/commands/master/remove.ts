import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { irreversibleFlags, longTimeoutFlags } from '../../cli/shared/args/client-flags.js';

export default class MasterRemove extends BaseCommand {
  static override summary = 'Remove a master, even the leader; its work directory cannot be reused.';
  static override examples = [
    'mesoctl master remove m3 --dry-run                   preview the resulting fault tolerance',
    'mesoctl master remove m3',
    'mesoctl master remove m3 --confirm m3                for scripts',
  ];
  static override helpExtras = {
    next: 'mesoctl master list · mesoctl master add NAME=HOST:PORT',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such master · 5 no leader · 6 quorum would be lost · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = longTimeoutFlags;
  static override args = {
    master: Args.string({ description: 'master name from "master list"', required: true }),
  };
  static override flags = irreversibleFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MasterRemove);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { removeMember } = await import('../../cli/cluster/master/remove-member.js');
    const { confirm, yes, json } = flags;
    const options = { confirm, yes, json, noInput: flags['no-input'], dryRun: flags['dry-run'] };
    process.exitCode = await withSession(flags, (session) => removeMember(args.master, options, session));
  }
}
