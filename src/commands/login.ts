import { BaseCommand, globalFlags } from '../cli/base-command.js';
import { Args, Flags } from '../cli/oclif.js';

/** Logs in to a secured cluster and saves the credentials. */
export default class Login extends BaseCommand {
  static override summary = 'Log in to a secured cluster: commands typed here are yours from then on.';
  static override description = [
    'A cluster that this machine does not know yet shows the SHA-256 of its authority, which "mesoctl security show" prints on a',
    'master. Then the token is asked for, or read from a file, and kept for the owner of the settings alone. Root on a master needs no',
    'login: "sudo mesoctl" is an admin there.',
  ].join('\n');
  static override examples = [
    'mesoctl login m1:5050                                  asks for the token',
    'mesoctl login m1:5050 --token-file - <token            for scripts: reads it from stdin',
    'mesoctl login m1:5050 --ca 9F:2B:...                   the authority is known by its SHA-256 (or a file)',
    'mesoctl login --user ann                               by password, to the cluster in use',
  ];
  static override helpExtras = {
    next: 'mesoctl whoami · mesoctl context list · mesoctl logout',
    exits:
      '4 the token or password is wrong · 5 no master, or its authority is not known and nobody can be asked · 6 the cluster is open',
    files: { '~/.config/mesoctl/*.pem, *.token': 'authorities and tokens of clusters, for their owner alone' },
  };
  static override baseFlags = globalFlags;
  static override args = {
    masters: Args.string({ description: 'HOST:PORT[,HOST:PORT...]; default: the cluster in use' }),
  };
  static override flags = {
    context: Flags.string({ char: 'c', summary: 'what the cluster is called here', helpValue: 'CONTEXT' }),
    user: Flags.string({ summary: 'log in by the password of this user', helpValue: 'USER' }),
    'token-file': Flags.string({ summary: 'file that holds the token; - reads stdin', helpValue: 'FILE' }),
    ca: Flags.string({ summary: 'its authority: a file (PEM), or its SHA-256', helpValue: 'FILE|SHA256' }),
    timeout: Flags.string({ summary: 'how long to wait for an answer', helpValue: 'DURATION', default: '30secs' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Login);
    const { timeoutFrom } = await import('../cli/client-flags.js');
    const { openConsole } = await import('../cli/console.js');
    const { logIn } = await import('../cli/account/login.js');
    const { ca, context, timeout, user } = flags;
    const options = { masters: args.masters, context, user, tokenFile: flags['token-file'], ca };
    await logIn({ ...options, timeoutMs: timeoutFrom(timeout) }, process.env, openConsole());
  }
}
