import { BaseCommand } from '../cli/base-command.js';
import { queryFlags } from '../cli/client-flags.js';
import { Flags } from '../cli/oclif.js';

/** Proxies a secured cluster for clients without TLS support. */
export default class ProxyCommand extends BaseCommand {
  static override summary =
    'Lend your login to clients that know neither TLS nor tokens, by a plain port of this machine.';
  static override description = [
    'Each connection leads to the master that leads now. Whoever can connect to the port has your rights: make a token for the purpose,',
    'as of a user of level framework.',
  ].join('\n');
  static override examples = [
    'mesoctl proxy                                          then: MESOS_MASTER=127.0.0.1:5050 my-framework',
    'MESOCTL_TOKEN_FILE=fw.token mesoctl proxy --listen 127.0.0.1:5055',
  ];
  static override helpExtras = {
    next: 'mesoctl whoami · mesoctl user create NAME --level framework',
    exits:
      '1 the port is in use · 2 others could reach the address · 4 you have to log in first · 5 no master · 130 Ctrl-C',
  };
  static override baseFlags = queryFlags;
  static override flags = {
    listen: Flags.string({ summary: 'where clients connect', helpValue: 'IP:PORT', default: '127.0.0.1:5050' }),
    insecure: Flags.boolean({ summary: 'also where others of the network can connect', default: false }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProxyCommand);
    const { withSession } = await import('../cli/cluster/session.js');
    const { runProxy } = await import('../cli/proxy/run-proxy.js');
    process.exitCode = await withSession(flags, (session) => runProxy(flags, session));
  }
}
