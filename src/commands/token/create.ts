import { driverFlag } from '../../cli/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags } from '../../cli/client-flags.js';
import { Flags } from '../../cli/oclif.js';

/** Creates an access token or a join token. */
export default class TokenCreate extends BaseCommand {
  static override summary = 'Create a token: for a user, or to let machines join a secured cluster.';
  static override description = [
    'stdout gets the token alone, stderr the command to paste. It is shown this once; the cluster keeps a digest. A token for masters holds the',
    'keys of the cluster: by default it lasts an hour and one use.',
  ].join('\n');
  static override examples = [
    'mesoctl token create --join agent                     for 24 hours, as many machines as you like',
    'mesoctl token create --join master',
    'mesoctl token create                                  one more for yourself, for 90 days',
    'mesoctl token create --user ci --ttl never >ci.token',
  ];
  static override helpExtras = {
    next: 'mesoctl agent join HOST:PORT --token TOKEN · mesoctl token list · mesoctl token delete ID',
    exits: '3 no such user · 4 that takes an admin · 5 no leader · 6 the cluster is open',
  };
  static override changes = true as const;
  static override baseFlags = queryFlags;
  static override flags = {
    join: Flags.option({ summary: 'lets such machines join', options: ['agent', 'master'] as const })(),
    user: Flags.string({ summary: 'for this user (default: yourself)', helpValue: 'USER' }),
    ...driverFlag,
    ttl: Flags.string({
      summary: 'how long it counts, or never (default 90days; agents 24hrs, masters 1hrs)',
      helpValue: 'DURATION',
    }),
    uses: Flags.integer({ summary: 'how many machines may use it; 0: any number', helpValue: 'N', min: 0 }),
    replace: Flags.string({
      summary: 'the machine that joins may take the place of this agent',
      helpValue: 'AGENT_ID',
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(TokenCreate);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { createToken } = await import('../../cli/account/tokens.js');
    const { driver, join, json, replace, ttl, user, uses } = flags;
    await withSession(flags, (session) => createToken({ driver, join, json, replace, ttl, user, uses }, session));
  }
}
