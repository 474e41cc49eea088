import { RolloutControlCommand } from '../../cli/app/rollout/rollout-control-command.js';

export default class AppAbort extends RolloutControlCommand {
  static override summary = "Abort an app's rollout and restore the last healthy release.";
  static override examples = ['mesoctl app abort web'];

  protected readonly step = 'abort';
}
