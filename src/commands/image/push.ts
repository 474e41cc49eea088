import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';
import { builderFlag } from '../../cli/workloads/image/build-flags.js';

export default class ImagePush extends BaseCommand {
  static override summary = 'Store an image on the masters, to run it without a registry.';
  static override description =
    'Without --file, reads IMAGE from the local builder. Tasks name it cluster.internal/IMAGE.\nOnly missing layers are uploaded, and --timeout does not limit the upload.';
  static override examples = [
    'mesoctl image push shop/web:1.9',
    'mesoctl image push shop/web:1.9 --file web.tar',
    'mesoctl image push base:12 --file ./oci-layout --role web,batch',
  ];
  static override helpExtras = {
    next: 'mesoctl app run NAME --image cluster.internal/IMAGE · mesoctl image list --cluster',
    exits: '2 bad name or archive · 4 not allowed · 5 no master · 6 a master is too old, or a limit is reached',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = { image: Args.string({ description: 'REPOSITORY[:TAG]', required: true }) };
  static override flags = {
    file: Flags.string({
      summary: 'docker save archive, or OCI archive or directory; - reads stdin',
      helpValue: 'PATH',
      exclusive: ['builder'],
    }),
    ...builderFlag,
    role: Flags.string({
      summary:
        "roles that may run the repository's images (unchanged; if new, the role of its project or team, your own, or * and marathon, the built-in scheduler's role)",
      helpValue: 'ROLE,...',
      multiple: true,
      multipleNonGreedy: true,
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ImagePush);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { runImagePush } = await import('../../cli/workloads/image/push-command.js');
    await withSession(flags, (session) => runImagePush(args.image, flags, session));
  }
}
