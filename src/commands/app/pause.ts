import { RolloutControlCommand } from '../../cli/workloads/app/rollout-control-command.js';

export default class AppPause extends RolloutControlCommand {
  static override summary = "Pause an app's rollout; instances that exit are still replaced.";
  static override examples = ['mesoctl app pause web'];

  protected readonly step = 'pause';
}
