import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectRestart extends ProjectActionCommand {
  static override summary = 'Replace the tasks of all services in the order of their needs, as a new release.';
  static override description =
    'Images stay at their pinned digests. The settings that an adopted service has deferred take effect.';
  static override examples = ['mesoctl project restart shop'];

  protected readonly action = 'restart';
}
