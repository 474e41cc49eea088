import { BaseCommand } from '../../cli/base-command.js';
import { questionFlags } from '../../cli/client-flags.js';
import { Args } from '../../cli/oclif.js';
import { rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Deletes apps and stops their instances. */
export default class AppDelete extends BaseCommand {
  static override summary = 'Delete apps with all their instances and versions, and wait until they have ended.';
  static override description =
    'One app that is named in full is deleted at once; several, one by a part of its id, or one with persistent\nvolumes, whose data goes with it, are listed and asked about.';
  static override examples = ['mesoctl app delete hello', 'mesoctl app delete shop/web shop/db --yes'];
  static override usage = 'APP... [flags]';
  static override helpExtras = {
    next: 'mesoctl app list',
    exits:
      '1 the answer was no · 2 a question and nobody to ask · 3 no such app, or several · 5 no services · 7 not ended within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = {
    app: Args.string({ description: 'ids, or ends of them that no other has', required: true }),
  };
  static override flags = { ...questionFlags, detach: rolloutFlags.detach, timeout: rolloutFlags.timeout };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(AppDelete);
    const { deleteApps } = await import('../../cli/app/change-apps.js');
    process.exitCode = await deleteApps(argv.map(String), flags);
  }
}
