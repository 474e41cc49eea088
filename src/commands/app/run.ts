import { splitAtDoubleDash } from '../../cli/arguments.js';
import { BaseCommand } from '../../cli/base-command.js';
import { taskFlags, taskInputOf } from '../../cli/launch/task-flags.js';
import { Args, Flags } from '../../cli/oclif.js';
import { readyTimeoutFlag, rolloutFlags, servicesFlags, userFlag } from '../../cli/services/services-flags.js';

// An app has its name as an argument; the rest of these is of tasks that end.
const {
  name: _name,
  resources: _resources,
  hostname: _hostname,
  'image-secret-file': _secret,
  'volume-driver': _driver,
  'kill-after': _killAfter,
  ...appFlags
} = taskFlags;

/** Starts an app that is kept running. */
export default class AppRun extends BaseCommand {
  static override summary = 'Run a command as an app: it is kept running, on another agent if need be.';
  static override description = [
    'Waits until it is ready and prints its addresses; Ctrl-C stops the wait only. Each --port is a port of the agent, which',
    'the command finds as PORT, PORT1, ... and PORT_NAME. A single word with blanks after -- is a command line for sh.',
  ].join('\n');
  static override examples = [
    "mesoctl app run hello --port http -- 'python3 -m http.server $PORT'",
    "mesoctl app run web --port http --health-http /health -n 3 -- './serve --port $PORT_HTTP'",
    'mesoctl app run cache --image redis:7 --publish 6379 --mem 1G',
  ];
  static override usage = 'NAME [flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    next: 'mesoctl app logs -f NAME · mesoctl app scale NAME N · mesoctl app delete NAME',
    exits:
      '1 it never ran, or keeps exiting · 2 bad flag · 5 no services · 6 the name is taken · 7 not placed or not ready within --timeout, it goes on',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    name: Args.string({
      description: 'its name: a to z, 0 to 9 and "-"; with groups in front: shop/web',
      required: true,
    }),
  };
  static override flags = {
    ...appFlags,
    ...userFlag,
    port: Flags.string({
      summary: 'port of the agent by its name, and its number if it must have one: http, http:8080',
      helpValue: 'NAME[:NUMBER]',
      multiple: true,
      multipleNonGreedy: true,
    }),
    instances: Flags.integer({ char: 'n', summary: 'how many (1)', helpValue: 'N', min: 0, max: 100_000 }),
    role: Flags.string({
      summary: 'role whose resources it uses (*, or the only role of your account)',
      helpValue: 'ROLE',
      default: '*',
    }),
    gpus: Flags.integer({ summary: 'GPUs that each has to itself', helpValue: 'N', min: 1, max: 1000 }),
    'health-http': Flags.string({
      summary: 'ready while this answers 200 to 399: /health, admin/ready; PORT is a name or a number (the first)',
      helpValue: '[PORT]/PATH',
    }),
    'health-tcp': Flags.string({
      summary: 'ready while this port, a name or a number, takes connections',
      helpValue: 'PORT',
    }),
    detach: rolloutFlags.detach,
    message: rolloutFlags.message,
    timeout: readyTimeoutFlag,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(AppRun, [...before]);
    const input = await taskInputOf(flags, after ?? []);
    const { runApp } = await import('../../cli/app/run-app.js');
    const { instances, port: ports, role } = flags;
    process.exitCode = await runApp(args.name, { ...input, role, ports, instances }, flags);
  }
}
