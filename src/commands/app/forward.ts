import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppForward extends BaseCommand {
  static override summary = 'Forward local ports to an app, even to private ports.';
  static override description = [
    'PORT is a name, or a TCP port inside the container. The command listens on 127.0.0.1, by default on the same',
    'number. Without INSTANCE, each connection goes to a ready instance, so the command outlasts deployments.',
    'It needs the permission of app exec.',
  ].join('\n');
  static override examples = [
    'mesoctl app forward shop/db 5432',
    'mesoctl app forward shop/db/7f3a 15432:pg 0:metrics',
  ];
  static override usage = 'APP[/INSTANCE] [LOCAL:]PORT... [flags]';
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits: '1 the local port is in use · 3 no such app or instance · 4 not allowed · 6 not running · 130 Ctrl-C',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = {
    app: Args.string({ description: 'APP, or APP/INSTANCE', required: true }),
    port: Args.string({ description: 'PORT, or LOCAL:PORT; a LOCAL of 0 picks a free port', required: true }),
  };

  async run(): Promise<void> {
    const { args, argv, flags } = await this.parse(AppForward);
    const { findAppContainer } = await import('../../cli/workloads/app/exec-app.js');
    const { withServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { forwardPorts, parseForwardedPort } = await import('../../cli/workloads/task/forward-ports.js');
    const ports = argv.slice(1).map(String).map(parseForwardedPort);
    process.exitCode = await withServicesSession(flags, (session) =>
      forwardPorts(ports, () => findAppContainer(args.app, session), session),
    );
  }
}
