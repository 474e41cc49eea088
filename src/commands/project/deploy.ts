import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { confirmationFlags, membershipFlags } from '../../cli/shared/args/client-flags.js';
import { releaseFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { buildFlags } from '../../cli/workloads/image/build-flags.js';
import { projectFileFlags } from '../../cli/workloads/project/compose-flags.js';

export default class ProjectDeploy extends BaseCommand {
  static override summary = 'Release a Compose file or a project file as a whole, and wait for the outcome.';
  static override description = [
    'Without -f, reads compose.yaml and its override file, which it finds as Docker Compose does. Stores the secrets,',
    'prints the plan, and shows the output of migrations. The scheduler starts each service once its needs are met,',
    'and rolls all of them back if one fails. Ctrl-C only stops waiting, and repeating the command waits again.',
    '--timeout starts again after a migration, and never ends while one runs.',
    'A service with "build" is first built on this machine, and pushed to the masters. --dry-run only builds it.',
  ].join('\n');
  static override examples = [
    'mesoctl project deploy',
    'mesoctl project deploy -f compose.yaml -f production.yaml --dry-run',
    'mesoctl project deploy -f shop.yaml --pull --prune',
  ];
  static override helpExtras = {
    next: 'mesoctl project show PROJECT · mesoctl project logs -f PROJECT · mesoctl project rollback PROJECT',
    exits:
      '1 failed or rolled back · 2 bad file · 3 no such secret · 5 no built-in scheduler · 6 refused, or another release is in progress · 7 not done within --timeout (the release continues)',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override flags = {
    ...projectFileFlags,
    ...membershipFlags,
    ...buildFlags,
    pull: Flags.boolean({ summary: 'resolve the tags of images again, although they are pinned' }),
    prune: Flags.boolean({ summary: 'remove the services that the files lack, and keep their data' }),
    'no-start': Flags.boolean({ summary: 'create the volumes and definitions, and start nothing' }),
    'accept-data-risk': Flags.boolean({ summary: 'let a service leave the protected volume that it last wrote' }),
    ...releaseFlags,
    ...confirmationFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProjectDeploy);
    const { deployProjectFiles } = await import('../../cli/workloads/project/deploy-project.js');
    process.exitCode = await deployProjectFiles(flags);
  }
}
