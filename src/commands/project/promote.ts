import { releaseFlags } from '../../cli/shared/args/services-flags.js';
import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectPromote extends ProjectActionCommand {
  static override summary = 'Continue a release that waits for promotion, or has paused after a failure.';
  static override examples = ['mesoctl project promote shop'];
  static override flags = { detach: releaseFlags.detach, timeout: releaseFlags.timeout };

  protected readonly action = 'promote';
}
