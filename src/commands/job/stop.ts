import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobStop extends BaseCommand {
  static override summary = 'Stop one or all active runs of a job; stopping several requires confirmation.';
  static override description = 'Stopped runs are not retried. Without --all, jobs and their schedules are unchanged.';
  static override examples = [
    'mesoctl job stop report',
    'mesoctl job stop report/RUN',
    'mesoctl job stop import --yes',
    'mesoctl job stop sweep --index 3,10-20',
    'mesoctl job stop --mine',
    'mesoctl job stop --account ann --all',
    'mesoctl job stop train --requeue',
  ];
  static override helpExtras = {
    next: 'mesoctl job retry JOB · mesoctl job suspend JOB',
    exits:
      '0 even if no run is active · 1 confirmation declined · 2 cannot prompt for confirmation · 3 no such job or run · 5 no built-in scheduler · 7 not stopped within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN' }) };
  static override flags = {
    mine: Flags.boolean({ summary: 'stop only the runs of your account; without JOB, all of them' }),
    account: Flags.string({ summary: 'as --mine, for this account', helpValue: 'NAME', exclusive: ['mine'] }),
    all: Flags.boolean({
      summary: "without JOB: also suspend the account's schedules, and kill its tasks of task launch",
      exclusive: ['requeue'],
    }),
    index: Flags.string({ summary: 'stop only these indexes of an array: 3, 5,10-20', helpValue: 'INDEXES' }),
    requeue: Flags.boolean({
      summary: 'return the runs of JOB to the queue instead of ending them',
      exclusive: ['index'],
    }),
    ...confirmationFlags,
    detach: rolloutFlags.detach,
    timeout: rolloutFlags.timeout,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobStop);
    if (flags.requeue) {
      const { changeActiveRuns } = await import('../../cli/workloads/job/change-runs.js');
      process.exitCode = await changeActiveRuns(args.job, { action: 'requeue' }, flags);
      return;
    }
    const { stopJob } = await import('../../cli/workloads/job/stop-job.js');
    process.exitCode = await stopJob(args.job, flags);
  }
}
