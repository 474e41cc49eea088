/** Base class of `app promote`, `pause`, `resume` and `abort`, which differ only in their step and help text. */
import type { RolloutControlAction } from '../../../services/api/changes.js';
import { BaseCommand } from '../../base-command.js';
import { appArgs, rolloutFlags, servicesFlags } from '../../shared/args/services-flags.js';

export abstract class RolloutControlCommand extends BaseCommand {
  static override helpExtras = {
    next: 'mesoctl app show APP',
    exits:
      '3 app not found or ambiguous · 5 services unavailable · 6 no such deployment in progress · 7 not ready within --timeout; the deployment continues',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = { detach: rolloutFlags.detach, timeout: rolloutFlags.timeout };

  protected abstract readonly step: RolloutControlAction;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(RolloutControlCommand);
    const { controlRollout } = await import('./change-apps.js');
    process.exitCode = await controlRollout(args.app, this.step, flags);
  }
}
