import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';

/** Creates a shared CA for masters that bootstrap a cluster together. */
export default class SecurityInit extends BaseCommand {
  static override summary = 'Make the authority of a new cluster, for masters that are founded together.';
  static override description = [
    'A master that begins alone makes its own, and others get it when they join. Masters that found a cluster together with --peers need',
    'the same one: copy the file to each, and remove the copies when all have started. Whoever has it can be a master.',
  ].join('\n');
  static override examples = [
    'mesoctl security init --out cluster.pem',
    'mesoctl master start --ip 10.0.0.1 --name m1 --peers m1=10.0.0.1:5060,... --security-file cluster.pem',
  ];
  static override helpExtras = { next: 'mesoctl master start --security-file FILE', exits: '2 the file is there' };
  static override flags = {
    out: Flags.string({ summary: 'file to make, for its owner alone', helpValue: 'FILE', required: true }),
  };
  static override baseFlags = globalFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityInit);
    const { openConsole } = await import('../../cli/console.js');
    const { makeAuthority } = await import('../../cli/security/authority-files.js');
    await makeAuthority(flags.out, openConsole());
  }
}
