import { RolloutControlCommand } from '../../cli/workloads/app/rollout-control-command.js';

export default class AppPromote extends RolloutControlCommand {
  static override summary = 'Promote a new version after you have checked its first instances.';
  static override examples = ['mesoctl app promote web'];

  protected readonly step = 'promote';
}
