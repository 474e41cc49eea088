import { BaseCommand, globalFlags } from '../cli/base-command.js';
import { Args, Flags } from '../cli/oclif.js';

export default class Login extends BaseCommand {
  static override summary = 'Log in to a secured cluster and save the credentials for later commands.';
  static override description = [
    'For an unknown cluster, shows the SHA-256 fingerprint of its CA; compare it with "mesoctl security show" on a',
    'master. Then prompts for the token or reads it from a file, and saves it with owner-only permissions. Root on',
    'a master needs no login: "sudo mesoctl" has admin access there.',
  ].join('\n');
  static override examples = [
    'mesoctl login m1:5050                                  prompt for the token',
    'mesoctl login m1:5050 --token-file - <token            read the token from stdin',
    'mesoctl login m1:5050 --ca 9F:2B:...                   verify the CA by SHA-256 fingerprint (or file)',
    'mesoctl login --user ann                               log in to the current cluster with a password',
    'mesoctl login m1:5050 --sso                            confirm a code at the single sign-on provider',
    'mesoctl login m1:5050 --ci --team shop --ca 9F:2B:...  log in a GitHub or GitLab job',
  ];
  static override helpExtras = {
    next: 'mesoctl whoami · mesoctl context list · mesoctl logout',
    exits:
      '4 the token or password is wrong · 5 no master, or unknown CA and cannot prompt · 6 authentication is disabled',
    files: { '~/.config/mesoctl/*.pem, *.token': 'cluster CA certificates and tokens, readable only by the owner' },
  };
  static override baseFlags = globalFlags;
  static override args = {
    masters: Args.string({ description: 'HOST:PORT[,HOST:PORT...] (default: the current cluster)' }),
  };
  static override flags = {
    context: Flags.string({ char: 'c', summary: 'context name for the cluster', helpValue: 'CONTEXT' }),
    user: Flags.string({ summary: "log in with this user's password", helpValue: 'USER' }),
    'token-file': Flags.string({ summary: 'file containing the token; - reads stdin', helpValue: 'FILE' }),
    sso: Flags.boolean({ summary: 'log in at the single sign-on provider', exclusive: ['user', 'token-file', 'ci'] }),
    ci: Flags.boolean({
      summary: "log in with the CI job's identity token",
      exclusive: ['user', 'token-file'],
      dependsOn: ['team'],
    }),
    team: Flags.string({ summary: 'team that the CI job operates', helpValue: 'TEAM', dependsOn: ['ci'] }),
    ca: Flags.string({ summary: 'cluster CA, as a PEM file or SHA-256 fingerprint', helpValue: 'FILE|SHA256' }),
    timeout: Flags.string({
      summary: 'stop waiting for a response after this time',
      helpValue: 'DURATION',
      default: '30secs',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Login);
    const { parseTimeoutFlag } = await import('../cli/shared/args/client-flags.js');
    const { openConsole } = await import('../cli/shared/output/console.js');
    const { logIn } = await import('../cli/access/account/login.js');
    const { ca, context, sso, team, timeout, user } = flags;
    const options = { masters: args.masters, context, user, tokenFile: flags['token-file'], ca, sso, ciTeam: team };
    await logIn({ ...options, timeoutMs: parseTimeoutFlag(timeout) }, process.env, openConsole());
  }
}
