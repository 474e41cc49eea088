import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { agentSelectorFlags, longTimeoutFlags } from '../../cli/shared/args/client-flags.js';

export default class ImagePrune extends BaseCommand {
  static override summary = 'Remove unused images from one agent or all agents.';
  static override description = [
    'Removed images are pulled again when a task needs them. Agents prune automatically when their disk fills up',
    '(--image-gc-config). An agent keeps the image of an app that has volumes there or is waiting to restart.',
  ].join('\n');
  static override examples = [
    'mesoctl image prune',
    'mesoctl image prune --agent node-17 --keep debian:12',
    'mesoctl image prune --cluster',
  ];
  static override helpExtras = {
    next: 'mesoctl image list',
    exits: '0 even when there is nothing to remove · 5 no master, or no agent responds · 7 timed out',
  };
  static override changes = true as const;
  static override baseFlags = longTimeoutFlags;
  static override flags = {
    ...agentSelectorFlags,
    cluster: Flags.boolean({
      summary: 'remove the pushed images that no tag, app version, job or task names',
      exclusive: ['agent', 'keep'],
    }),
    'keep-earlier': Flags.integer({
      summary: 'keep only N earlier images of each app or job for rollbacks',
      helpValue: 'N',
      min: 0,
      dependsOn: ['cluster'],
    }),
    deleted: Flags.boolean({ summary: 'keep no images for deleted apps and projects', dependsOn: ['cluster'] }),
    keep: Flags.string({
      summary: 'full name of an image to keep',
      helpValue: 'IMAGE',
      multiple: true,
      multipleNonGreedy: true,
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ImagePrune);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    if (flags.cluster) {
      const { pruneClusterImages } = await import('../../cli/workloads/image/cluster-images.js');
      return withSession(flags, (session) => pruneClusterImages({ ...flags, 'no-header': false }, session));
    }
    const { pruneImages } = await import('../../cli/workloads/image/prune-images.js');
    await withSession(flags, (session) => pruneImages({ ...flags, 'no-header': false }, session));
  }
}
