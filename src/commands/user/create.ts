import {
  accessLevelFlagOptions,
  accessTokenFlags,
  userArgs,
  userSettingsFlags,
} from '../../cli/access/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class UserCreate extends BaseCommand {
  static override summary = 'Create a user and an initial token in a secured cluster.';
  static override description = [
    'Levels: view can read everything; deploy can also launch and kill; operate can also exec, drain, delete volumes',
    'and reveal secrets; admin can also manage users, tokens, masters and certificates; framework can register, run',
    'tasks and read its own objects; ingress is view, and its request counts can fail updates. Only the token is',
    'printed to stdout.',
  ].join('\n');
  static override examples = [
    'mesoctl user create ann --level operate --run-as www',
    'mesoctl user create marathon --level framework --role web --driver --renewable >marathon.token',
    'sudo mesoctl user create adm --level admin            create the first user, on a master',
  ];
  static override helpExtras = {
    next: 'mesoctl login HOST:PORT · mesoctl user list · mesoctl token create --user NAME',
    exits: '4 admin required · 5 no leader · 6 name already exists, or authentication is disabled',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = userArgs;
  static override flags = {
    level: Flags.option({ ...accessLevelFlagOptions, required: true })(),
    ...userSettingsFlags,
    ...accessTokenFlags,
    password: Flags.boolean({ summary: 'also prompt for a web UI password', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserCreate);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { createUser } = await import('../../cli/access/account/users.js');
    const { driver, json, level, password, renewable, role } = flags;
    const settings = { name: args.user, level, role, runAs: flags['run-as'], password: password || undefined, json };
    await withSession(flags, (session) => createUser({ ...settings, driver, renewable }, session));
  }
}
