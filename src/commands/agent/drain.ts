import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import {
  agentArgs,
  clientFlagsWithTimeout,
  confirmAndDryRunFlags,
  irreversibleFlags,
  parseDurationFlag,
} from '../../cli/shared/args/client-flags.js';
import { DEFAULT_DRAIN_DEADLINE } from '../../views/operations/agents/agent-request.js';

export default class AgentDrain extends BaseCommand {
  static override summary = 'Drain an agent: move its apps to other agents, then kill its remaining tasks.';
  static override examples = [
    'mesoctl agent drain node-17 --dry-run                preview what moves and what is killed',
    'mesoctl agent drain node-17 --now                    kill the tasks without waiting',
    "mesoctl agent drain node-17 --max-grace 10mins       limit each task's grace period",
    'mesoctl agent drain S17 --mark-gone --confirm node-17',
  ];
  static override helpExtras = {
    next: 'mesoctl agent show AGENT · mesoctl task list --filter host=HOST · mesoctl agent reactivate AGENT',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such agent, or ambiguous · 6 it cannot drain (maintenance, missing member), or was reactivated · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = agentArgs;
  static override flags = {
    deadline: Flags.string({
      summary: `how long to wait for apps to move and job runs to finish (${DEFAULT_DRAIN_DEADLINE})`,
      helpValue: 'DURATION',
      exclusive: ['now'],
    }),
    now: Flags.boolean({ summary: 'kill the tasks at once, without moving apps first' }),
    'max-grace': Flags.string({
      summary: "maximum grace period per task (default: the task's own)",
      helpValue: 'DURATION',
    }),
    'mark-gone': Flags.boolean({ summary: 'mark the agent permanently gone once it is drained', default: false }),
    ...confirmAndDryRunFlags,
    confirm: irreversibleFlags.confirm,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AgentDrain);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { changeAgentState } = await import('../../cli/cluster/agent/change-agent.js');
    const { findServicesSession } = await import('../../cli/shared/sessions/services-session.js');
    const { confirm, yes, json } = flags;
    const grace = flags['max-grace'];
    const maxGraceMs = grace === undefined ? undefined : parseDurationFlag('--max-grace', grace);
    const deadlineMs = parseDurationFlag('--deadline', flags.deadline ?? DEFAULT_DRAIN_DEADLINE);
    const change = { kind: 'drain', maxGraceMs, markGone: flags['mark-gone'] } as const;
    const common = { noInput: flags['no-input'], dryRun: flags['dry-run'] };
    const options = { reference: args.agent, confirm, yes, json, ...common };
    process.exitCode = await withSession(flags, (session) => {
      const findScheduler = async () => (await findServicesSession(flags, session))?.services;
      const evacuation = flags.now ? undefined : { deadlineMs, maxGraceMs, findScheduler };
      return changeAgentState({ ...change, evacuation }, { ...options, findScheduler }, session);
    });
  }
}
