import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags, membershipFlags } from '../../cli/shared/args/client-flags.js';
import { rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { buildFlags } from '../../cli/workloads/image/build-flags.js';
import { composeFlags } from '../../cli/workloads/project/compose-flags.js';

export default class AppDeploy extends BaseCommand {
  static override summary = 'Create or update apps from files, and wait until they are ready.';
  static override description = [
    'A YAML or JSON file holds documents of "kind" app, pod or job, such as {kind: app, name: web, image: nginx, ports: {http: 80}, health: {http: /}}.',
    'Files of Marathon, Metronome and Chronos work too. All documents are accepted, or none. Prints what changes and',
    'restarts. If "instances" is omitted, an app keeps its current count. Ctrl-C only stops waiting.',
    '--dry-run also prints a diff of the configuration files, and with --json, the "change" of each app and job.',
    'A Compose file, which has a top-level "services", or a file of "kind" project is released as by project deploy.',
  ].join('\n');
  static override examples = [
    'mesoctl app deploy web.yaml',
    'mesoctl app deploy web.yaml db.yaml --dry-run',
    'mesoctl app deploy compose.yaml --project shop --prune',
    'mesoctl app deploy - < web.json',
  ];
  static override usage = 'FILE... [flags]';
  static override helpExtras = {
    next: 'mesoctl app show APP · mesoctl app rollback APP',
    exits:
      '1 failed or rolled back · 2 bad file · 3 no such secret · 5 no built-in scheduler · 6 another rollout is in progress · 7 not ready within --timeout (the rollout continues)',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = {
    file: Args.string({
      description: 'definition files, Compose files, or one project file; - reads stdin',
      required: true,
    }),
  };
  static override flags = {
    ...rolloutFlags,
    ...membershipFlags,
    ...composeFlags,
    ...buildFlags,
    pull: Flags.boolean({ summary: 'resolve image tags again, and restart the apps whose tag has moved' }),
    prune: Flags.boolean({ summary: "remove the services that a project's files lack" }),
    'accept-data-risk': Flags.boolean({ summary: 'let a service leave the protected volume that it last wrote' }),
    ...confirmationFlags,
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(AppDeploy);
    const { deployFiles } = await import('../../cli/workloads/deploy/deploy-files.js');
    process.exitCode = await deployFiles(argv.map(String), flags);
  }
}
