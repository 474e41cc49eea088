import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import {
  agentSelectorFlags,
  clientFlagsWithTimeout,
  listFlags,
  showFlags,
} from '../../cli/shared/args/client-flags.js';

export default class ImageList extends BaseCommand {
  static override summary = 'List the images on agents and how many containers use them.';
  static override description =
    'SIZE is the disk usage, including shared layers. USED is when the image was last requested.';
  static override examples = [
    'mesoctl image list',
    'mesoctl image list --agent node-17 --columns image,size,used',
    'mesoctl image list --cluster',
  ];
  static override helpExtras = {
    next: 'mesoctl image pull IMAGE · mesoctl image prune · mesoctl task launch --image IMAGE',
    exits: '0 even if the list is empty · 5 no master, or no agent responds · 7 no response within --timeout',
    columns: ['image', 'agent', 'size', 'containers', 'used', 'created', 'digest'],
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    ...agentSelectorFlags,
    cluster: Flags.boolean({ summary: 'list the images that were pushed to the masters', exclusive: ['agent'] }),
    ...showFlags,
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ImageList);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    if (flags.cluster) {
      const { listClusterImages } = await import('../../cli/workloads/image/cluster-images.js');
      return withSession(flags, (session) => listClusterImages(flags, session));
    }
    const { listImages } = await import('../../cli/workloads/image/list-images.js');
    await withSession(flags, (session) => listImages(flags, session));
  }
}
