import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { agentSelectorFlags, longTimeoutFlags } from '../../cli/shared/args/client-flags.js';

export default class ImagePull extends BaseCommand {
  static override summary = 'Pull an image on agents before tasks need it.';
  static override description =
    'A cached image is checked again, because its tag may have moved. Cached layers are reused.';
  static override examples = [
    'mesoctl image pull debian:12',
    'mesoctl image pull registry.lan/shop/web:1.9 --agent node-17 --secret-file ~/.docker/config.json',
  ];
  static override helpExtras = {
    next: 'mesoctl image list · mesoctl task launch --image IMAGE',
    exits: '1 failed on some agents · 5 no master, or no agent responds · 6 image unavailable · 7 timed out',
  };
  static override changes = true as const;
  static override baseFlags = {
    ...longTimeoutFlags,
    timeout: Flags.string({
      summary: 'stop waiting for the pull after this time',
      helpValue: 'DURATION',
      default: '30mins',
      helpGroup: 'GLOBAL',
    }),
  };
  static override args = { image: Args.string({ description: 'Docker image reference', required: true }) };
  static override flags = {
    ...agentSelectorFlags,
    'secret-file': Flags.string({
      summary: "registry credentials in docker login format (default: the agent's)",
      helpValue: 'FILE',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ImagePull);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { pullImage } = await import('../../cli/workloads/image/pull-image.js');
    await withSession(flags, (session) => pullImage(args.image, { ...flags, 'no-header': false }, session));
  }
}
