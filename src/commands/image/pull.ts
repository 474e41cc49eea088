import { BaseCommand } from '../../cli/base-command.js';
import { agentFlags, patientFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Pulls an image on agents ahead of time. */
export default class ImagePull extends BaseCommand {
  static override summary = 'Pull an image on agents, so that no task has to wait for it.';
  static override description =
    'An image that is there already is asked for again: its tag may mean another one by now. Layers that are there stay.';
  static override examples = [
    'mesoctl image pull debian:12',
    'mesoctl image pull registry.lan/shop/web:1.9 --agent node-17 --secret-file ~/.docker/config.json',
  ];
  static override helpExtras = {
    next: 'mesoctl image list · mesoctl task launch --image IMAGE',
    exits: '1 some agents do not have it · 5 no master, or no agent answers · 6 it cannot be had · 7 not done in time',
  };
  static override changes = true as const;
  static override baseFlags = {
    ...patientFlags,
    timeout: Flags.string({
      summary: 'how long to wait for the end of it',
      helpValue: 'DURATION',
      default: '30mins',
      helpGroup: 'GLOBAL',
    }),
  };
  static override args = { image: Args.string({ description: 'name of the image, as for docker', required: true }) };
  static override flags = {
    ...agentFlags,
    'secret-file': Flags.string({
      summary: 'credentials for its registry, as docker login writes them (default: those of the agent)',
      helpValue: 'FILE',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ImagePull);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { pullImage } = await import('../../cli/image/pull-image.js');
    await withSession(flags, (session) => pullImage(args.image, { ...flags, 'no-header': false }, session));
  }
}
