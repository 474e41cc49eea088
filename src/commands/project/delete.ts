import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { projectArgs, releaseFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class ProjectDelete extends BaseCommand {
  static override summary = 'Delete a project with its services and releases, and keep its data.';
  static override description = [
    'Asks for confirmation. Volumes and secrets stay, and the next deployment of the project uses them again.',
    "--volumes deletes them too. It needs the project's name, typed or given with --confirm.",
  ].join('\n');
  static override examples = ['mesoctl project delete shop', 'mesoctl project delete shop --volumes --confirm shop'];
  static override helpExtras = {
    next: 'mesoctl project list · mesoctl volume list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such project · 5 no built-in scheduler · 7 not stopped within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = projectArgs;
  static override flags = {
    volumes: Flags.boolean({ summary: 'also delete its secrets and all data in its volumes' }),
    ...confirmationFlags,
    detach: releaseFlags.detach,
    timeout: releaseFlags.timeout,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectDelete);
    const { deleteProject } = await import('../../cli/workloads/project/change-project.js');
    process.exitCode = await deleteProject(args.project, flags);
  }
}
