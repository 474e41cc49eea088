import { Flags } from '../../cli/oclif.js';
import { releaseFlags } from '../../cli/shared/args/services-flags.js';
import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectStart extends ProjectActionCommand {
  static override summary = 'Start a stopped project in the order of its needs, and resume its schedules.';
  static override examples = ['mesoctl project start shop'];
  static override flags = {
    ...releaseFlags,
    'accept-data-risk': Flags.boolean({
      summary: 'Accept the data of all its volumes that have returned to an older disk, or were emptied.',
    }),
  };

  protected readonly action = 'start';
}
