import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class SecretList extends BaseCommand {
  static override summary = 'List secrets and the apps and jobs that use them, without values.';
  static override examples = ['mesoctl secret list', 'mesoctl secret list shop/ -o name'];
  static override helpExtras = {
    next: 'mesoctl secret show SECRET · mesoctl secret set SECRET',
    exits: '0 even if the list is empty · 5 no master',
  };
  static override baseFlags = servicesFlags;
  static override args = { prefix: Args.string({ description: 'list only names that start with this text' }) };
  static override flags = showFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecretList);
    const { listSecrets } = await import('../../cli/workloads/secret/read-secrets.js');
    await listSecrets(args.prefix, flags);
  }
}
