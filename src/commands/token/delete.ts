import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class TokenDelete extends BaseCommand {
  static override summary = 'Delete tokens, revoking their access immediately.';
  static override examples = [
    'mesoctl token delete a1b2c3d4e5',
    'mesoctl token list --user ann -o name | xargs mesoctl token delete',
  ];
  static override usage = 'ID... [flags]';
  static override helpExtras = {
    next: 'mesoctl token list',
    exits: "3 no such token · 4 admin required for another user's token · 5 no leader · 8 outcome unknown",
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = { token: Args.string({ description: 'token IDs from "token list"', required: true }) };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TokenDelete);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { deleteTokens } = await import('../../cli/access/account/tokens.js');
    await withSession(flags, (session) => deleteTokens(argv.map(String), session));
  }
}
