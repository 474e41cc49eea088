import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { membershipFlags } from '../../cli/shared/args/client-flags.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { minHealthyFlag, networkFlags, priorityFlag, rateLimitFlag } from '../../cli/workloads/app/app-flags.js';
import { imageFlags, imageInputFromFlags, taskFlags } from '../../cli/workloads/launch/request/task-flags.js';
import { taskSecretFlags } from '../../cli/workloads/secret/secret-flags.js';

const settings = { helpValue: 'NAME=VALUE', multiple: true, multipleNonGreedy: true } as const;

export default class AppSet extends BaseCommand {
  static override summary = 'Update an app: image, command, resources, environment, secrets, files or labels.';
  static override description = [
    'Omitted settings are unchanged. Prints what will change and restart, then waits until the app is ready; Ctrl-C',
    "only stops waiting. The next app deploy resets the app to its file's definition.",
  ].join('\n');
  static override examples = [
    'mesoctl app set web --image shop/web:1.9 -m "new header"',
    'mesoctl app set web --mem 1G --env MODE=fast --env DEBUG-',
    'mesoctl app set web --route https://shop.example.com --route http://old.example.com-',
    "mesoctl app set web --dry-run -- '/opt/serve --port $PORT'",
  ];
  static override usage = 'APP [flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    commonFlags: ['image', 'cpus', 'mem', 'env', 'secret', 'route', 'volume', 'min-healthy', 'message', 'dry-run'],
    next: 'mesoctl app history APP · mesoctl app rollback APP',
    exits:
      '1 failed or rolled back · 2 bad flag · 3 no such app or secret, or ambiguous · 5 no built-in scheduler · 6 another rollout is in progress, or a pod got a flag other than --user · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = {
    image: Flags.string({ summary: 'container image', helpValue: 'IMAGE' }),
    cpus: Flags.string({ summary: 'CPU cores per instance', helpValue: 'N' }),
    mem: Flags.string({ summary: 'memory per instance: 512, 512M, 2G', helpValue: 'MB' }),
    disk: Flags.string({ summary: 'disk space per instance', helpValue: 'MB' }),
    gpus: Flags.integer({ summary: 'dedicated GPUs per instance', helpValue: 'N', min: 0, max: 1000 }),
    'rate-limit': rateLimitFlag,
    priority: priorityFlag,
    user: Flags.string({
      summary: "user to run as, or a pod's default; with an image, also UID:GID",
      helpValue: 'USER',
    }),
    ...imageFlags,
    grace: taskFlags.grace,
    'min-healthy': minHealthyFlag,
    volume: Flags.string({
      ...settings,
      char: 'v',
      summary: 'mount a host path, or add or mount a persistent volume',
      helpValue: 'SOURCE:PATH',
    }),
    'volume-size': Flags.string({ summary: 'size of the volumes in --volume, or of the only one', helpValue: 'MB' }),
    env: Flags.string({
      ...settings,
      char: 'e',
      summary: 'set an environment variable; NAME alone copies your value, NAME- removes it',
    }),
    label: Flags.string({ ...settings, summary: 'set a label; NAME- removes it' }),
    ...taskSecretFlags({ canRemove: true }),
    ...networkFlags({ canRemove: true }),
    ...rolloutFlags,
    ...membershipFlags,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(AppSet, [...before]);
    const { setApp } = await import('../../cli/workloads/app/set-app.js');
    const input = { ...flags, ...imageInputFromFlags(flags), volumes: flags.volume, words: after ?? [] };
    const { 'min-healthy': minHealthy, 'rate-limit': rateLimits, 'volume-size': volumeSize } = flags;
    process.exitCode = await setApp(args.app, { ...input, minHealthy, rateLimits, volumeSize }, flags);
  }
}
