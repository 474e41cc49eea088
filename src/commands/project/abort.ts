import { releaseFlags } from '../../cli/shared/args/services-flags.js';
import { ProjectActionCommand } from '../../cli/workloads/project/project-action-command.js';

export default class ProjectAbort extends ProjectActionCommand {
  static override summary = 'Cancel the release in progress, and wait for its rollback.';
  static override description =
    'A migration is never undone. A service that may have upgraded its data stays on the new version.';
  static override examples = ['mesoctl project abort shop'];
  static override flags = { detach: releaseFlags.detach, timeout: releaseFlags.timeout };

  protected readonly action = 'abort';
}
