import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { composeFlags } from '../../cli/workloads/project/compose-flags.js';

export default class AppConvert extends BaseCommand {
  static override summary = 'Print a Compose, Marathon, Metronome or Chronos file as definitions.';
  static override description = [
    'Definitions without "kind" become native documents, with the contents of their local files. This needs no cluster.',
    'A Compose or Chronos file becomes definitions without "kind", which can be converted again. For Compose, the role,',
    'the versions of secrets and the ports of images come from the cluster, where an agent may have to pull an image.',
    'No app or secret is changed, and no value of a secret is printed.',
  ].join('\n');
  static override examples = [
    'mesoctl app convert marathon.json > web.yaml',
    'mesoctl app convert compose.yaml --offline | mesoctl app convert -',
  ];
  static override helpExtras = { next: 'mesoctl app deploy FILE', exits: '2 bad file · 5 no built-in scheduler' };
  static override baseFlags = servicesFlags;
  static override args = {
    file: Args.string({ description: 'file to convert; - reads stdin', required: true }),
  };
  static override flags = {
    ...composeFlags,
    offline: Flags.boolean({ summary: 'contact no cluster, and omit the ports that only an image declares' }),
    timeout: Flags.string({
      summary: 'stop waiting for each image after this time',
      helpValue: 'DURATION',
      default: '5mins',
      helpGroup: 'GLOBAL',
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppConvert);
    const { printConversion } = await import('../../cli/workloads/deploy/print-conversion.js');
    await printConversion(args.file, flags);
  }
}
