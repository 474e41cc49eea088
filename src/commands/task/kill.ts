import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class TaskKill extends BaseCommand {
  static override summary = 'Kill tasks of any framework, and wait for them to terminate.';
  static override description = [
    'Sends SIGTERM, then kills the task after its grace period; the framework receives a normal status update. A',
    'single task given by name is killed immediately. Multiple tasks, a partial ID or --filter require',
    'confirmation, or --yes in non-interactive use. Stdin must contain full IDs, one per line. A framework created',
    'by "task launch --detach" is removed with its task.',
  ].join('\n');
  static override examples = [
    'mesoctl task kill web.7f3a',
    'mesoctl task kill web.7f3a --grace 0s',
    'mesoctl task kill web.7f3a web.90b1 --yes',
    'mesoctl task kill --filter "framework==shop state=STAGING" --dry-run',
    'mesoctl task list -o name --filter host==node-17 | mesoctl task kill - --yes',
  ];
  static override usage = 'TASK... | - | --filter FILTER [flags]';
  static override helpExtras = {
    next: 'mesoctl task list --filter state=KILLING',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such task, or ambiguous · 7 still running at --timeout · 8 outcome unknown',
    fields: buildListColumnsHelp('tasks').fields,
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = {
    task: Args.string({ description: 'task names, IDs, or ID prefixes or suffixes; - reads IDs from stdin' }),
  };
  static override flags = {
    ...confirmAndDryRunFlags,
    filter: Flags.string({ summary: 'kill all active tasks that match, as in task list', helpValue: 'FILTER' }),
    framework: Flags.string({ summary: 'the framework that the tasks belong to', helpValue: 'FRAMEWORK' }),
    grace: Flags.string({
      summary: "time from the stop signal to SIGKILL, instead of the task's own; can shorten a kill in progress",
      helpValue: 'DURATION',
    }),
    'no-wait': Flags.boolean({ summary: 'return once the kill requests are sent' }),
    timeout: Flags.string({
      summary: 'stop waiting for termination after this time; the kill continues (1 minute)',
      helpValue: 'DURATION',
      default: '1mins',
      helpGroup: 'GLOBAL',
    }),
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(TaskKill);
    const { runKill } = await import('../../cli/workloads/task/run-kill.js');
    const { withAdviceForRuns } = await import('../../cli/workloads/job/task-of-run.js');
    const references = argv.map(String);
    process.exitCode = await withAdviceForRuns(references, flags, () => runKill(references, flags));
  }
}
