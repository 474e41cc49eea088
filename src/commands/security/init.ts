import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';

export default class SecurityInit extends BaseCommand {
  static override summary = 'Create a CA for masters that bootstrap a new cluster together.';
  static override description = [
    'A single master generates its own CA, which others receive when they join. Masters that bootstrap with --peers',
    'must share one: copy the file to each, and delete the copies once all have started. Anyone with the file can',
    'act as a master.',
  ].join('\n');
  static override examples = [
    'mesoctl security init --out cluster.pem',
    'mesoctl master start --ip 10.0.0.1 --name m1 --peers m1=10.0.0.1:5060,... --security-file cluster.pem',
  ];
  static override helpExtras = { next: 'mesoctl master start --security-file FILE', exits: '2 file exists' };
  static override flags = {
    out: Flags.string({ summary: 'file to create, readable only by the owner', helpValue: 'FILE', required: true }),
  };
  static override baseFlags = globalFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityInit);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { createCaFile } = await import('../../cli/access/security/ca-files.js');
    await createCaFile(flags.out, openConsole());
  }
}
