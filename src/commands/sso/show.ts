import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class SsoShow extends BaseCommand {
  static override summary = 'Show the single sign-on provider, and the audience for CI jobs.';
  static override examples = ['mesoctl sso show', 'mesoctl sso show --json'];
  static override helpExtras = {
    next: 'mesoctl sso set · mesoctl user list',
    exits: '4 admin required · 5 no leader · 6 authentication is disabled',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SsoShow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { showSso } = await import('../../cli/access/account/sso.js');
    await withSession(flags, (session) => showSso(resolveOutputFormat(flags), session));
  }
}
