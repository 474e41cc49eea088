import { BaseCommand } from '../../cli/base-command.js';
import { logFlags, queryFlags } from '../../cli/client-flags.js';

/** Prints the leading master's daemon log. */
export default class MasterLogs extends BaseCommand {
  static override summary = 'Print the log of the master that leads; with -f go on with it.';
  static override description = [
    'It shows the file of its --external-log-file. Where there is none, its log is in the journal of its machine, as that of',
    'the other masters.',
  ].join('\n');
  static override examples = ['mesoctl master logs --tail 100', 'mesoctl master logs -f'];
  static override helpExtras = {
    next: 'mesoctl master list · mesoctl events',
    exits: '3 it shows no log · 5 no master, or another one leads since · 130 Ctrl-C',
  };
  static override baseFlags = queryFlags;
  static override flags = logFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(MasterLogs);
    const { showMasterLog } = await import('../../cli/agent/daemon-log.js');
    const { withSession } = await import('../../cli/cluster/session.js');
    process.exitCode = await withSession(flags, (session) => showMasterLog(flags, session));
  }
}
