import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, clientFlagsWithTimeout, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentDeactivate extends BaseCommand {
  static override summary = 'Deactivate an agent: stop offering its resources, but keep its tasks running.';
  static override examples = [
    'mesoctl agent deactivate node-17',
    'mesoctl agent deactivate S17                         by ID suffix',
  ];
  static override helpExtras = {
    next: 'mesoctl agent reactivate AGENT · mesoctl agent drain AGENT',
    exits: '3 no such agent, or ambiguous · 5 no leader · 6 it is being marked gone · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = membershipFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentDeactivate);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { changeAgentState } = await import('../../cli/cluster/agent/change-agent.js');
    const asked = { confirm: undefined, yes: true, noInput: true, dryRun: flags['dry-run'] };
    const options = { reference: args.agent, json: flags.json, ...asked };
    process.exitCode = await withSession(flags, (session) =>
      changeAgentState({ kind: 'deactivate' }, options, session),
    );
  }
}
