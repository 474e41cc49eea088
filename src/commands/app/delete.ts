import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppDelete extends BaseCommand {
  static override summary = 'Delete apps with all their instances and versions, and wait for them to stop.';
  static override description = [
    'A single app given by its full ID is deleted immediately. Asks for confirmation for multiple apps, a partial',
    'ID, or an app with persistent volumes, whose data is also deleted.',
  ].join('\n');
  static override examples = ['mesoctl app delete hello', 'mesoctl app delete shop/web shop/db --yes'];
  static override usage = 'APP... [flags]';
  static override helpExtras = {
    next: 'mesoctl app list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such app, or ambiguous · 5 no built-in scheduler · 7 not stopped within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = {
    app: Args.string({
      description: "app IDs, unique ID suffixes, or 'GROUP/*' for all apps of a group or Compose project",
      required: true,
    }),
  };
  static override flags = { ...confirmationFlags, detach: rolloutFlags.detach, timeout: rolloutFlags.timeout };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(AppDelete);
    const { deleteApps } = await import('../../cli/workloads/app/change-apps.js');
    process.exitCode = await deleteApps(argv.map(String), flags);
  }
}
