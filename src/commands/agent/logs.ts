import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, clientFlagsWithTimeout, logFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentLogs extends BaseCommand {
  static override summary = "Print or follow an agent's daemon log.";
  static override description = [
    "The agent serves its --external-log-file. If that is not set, read the journal on the agent's machine.",
  ].join('\n');
  static override examples = ['mesoctl agent logs node-17 --tail 100', 'mesoctl agent logs node-17 -f'];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl task logs TASK',
    exits: '3 no such agent, or no log file · 5 no master, or the agent is unreachable · 130 Ctrl-C',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = logFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentLogs);
    const { showAgentLog } = await import('../../cli/cluster/agent/daemon-log.js');
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    process.exitCode = await withSession(flags, (session) => showAgentLog(args.agent, flags, session));
  }
}
