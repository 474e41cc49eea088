import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class TokenList extends BaseCommand {
  static override summary = 'List your tokens, or all tokens if you are an admin. Secrets are never shown.';
  static override examples = ['mesoctl token list', 'mesoctl token list --user ann'];
  static override helpExtras = {
    next: 'mesoctl token delete ID · mesoctl token create',
    exits: '0 even if the list is empty · 5 no master · 6 authentication is disabled',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    ...showFlags,
    user: Flags.string({ summary: "list only this user's tokens", helpValue: 'USER' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(TokenList);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listTokens } = await import('../../cli/access/account/tokens.js');
    await withSession(flags, (session) =>
      listTokens({ format: resolveOutputFormat(flags), user: flags.user }, session),
    );
  }
}
