import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, clientFlagsWithTimeout, irreversibleFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentGone extends BaseCommand {
  static override summary = 'Mark an agent and its tasks as permanently gone.';
  static override examples = [
    'mesoctl agent gone node-17 --dry-run                 preview the affected tasks',
    'mesoctl agent gone node-17',
    'mesoctl agent gone S17 --confirm node-17             for scripts',
  ];
  static override helpExtras = {
    next: 'mesoctl agent list · mesoctl agent drain AGENT --mark-gone',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such agent, or ambiguous · 5 no leader · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = irreversibleFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentGone);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { changeAgentState } = await import('../../cli/cluster/agent/change-agent.js');
    const { findServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { confirm, yes = false, json } = flags;
    const common = { noInput: flags['no-input'], dryRun: flags['dry-run'] };
    const options = { reference: args.agent, confirm, yes, json, ...common };
    process.exitCode = await withSession(flags, (session) => {
      const findScheduler = async () => (await findServicesSession(flags, session))?.services;
      return changeAgentState({ kind: 'gone' }, { ...options, findScheduler }, session);
    });
  }
}
