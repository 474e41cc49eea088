import { SteerCommand } from '../../cli/app/steer-command.js';

/** Aborts an app's rollout and restores its last healthy release. */
export default class AppAbort extends SteerCommand {
  static override summary = 'Give up a change of an app and restore the last healthy release.';
  static override examples = ['mesoctl app abort web'];

  protected readonly step = 'abort';
}
