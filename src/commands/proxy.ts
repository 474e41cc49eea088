import { BaseCommand } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';
import { clientFlagsWithTimeout } from '../cli/shared/args/client-flags.js';

export default class ProxyCommand extends BaseCommand {
  static override summary = 'Run a local plaintext proxy that uses your login, for clients without TLS or tokens.';
  static override description = [
    'Forwards each connection to the current leader. Any client that can reach the port has your permissions, so',
    'use a dedicated token, such as one for a framework-level user.',
  ].join('\n');
  static override examples = [
    'mesoctl proxy                                          then: MESOS_MASTER=127.0.0.1:5050 my-framework',
    'MESOCTL_TOKEN_FILE=fw.token mesoctl proxy --listen 127.0.0.1:5055',
  ];
  static override helpExtras = {
    next: 'mesoctl whoami · mesoctl user create NAME --level framework',
    exits:
      '1 the port is in use · 2 the address is reachable from other machines · 4 login required · 5 no master · 130 Ctrl-C',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    listen: Flags.string({ summary: 'address to listen on', helpValue: 'IP:PORT', default: '127.0.0.1:5050' }),
    insecure: Flags.boolean({ summary: 'allow listening on an address that other machines can reach', default: false }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProxyCommand);
    const { withSession } = await import('../cli/shared/sessions/session.js');
    const { runProxy } = await import('../cli/access/proxy/run-proxy.js');
    process.exitCode = await withSession(flags, (session) => runProxy(flags, session));
  }
}
