import { BaseCommand } from '../cli/base-command.js';
import { clientFlagsWithTimeout } from '../cli/shared/args/client-flags.js';

export default class Logout extends BaseCommand {
  static override summary = 'Log out of a cluster and invalidate the saved login token.';
  static override examples = ['mesoctl logout', 'mesoctl logout -c prod'];
  static override helpExtras = {
    next: 'mesoctl login · mesoctl context remove CONTEXT',
    exits: '3 not logged in',
  };
  static override baseFlags = clientFlagsWithTimeout;

  async run(): Promise<void> {
    const { flags } = await this.parse(Logout);
    const { withSession } = await import('../cli/shared/sessions/session.js');
    const { logOut } = await import('../cli/access/account/logout.js');
    await withSession(flags, (session) => logOut(session, session.access?.authorization?.(), process.env));
  }
}
