import { SteerCommand } from '../../cli/app/steer-command.js';

/** Pauses an app's rollout. */
export default class AppPause extends SteerCommand {
  static override summary = 'Stop a change of an app where it is; what ends meanwhile is replaced.';
  static override examples = ['mesoctl app pause web'];

  protected readonly step = 'pause';
}
