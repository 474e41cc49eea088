import { BaseCommand } from '../../cli/base-command.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { definitionFlag, projectArgs, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class ProjectShow extends BaseCommand {
  static override summary = 'Show a project: its status, latest release, services, images and routes.';
  static override examples = ['mesoctl project show shop', 'mesoctl project show shop --definition > shop.yaml'];
  static override helpExtras = {
    next: 'mesoctl project logs PROJECT · mesoctl project history PROJECT',
    exits: '3 no such project · 5 no built-in scheduler',
  };
  static override baseFlags = servicesFlags;
  static override args = projectArgs;
  static override flags = { ...showFlags, ...definitionFlag };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectShow);
    const { showProject } = await import('../../cli/workloads/project/show-project.js');
    await showProject(args.project, flags);
  }
}
