import { BaseCommand } from '../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../cli/shared/args/client-flags.js';

export default class Whoami extends BaseCommand {
  static override summary = 'Show your identity, permissions and credential expiry.';
  static override examples = ['mesoctl whoami', 'mesoctl whoami -c prod --json'];
  static override helpExtras = {
    next: 'mesoctl login · mesoctl token list',
    exits: '4 the token is expired or revoked · 5 no master',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(Whoami);
    const { withSession } = await import('../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../cli/shared/output/output-format.js');
    const { whoAmI } = await import('../cli/access/account/whoami.js');
    await withSession(flags, (session) => whoAmI(resolveOutputFormat(flags), session));
  }
}
