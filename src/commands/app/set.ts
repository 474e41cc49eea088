import { splitAtDoubleDash } from '../../cli/arguments.js';
import { BaseCommand } from '../../cli/base-command.js';
import { membershipFlags } from '../../cli/client-flags.js';
import { imageFlags, imageInputOf, taskFlags } from '../../cli/launch/task-flags.js';
import { Flags } from '../../cli/oclif.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

const settings = { helpValue: 'NAME=VALUE', multiple: true, multipleNonGreedy: true } as const;

/** Changes an app without a file. */
export default class AppSet extends BaseCommand {
  static override summary = 'Change the image, command, resources, variables or labels of an app.';
  static override description = [
    'What is not named stays. Says first what will change and restart, then waits until it is ready; Ctrl-C stops the wait',
    'only. The next app deploy makes the app as its file says again.',
  ].join('\n');
  static override examples = [
    'mesoctl app set web --image shop/web:1.9 -m "new header"',
    'mesoctl app set web --mem 1G --env MODE=fast --env DEBUG-',
    "mesoctl app set web --dry-run -- './serve --port $PORT'",
  ];
  static override usage = 'APP [flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    next: 'mesoctl app history APP · mesoctl app rollback APP',
    exits:
      '1 it failed, or was rolled back · 2 bad flag · 3 no such app, or several · 5 no services · 6 another change is under way, or it is a pod · 7 not ready within --timeout, it goes on',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = {
    image: Flags.string({ summary: 'image whose files it sees', helpValue: 'IMAGE' }),
    cpus: Flags.string({ summary: 'cores of each instance', helpValue: 'N' }),
    mem: Flags.string({ summary: 'memory of each: 512, 512M, 2G', helpValue: 'MB' }),
    disk: Flags.string({ summary: 'disk of each', helpValue: 'MB' }),
    gpus: Flags.integer({ summary: 'GPUs that each has to itself', helpValue: 'N', min: 0, max: 1000 }),
    user: Flags.string({ summary: 'user it runs as; in an image also UID:GID', helpValue: 'USER' }),
    ...imageFlags,
    grace: taskFlags.grace,
    volume: Flags.string({
      ...settings,
      char: 'v',
      summary: 'mount a path of the agent, or a persistent volume that the app has',
      helpValue: 'SOURCE:PATH',
    }),
    env: Flags.string({ ...settings, char: 'e', summary: 'variable; NAME alone passes on your own, NAME- removes it' }),
    label: Flags.string({ ...settings, summary: 'label; NAME- removes it' }),
    ...rolloutFlags,
    ...membershipFlags,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(AppSet, [...before]);
    const { setApp } = await import('../../cli/app/set-app.js');
    const input = { ...flags, ...imageInputOf(flags), volumes: flags.volume, words: after ?? [] };
    process.exitCode = await setApp(args.app, input, flags);
  }
}
