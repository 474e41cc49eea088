import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectStart extends ProjectActionCommand {
  static override summary = 'Start a stopped project in the order of its needs, and resume its schedules.';
  static override examples = ['mesoctl project start shop'];

  protected readonly action = 'start';
}
