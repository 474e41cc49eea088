import { RolloutControlCommand } from '../../cli/workloads/app/rollout-control-command.js';

export default class AppResume extends RolloutControlCommand {
  static override summary = 'Resume a rollout: paused, cancelled or failed.';
  static override examples = ['mesoctl app resume web'];

  protected readonly step = 'resume';
}
