import { BaseCommand } from '../../cli/base-command.js';
import { composeFlags } from '../../cli/compose/compose-flags.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Prints the definitions that `app deploy` derives from a Compose or Chronos file. */
export default class AppConvert extends BaseCommand {
  static override summary = 'Print a Compose or Chronos file as app and job definitions.';
  static override description = [
    'Prints what "app deploy" would submit, without the values of secrets. The role, the versions of secrets and the',
    'ports of images come from the cluster, where an agent may have to pull an image. No app or secret is changed.',
    'Chronos jobs need no cluster, and the flags for Compose do not apply to them.',
  ].join('\n');
  static override examples = [
    'mesoctl app convert compose.yaml > shop.yaml',
    'mesoctl app convert compose.yaml --offline',
  ];
  static override helpExtras = { next: 'mesoctl app deploy FILE', exits: '2 bad file · 5 no services' };
  static override baseFlags = servicesFlags;
  static override args = {
    file: Args.string({ description: 'Compose file or Chronos jobs; - reads stdin', required: true }),
  };
  static override flags = {
    ...composeFlags,
    offline: Flags.boolean({ summary: 'contact no cluster, and omit the ports that only an image declares' }),
    timeout: Flags.string({
      summary: 'time to wait for each image',
      helpValue: 'DURATION',
      default: '5mins',
      helpGroup: 'GLOBAL',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppConvert);
    const { printConversion } = await import('../../cli/compose/print-conversion.js');
    await printConversion(args.file, flags);
  }
}
