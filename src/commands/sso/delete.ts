import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, confirmationFlags } from '../../cli/shared/args/client-flags.js';

export default class SsoDelete extends BaseCommand {
  static override summary = 'Delete the single sign-on provider and end its logins, after confirmation.';
  static override examples = ['mesoctl sso delete', 'mesoctl sso delete --yes'];
  static override helpExtras = {
    next: 'mesoctl user list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no provider · 4 admin required · 5 no leader',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SsoDelete);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { deleteSso } = await import('../../cli/access/account/sso.js');
    const options = { confirm: flags.confirm, yes: flags.yes, noInput: flags['no-input'] };
    process.exitCode = await withSession(flags, (session) => deleteSso(options, session));
  }
}
