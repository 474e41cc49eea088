import { BaseCommand, globalFlags } from '../../../cli/base-command.js';
import { Args, Flags } from '../../../cli/oclif.js';
import { irreversibleFlags } from '../../../cli/shared/args/client-flags.js';

export default class MasterSnapshotRestore extends BaseCommand {
  static override summary = "Restore a snapshot into a new cluster's work directory after quorum loss.";
  static override description = [
    'Agents reconnect with their IDs and tasks if the new master is at an address they know. In an open cluster,',
    'they do so once no old master responds. In a secured cluster, start the master with --security-file and the',
    'file from "mesoctl security export".',
  ].join('\n');
  static override examples = [
    'mesoctl master snapshot restore registry.snapshot --work-dir /var/lib/mesoctl/master --dry-run',
    'mesoctl master snapshot restore registry.snapshot --work-dir /var/lib/mesoctl/master --name m1 --raft-address 10.0.0.1:5060',
  ];
  static override helpExtras = {
    next: 'mesoctl master start · mesoctl master add NAME=HOST:PORT',
    exits:
      '1 confirmation did not match, or the file is damaged · 2 cannot prompt for confirmation · 6 the directory already has cluster state',
  };
  static override args = {
    file: Args.string({ description: 'snapshot file from "mesoctl master snapshot save"', required: true }),
  };
  static override flags = {
    'work-dir': Flags.string({
      summary: 'work directory to create; must not contain cluster state',
      helpValue: 'DIR',
      required: true,
    }),
    name: Flags.string({ summary: "name of the only master (default: this machine's hostname)", helpValue: 'NAME' }),
    'raft-address': Flags.string({
      summary: 'address that joining masters use to reach this master',
      helpValue: 'HOST:PORT',
      default: '127.0.0.1:5060',
    }),
    ...irreversibleFlags,
    quiet: Flags.boolean({ char: 'q', summary: 'print only errors to stderr', helpGroup: 'GLOBAL' }),
    json: Flags.boolean({ summary: 'print output and errors as JSON', helpGroup: 'GLOBAL' }),
  };
  static override baseFlags = globalFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MasterSnapshotRestore);
    const { requireSqlite } = await import('../../../cli/machine-needs.js');
    await requireSqlite('master snapshot restore');
    const { openConsole } = await import('../../../cli/shared/output/console.js');
    const { restoreRegistry } = await import('../../../cli/cluster/master/restore-snapshot.js');
    const options = {
      file: args.file,
      workDir: flags['work-dir'],
      name: flags.name,
      raftAddress: flags['raft-address'],
      confirm: flags.confirm,
      noInput: flags['no-input'],
      dryRun: flags['dry-run'],
      json: flags.json,
    };
    process.exitCode = await restoreRegistry(options, openConsole({ quiet: flags.quiet }));
  }
}
