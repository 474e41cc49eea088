import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, logFlags, queryFlags } from '../../cli/client-flags.js';

/** Prints an agent's daemon log. */
export default class AgentLogs extends BaseCommand {
  static override summary = 'Print the log of an agent itself, not of its tasks; with -f go on with it.';
  static override description = [
    'The agent shows the file of its --external-log-file. Where there is none, its log is in the journal of its machine.',
  ].join('\n');
  static override examples = ['mesoctl agent logs node-17 --tail 100', 'mesoctl agent logs node-17 -f'];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl task logs TASK',
    exits: '3 no such agent, or it shows no log · 5 no master, or the agent is unreachable · 130 Ctrl-C',
  };
  static override baseFlags = queryFlags;
  static override args = agentArgs;
  static override flags = logFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentLogs);
    const { showAgentLog } = await import('../../cli/agent/daemon-log.js');
    const { withSession } = await import('../../cli/cluster/session.js');
    process.exitCode = await withSession(flags, (session) => showAgentLog(args.agent, flags, session));
  }
}
