import { SteerCommand } from '../../cli/app/steer-command.js';

/** A change that is under way. */
export default class AppAbort extends SteerCommand {
  static override summary = 'Give up a change of an app and restore the last healthy release.';
  static override examples = ['mesoctl app abort web'];

  protected readonly step = 'abort';
}
