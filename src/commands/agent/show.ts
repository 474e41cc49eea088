import { BaseCommand } from '../../cli/base-command.js';
import { agentArgs, clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class AgentShow extends BaseCommand {
  static override summary = 'Show an agent: state, resources and allocation by role.';
  static override examples = [
    'mesoctl agent show node-17',
    'mesoctl agent show S17                               by ID suffix',
    "mesoctl agent show node-17 --json | jq '.free'",
  ];
  static override helpExtras = {
    next: 'mesoctl task list --filter host=HOST · mesoctl agent list',
    exits: '3 no such agent, or ambiguous · 5 no master',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentShow);
    const { showAgent } = await import('../../cli/inspect/show/show-agent.js');
    await showAgent(args.agent, flags);
  }
}
