import { RolloutControlCommand } from '../../cli/workloads/app/rollout-control-command.js';

export default class AppAbort extends RolloutControlCommand {
  static override summary = "Abort an app's rollout and restore the last healthy version.";
  static override examples = ['mesoctl app abort web'];

  protected readonly step = 'abort';
}
