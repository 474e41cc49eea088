import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { projectArgs, releaseFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectRollback extends BaseCommand {
  static override summary = 'Restore the definitions, image digests and secret versions of an earlier release.';
  static override description = [
    'The rollback is a new release. It undoes no migration and deletes no volume. A service that may have upgraded',
    'the data on its volume, or that needs an irreversible job, stays as it is without --accept-data-risk.',
  ].join('\n');
  static override examples = [
    'mesoctl project rollback shop',
    'mesoctl project rollback shop 3 --keep-secrets --dry-run',
  ];
  static override helpExtras = ProjectActionCommand.helpExtras;
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = {
    ...projectArgs,
    release: Args.integer({ description: 'number from project history (default: the previous good release)', min: 0 }),
  };
  static override flags = {
    ...releaseFlags,
    'dry-run': Flags.boolean({ summary: 'show the plan without making changes', default: false }),
    'keep-secrets': Flags.boolean({ summary: 'keep the current versions of the secrets' }),
    'accept-data-risk': Flags.boolean({
      summary: 'also restore services whose data a later version may have upgraded or moved',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectRollback);
    const { actOnProject } = await import('../../cli/workloads/project/change-project.js');
    const options = { release: args.release, force: flags.force, accept_data_risk: flags['accept-data-risk'] };
    process.exitCode = await actOnProject(
      {
        kind: 'project',
        name: args.project,
        action: 'rollback',
        ...options,
        keep_secrets: flags['keep-secrets'] || undefined,
      },
      flags,
    );
  }
}
