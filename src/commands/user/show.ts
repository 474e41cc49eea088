import { userArgs } from '../../cli/access/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class UserShow extends BaseCommand {
  static override summary = 'Show a user of a secured cluster and their permissions.';
  static override examples = ['mesoctl user show ann'];
  static override helpExtras = {
    next: 'mesoctl user set NAME · mesoctl token list --user NAME',
    exits: '3 no such user · 4 admin required · 5 no master · 6 authentication is disabled',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = userArgs;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserShow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { showUser } = await import('../../cli/access/account/users.js');
    await withSession(flags, (session) => showUser(args.user, resolveOutputFormat(flags), session));
  }
}
