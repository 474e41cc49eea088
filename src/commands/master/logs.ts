import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, logFlags } from '../../cli/shared/args/client-flags.js';

export default class MasterLogs extends BaseCommand {
  static override summary = "Print or follow the leading master's log.";
  static override description = [
    'The leader serves its --external-log-file. If that is not set, and for other masters, read the journal on the',
    "master's machine.",
  ].join('\n');
  static override examples = ['mesoctl master logs --tail 100', 'mesoctl master logs -f'];
  static override helpExtras = {
    next: 'mesoctl master list · mesoctl events',
    exits: '3 no log file · 5 no master, or the leader changed · 130 Ctrl-C',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = logFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(MasterLogs);
    const { showMasterLog } = await import('../../cli/cluster/agent/daemon-log.js');
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    process.exitCode = await withSession(flags, (session) => showMasterLog(flags, session));
  }
}
