import { SteerCommand } from '../../cli/app/steer-command.js';

/** Promotes a canary release to all instances. */
export default class AppPromote extends SteerCommand {
  static override summary = 'Let a new version take over after its first instances were looked at.';
  static override examples = ['mesoctl app promote web'];

  protected readonly step = 'promote';
}
