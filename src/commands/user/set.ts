import { accessLevelFlagOptions, userArgs, userSettingsFlags } from '../../cli/access/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class UserSet extends BaseCommand {
  static override summary = "Update a user's permissions or password; omitted settings are unchanged.";
  static override examples = [
    'mesoctl user set ann --level view',
    'mesoctl user set ann --run-as www,data',
    'mesoctl user set ann --password                       prompt for the password',
    'mesoctl user set ann --no-password                    tokens only',
  ];
  static override helpExtras = {
    next: 'mesoctl user show NAME',
    exits: '3 no such user · 4 admin required · 5 no leader · 6 authentication is disabled',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = userArgs;
  static override flags = {
    level: Flags.option(accessLevelFlagOptions)(),
    ...userSettingsFlags,
    password: Flags.boolean({ summary: 'prompt for a new password; --no-password removes it', allowNo: true }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserSet);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { changeUser } = await import('../../cli/access/account/users.js');
    const { json, level, password, role } = flags;
    const settings = { name: args.user, level, role, runAs: flags['run-as'], password, json };
    await withSession(flags, (session) => changeUser(settings, session));
  }
}
