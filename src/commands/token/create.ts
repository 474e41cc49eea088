import { accessTokenFlags } from '../../cli/access/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class TokenCreate extends BaseCommand {
  static override summary = 'Create a user token or a join token for a secured cluster.';
  static override description = [
    'Prints the token to stdout and a ready-to-use command to stderr. The token is shown only once; the cluster',
    "stores a digest. A master token contains the cluster's keys, so it defaults to one hour and one use.",
  ].join('\n');
  static override examples = [
    'mesoctl token create --join agent                     valid for 24 hours, unlimited uses',
    'mesoctl token create --join master',
    'mesoctl token create                                  for your own user, valid for 90 days',
    'mesoctl token create --user ci --ttl never >ci.token',
  ];
  static override helpExtras = {
    next: 'mesoctl agent join HOST:PORT --token TOKEN · mesoctl token list · mesoctl token delete ID',
    exits: '3 no such user · 4 admin required · 5 no leader · 6 authentication is disabled',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    join: Flags.option({ summary: 'create a join token for this node type', options: ['agent', 'master'] as const })(),
    user: Flags.string({ summary: 'user to create the token for (default: you)', helpValue: 'USER' }),
    ...accessTokenFlags,
    ttl: Flags.string({
      summary: 'time until expiry, or never (default 90days; agents 24hrs, masters 1hrs)',
      helpValue: 'DURATION',
    }),
    uses: Flags.integer({ summary: 'maximum number of joins; 0 for unlimited', helpValue: 'N', min: 0 }),
    replace: Flags.string({
      summary: 'allow the joining machine to replace this agent',
      helpValue: 'AGENT_ID',
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(TokenCreate);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { createToken } = await import('../../cli/access/account/tokens.js');
    const { driver, join, json, renewable, replace, ttl, user, uses } = flags;
    await withSession(flags, (session) =>
      createToken({ driver, join, json, renewable, replace, ttl, user, uses }, session),
    );
  }
}
