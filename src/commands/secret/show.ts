import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { secretArgs } from '../../cli/workloads/secret/secret-flags.js';

export default class SecretShow extends BaseCommand {
  static override summary = 'Show the versions of a secret and which apps run them, or its value.';
  static override description = [
    '--reveal requires level operate, and is recorded in the audit log. A pipe or file receives the exact bytes.',
    'SECRET@VERSION reveals an older version.',
  ].join('\n');
  static override examples = ['mesoctl secret show shop/db', 'mesoctl secret show shop/tls.key@3 --reveal > key.pem'];
  static override helpExtras = {
    next: 'mesoctl secret set SECRET · mesoctl secret rollback SECRET VERSION',
    exits: '3 no such secret in your roles · 4 not allowed · 5 no master · 6 the value is lost',
  };
  static override baseFlags = servicesFlags;
  static override args = secretArgs;
  static override flags = { reveal: Flags.boolean({ summary: 'print only the value' }), ...showFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecretShow);
    const { showSecret } = await import('../../cli/workloads/secret/read-secrets.js');
    await showSecret(args.secret, flags);
  }
}
