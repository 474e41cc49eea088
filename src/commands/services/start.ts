import { BaseCommand } from '../../cli/base-command.js';
import { clusterFlags } from '../../cli/client-flags.js';
import { Flags } from '../../cli/oclif.js';

/** Runs the app and job scheduler as a standalone process. */
export default class ServicesStart extends BaseCommand {
  static override summary = 'Run the scheduler of apps and jobs by hand. Masters usually do it themselves.';
  static override description = [
    'Of all that run in a cluster one schedules, and the others pass requests on to it. When it ends, another one takes over; tasks do',
    'not notice.',
  ].join('\n');
  static override examples = [
    'mesoctl services start                          for the cluster of this machine, port 8080',
    'mesoctl services start --master m1:5050,m2:5050 --listen 127.0.0.1:8081',
  ];
  static override helpExtras = {
    next: 'curl http://127.0.0.1:8080/v2/apps',
    exits: '1 the port is in use · 2 others could reach the address · 4 you may not',
  };
  static override changes = true as const;
  static override flags = {
    ...clusterFlags,
    listen: Flags.string({ summary: 'where its API is', helpValue: 'IP:PORT', default: '127.0.0.1:8080' }),
    'dns-port': Flags.integer({
      summary: 'answer DNS on this port of the same address, to anybody',
      helpValue: 'PORT',
      min: 0,
      max: 65535,
    }),
    insecure: Flags.boolean({ summary: 'also where others of the network can connect, in clear', default: false }),
    user: Flags.string({
      summary: 'user of tasks that name none (nobody, or you if you are not root)',
      helpValue: 'USER',
    }),
    'task-launch-timeout': Flags.string({
      summary: 'time that a task may take to start; download progress restarts it',
      helpValue: 'DURATION',
      default: '5mins',
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ServicesStart);
    const { runServices } = await import('../../cli/services/run-services.js');
    await runServices(flags);
  }
}
