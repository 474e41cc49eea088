import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { listFlags, showFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { ALL_RUNS_COLUMNS, QUEUE_COLUMNS } from '../../views/fields/services/service-fields.js';

export default class JobQueue extends BaseCommand {
  static override summary = 'List the waiting runs in order, with the reason for each.';
  static override description = [
    'Each role has its own order: by priority, then by the recent usage of the account, then by age. A run has no',
    'position while it waits for something other than resources, such as another run. With --all, GPU USED is the',
    'utilization over ten minutes, or "-" if it is unknown. A terminal then also shows the tasks of task launch.',
  ].join('\n');
  static override examples = ['mesoctl job queue', 'mesoctl job queue --all --role ml'];
  static override helpExtras = {
    next: 'mesoctl why job JOB · mesoctl job priority JOB PRIORITY',
    exits:
      '0 even if the list is empty · 5 no built-in scheduler · 6 the scheduler is too old · 7 no response within --timeout',
    columns: [...new Set([...QUEUE_COLUMNS, ...ALL_RUNS_COLUMNS].map(({ key }) => key))],
  };
  static override baseFlags = servicesFlags;
  static override flags = {
    ...showFlags,
    all: Flags.boolean({ summary: 'also list running work, with its hosts, time left and use of GPUs' }),
    launched: Flags.boolean({ summary: 'list the tasks of task launch instead of runs', exclusive: ['all'] }),
    mine: Flags.boolean({ summary: 'list only the runs of your account' }),
    account: Flags.string({ summary: 'list only the runs of this account', helpValue: 'NAME', exclusive: ['mine'] }),
    role: Flags.string({ summary: 'list only the runs of this role', helpValue: 'ROLE' }),
    columns: listFlags.columns,
    'no-header': listFlags['no-header'],
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(JobQueue);
    const { listLaunchedTasks, listQueue } = await import('../../cli/workloads/job/job-queue.js');
    await (flags.launched ? listLaunchedTasks : listQueue)(flags.role, flags);
  }
}
