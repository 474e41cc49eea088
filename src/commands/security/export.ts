import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';

export default class SecurityExport extends BaseCommand {
  static override summary = 'Export the cluster CA to a file to store with your snapshots.';
  static override description = [
    'A cluster restored from a snapshot needs no secret to start, but generates a new CA. With this file it keeps',
    "the old CA, so existing clients and nodes still trust it. Run this command on a master, as the master's user.",
  ].join('\n');
  static override examples = ['sudo mesoctl security export --out cluster.pem'];
  static override helpExtras = {
    next: 'mesoctl master snapshot save FILE',
    exits:
      '2 file exists · 3 this machine has no master of a secured cluster · 4 its keys are readable by another user',
  };
  static override flags = {
    out: Flags.string({ summary: 'file to create, readable only by the owner', helpValue: 'FILE', required: true }),
    'work-dir': Flags.string({ summary: 'master work directory (default: the standard location)', helpValue: 'DIR' }),
  };
  static override baseFlags = globalFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityExport);
    const { openConsole } = await import('../../cli/shared/output/console.js');
    const { exportCaFile } = await import('../../cli/access/security/ca-files.js');
    await exportCaFile(flags['work-dir'], flags.out, openConsole());
  }
}
