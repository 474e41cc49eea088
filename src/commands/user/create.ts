import { driverFlag, levelOptions, userArgs, userFlags } from '../../cli/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags } from '../../cli/client-flags.js';
import { Flags } from '../../cli/oclif.js';

/** Creates a user account and its first token. */
export default class UserCreate extends BaseCommand {
  static override summary = 'Create a user of a secured cluster, with a first token.';
  static override description = [
    'view: sees everything. operate: launches, kills, drains, too. admin: users, tokens, masters and certificates, too. framework: registers',
    'and runs tasks, and sees what is its own. stdout gets the token, and nothing else.',
  ].join('\n');
  static override examples = [
    'mesoctl user create ann --level operate --run-as www',
    'mesoctl user create marathon --level framework --role web --driver >marathon.token',
    'sudo mesoctl user create adm --level admin            on a master: the first one',
  ];
  static override helpExtras = {
    next: 'mesoctl login HOST:PORT · mesoctl user list · mesoctl token create --user NAME',
    exits: '4 that takes an admin · 5 no leader · 6 there is one of that name, or the cluster is open',
  };
  static override changes = true as const;
  static override baseFlags = queryFlags;
  static override args = userArgs;
  static override flags = {
    level: Flags.option({ ...levelOptions, required: true })(),
    ...userFlags,
    ...driverFlag,
    password: Flags.boolean({ summary: 'ask for a password as well, for the web UI', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserCreate);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { createUser } = await import('../../cli/account/users.js');
    const { json, level, password, role } = flags;
    const settings = { name: args.user, level, role, runAs: flags['run-as'], password: password || undefined, json };
    await withSession(flags, (session) => createUser({ ...settings, driver: flags.driver }, session));
  }
}
