import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

const repeatable = (summary: string, helpValue: string) =>
  Flags.string({ summary: `${summary}; repeatable`, helpValue, multiple: true, multipleNonGreedy: true });

export default class SsoSet extends BaseCommand {
  static override summary = 'Set the OpenID Connect provider at which people sign in.';
  static override description = [
    'Omitted flags keep their values, and an empty value resets one. A new issuer or client id logs everyone out,',
    'and prompts for the client secret or reads it from stdin. WHO is group:NAME or sso/NAME. Other people get',
    'their rights from their teams.',
  ].join('\n');
  static override examples = [
    'mesoctl sso set --issuer https://id.example.com --client-id mesoctl --redirect https://m1:5050/ui',
    'mesoctl sso set --admin group:platform --view group:support',
    'mesoctl sso set --secret                               replace the client secret',
  ];
  static override helpExtras = {
    next: 'mesoctl login --sso · mesoctl sso show',
    exits: '4 admin required · 5 no leader · 6 the leader cannot reach the provider, or a master is too old',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    issuer: Flags.string({ summary: "the provider's issuer", helpValue: 'URL' }),
    'client-id': Flags.string({ summary: "this cluster's client at the provider", helpValue: 'ID' }),
    secret: Flags.boolean({ summary: 'prompt for the client secret; --no-secret for a public client', allowNo: true }),
    redirect: repeatable('address of the web UI, as registered at the provider', 'URL'),
    admin: repeatable('who administers the cluster', 'WHO'),
    operate: repeatable('who operates all roles', 'WHO'),
    view: repeatable('who views all roles', 'WHO'),
    scope: repeatable('scope to request instead of the standard ones', 'SCOPE'),
    'name-claim': Flags.string({
      summary: 'claim that names accounts (default: preferred_username)',
      helpValue: 'CLAIM',
    }),
    'groups-claim': Flags.string({ summary: 'claim that lists groups (default: groups)', helpValue: 'CLAIM' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SsoSet);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { setSso } = await import('../../cli/access/account/sso.js');
    await withSession(flags, (session) => setSso(flags, session));
  }
}
