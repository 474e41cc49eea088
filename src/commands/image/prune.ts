import { BaseCommand } from '../../cli/base-command.js';
import { agentFlags, patientFlags } from '../../cli/client-flags.js';
import { Flags } from '../../cli/oclif.js';

/** Deletes unused images from agents. */
export default class ImagePrune extends BaseCommand {
  static override summary = 'Remove the images that no container uses, on one agent or on all.';
  static override description =
    'What a task names later is pulled again. Agents do this by themselves when their disk fills up (--image-gc-config).';
  static override examples = ['mesoctl image prune', 'mesoctl image prune --agent node-17 --keep debian:12'];
  static override helpExtras = {
    next: 'mesoctl image list',
    exits: '0 also when there is nothing to remove · 5 no master, or no agent answers · 7 not done in time',
  };
  static override changes = true as const;
  static override baseFlags = patientFlags;
  static override flags = {
    ...agentFlags,
    keep: Flags.string({
      summary: 'image that stays, by its whole name',
      helpValue: 'IMAGE',
      multiple: true,
      multipleNonGreedy: true,
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ImagePrune);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { pruneImages } = await import('../../cli/image/prune-images.js');
    await withSession(flags, (session) => pruneImages({ ...flags, 'no-header': false }, session));
  }
}
