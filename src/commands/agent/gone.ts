import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { agentArgs, clientFlagsWithTimeout, irreversibleFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentGone extends BaseCommand {
  static override summary = 'Mark an agent and its tasks as permanently gone.';
  static override description =
    'Volumes of a storage class with manual failover stay stranded on the agent, because its machine may still write to them. Switch the machine off, and add --powered-off to release them. That flag also works for an agent that is already gone.';
  static override examples = [
    'mesoctl agent gone node-17 --dry-run                 preview the affected tasks',
    'mesoctl agent gone node-17',
    'mesoctl agent gone S17 --confirm node-17             for scripts',
    'mesoctl agent gone node-17 --powered-off             also release its network volumes',
  ];
  static override helpExtras = {
    next: 'mesoctl agent list · mesoctl agent drain AGENT --mark-gone',
    exits:
      '1 confirmation did not match · 2 cannot prompt for confirmation · 3 no such agent, or ambiguous · 5 no leader · 6 --powered-off for a connected agent · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = {
    'powered-off': Flags.boolean({
      summary: 'declare that the machine is off; if it is not, its volumes can be corrupted',
    }),
    ...irreversibleFlags,
  };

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
      const powerOff = flags['powered-off'] ? { findScheduler } : undefined;
      return changeAgentState({ kind: 'gone', powerOff }, { ...options, findScheduler }, session);
    });
  }
}
