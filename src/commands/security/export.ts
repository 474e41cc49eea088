import { BaseCommand, globalFlags } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';

/** Exports the cluster's CA, to be backed up with its snapshots. */
export default class SecurityExport extends BaseCommand {
  static override summary = 'Write the authority of this cluster to a file, to be kept beside its snapshots.';
  static override description = [
    'A cluster that is restored from a snapshot needs no secret to start, and has a new authority then. With this file it has the old one, and whoever',
    'trusted the old cluster trusts it. Run it on a master, as the user that the master runs as.',
  ].join('\n');
  static override examples = ['sudo mesoctl security export --out cluster.pem'];
  static override helpExtras = {
    next: 'mesoctl master snapshot save FILE',
    exits:
      '2 the file is there · 3 this machine has no master of a secured cluster · 4 somebody else may read its keys',
  };
  static override flags = {
    out: Flags.string({ summary: 'file to make, for its owner alone', helpValue: 'FILE', required: true }),
    'work-dir': Flags.string({ summary: 'work directory of the master (default: the usual one)', helpValue: 'DIR' }),
  };
  static override baseFlags = globalFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityExport);
    const { openConsole } = await import('../../cli/console.js');
    const { exportAuthority } = await import('../../cli/security/authority-files.js');
    await exportAuthority(flags['work-dir'], flags.out, openConsole());
  }
}
