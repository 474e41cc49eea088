import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { newVersionFlags, secretArgs } from '../../cli/workloads/secret/secret-flags.js';
import { hideArgumentsInError } from '../../cli/workloads/secret/value-argument.js';

export default class SecretSet extends BaseCommand {
  static override summary = 'Create or change a secret, and wait for the apps that restart.';
  static override description = [
    'Prompts for the value without echo, or reads it from stdin, and removes one final newline. The value is never an',
    'argument. A different value creates a new version, and the same value changes nothing. Any account that may run',
    "a task in one of the secret's roles can read it.",
  ].join('\n');
  static override examples = [
    'mesoctl secret set shop/db',
    'mesoctl secret set shop/tls.key --file key.pem --role web',
    'mesoctl secret set shop/session --generate',
    'mesoctl secret set shop/db --keep-value --role web,batch',
  ];
  static override helpExtras = {
    next: 'mesoctl app set APP --secret NAME=SECRET · mesoctl secret rollback SECRET',
    exits:
      '1 the value is stored, but an app failed with it · 2 bad name or value · 4 not allowed · 5 no master · 6 a master is too old, or the key-value store is full · 7 apps not ready within --timeout (the rollout continues)',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = secretArgs;
  static override flags = {
    file: Flags.string({
      char: 'f',
      summary: 'read the value from a file, keeping every byte; - for stdin',
      helpValue: 'FILE',
    }),
    generate: Flags.boolean({
      summary: 'store 32 random bytes as base64url, unless the secret exists',
      exclusive: ['file'],
    }),
    force: Flags.boolean({ summary: 'with --generate, replace an existing value' }),
    'keep-value': Flags.boolean({ summary: 'change only the roles', exclusive: ['file', 'generate'] }),
    'allow-empty': Flags.boolean({ summary: 'accept an empty value' }),
    role: Flags.string({
      summary:
        "roles whose tasks may use it; eng/% matches subroles (unchanged; if new, the role of its project or team, your own, or * and marathon, the built-in scheduler's role)",
      helpValue: 'ROLE,...',
      multiple: true,
      multipleNonGreedy: true,
    }),
    ...newVersionFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecretSet);
    const { setSecret } = await import('../../cli/workloads/secret/change-secret.js');
    process.exitCode = await setSecret(args.secret, flags);
  }

  override catch(error: Error): Promise<never> {
    return super.catch(hideArgumentsInError(error, Object.keys({ ...servicesFlags, ...SecretSet.flags })));
  }
}
