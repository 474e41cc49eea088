import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, clientFlagsWithTimeout, membershipFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentReactivate extends BaseCommand {
  static override summary = 'Reactivate a deactivated or drained agent: resume offering its resources.';
  static override examples = [
    'mesoctl agent reactivate node-17',
    'mesoctl agent reactivate S17                         by ID suffix',
  ];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl offer list',
    exits: '3 no such agent, or ambiguous · 5 no leader · 6 still draining, or already active · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = membershipFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentReactivate);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { changeAgentState } = await import('../../cli/cluster/agent/change-agent.js');
    const asked = { confirm: undefined, yes: true, noInput: true, dryRun: flags['dry-run'] };
    const options = { reference: args.agent, json: flags.json, ...asked };
    process.exitCode = await withSession(flags, (session) =>
      changeAgentState({ kind: 'reactivate' }, options, session),
    );
  }
}
