import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { readyTimeoutFlag, rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { appFlags } from '../../cli/workloads/app/app-flags.js';
import { parseInstanceCount } from '../../cli/workloads/app/instance-count-arg.js';
import { loadTaskInputFromFlags } from '../../cli/workloads/launch/request/task-flags.js';

export default class AppRun extends BaseCommand {
  static override summary = 'Run a command as an app, restarting or rescheduling it as needed.';
  static override description = [
    'Waits until the app is ready and prints its addresses; Ctrl-C only stops waiting. Each --port allocates an',
    'agent port, passed to the command as PORT, PORT1, ... and PORT_NAME. A single argument after -- that contains',
    "spaces is run by sh. Otherwise, with --image, the arguments replace the image's CMD, as in docker run.",
  ].join('\n');
  static override examples = [
    "mesoctl app run hello --port http --health-http / -- 'python3 -m http.server $PORT'",
    "mesoctl app run web --port http --health-http /health -n 3 -- '/opt/serve --port $PORT_HTTP'",
    'mesoctl app run shop --port http --health-http / --route https://shop.example.com -- /opt/serve',
    'mesoctl app run cache --image redis:7 --publish 6379 --health-tcp 6379 --mem 1G',
    'mesoctl app run worker --min-healthy 10s -- /opt/worker',
    'mesoctl app run thumbnails --image registry.example.com/thumbnails:2 --secret S3_KEY=s3 -v cache:/var/cache/thumbnails',
  ];
  static override usage = 'NAME [flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    commonFlags: ['image', 'port', 'route', 'instances', 'cpus', 'mem', 'env', 'secret', 'volume', 'health-http'],
    next: 'mesoctl app logs -f NAME · mesoctl app scale NAME N · mesoctl app delete NAME',
    exits:
      '1 it never ran, or keeps exiting · 2 bad flag · 3 no such secret · 5 no built-in scheduler · 6 the name is taken · 7 not placed or not ready within --timeout (the rollout continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    name: Args.string({
      description: 'app name (a-z, 0-9 and "-"), optionally prefixed with groups: shop/web',
      required: true,
    }),
  };
  static override flags = {
    ...appFlags,
    detach: rolloutFlags.detach,
    message: rolloutFlags.message,
    timeout: readyTimeoutFlag,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(AppRun, [...before]);
    const input = await loadTaskInputFromFlags(flags, after ?? []);
    const { runApp } = await import('../../cli/workloads/app/run-app.js');
    const instances = flags.instances === undefined ? undefined : parseInstanceCount('--instances', flags.instances);
    const {
      alias,
      'min-healthy': minHealthy,
      port: ports,
      priority,
      role,
      route,
      scope,
      'volume-size': volumeSize,
    } = flags;
    const app = { ...input, alias, instances, minHealthy, ports, priority, role, route, scope, volumeSize };
    process.exitCode = await runApp(args.name, app, flags);
  }
}
