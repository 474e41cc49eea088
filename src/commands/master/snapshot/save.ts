import { BaseCommand } from '../../../cli/base-command.js';
import { Args, Flags } from '../../../cli/oclif.js';
import { longTimeoutFlags } from '../../../cli/shared/args/client-flags.js';

export default class MasterSnapshotSave extends BaseCommand {
  static override summary = 'Save a snapshot of the cluster state to a local file while the masters keep running.';
  static override examples = [
    'mesoctl master snapshot save registry.snapshot',
    'mesoctl master snapshot save /backup/registry-$(date +%F).snapshot',
  ];
  static override helpExtras = {
    next: 'mesoctl master snapshot restore FILE',
    exits: '5 no leader, or a snapshot is in progress · 6 file exists · 7 no response within --timeout',
  };
  static override baseFlags = longTimeoutFlags;
  static override args = {
    file: Args.string({ description: 'output file', required: true }),
  };
  static override flags = {
    force: Flags.boolean({ summary: 'overwrite an existing file' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MasterSnapshotSave);
    const { withSession } = await import('../../../cli/shared/sessions/session.js');
    const { saveSnapshot } = await import('../../../cli/cluster/master/save-snapshot.js');
    const { force, json } = flags;
    process.exitCode = await withSession(flags, (session) => saveSnapshot(args.file, { force, json }, session));
  }
}
