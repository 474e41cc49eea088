import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobSuspend extends BaseCommand {
  static override summary = "Suspend a job's schedule, or hold runs in the queue, until job resume.";
  static override description = [
    'With a schedule or parents, JOB suspends those: active runs continue, and job run can still start new ones.',
    'Otherwise, or with JOB/RUN, active runs start no further tasks. Running tasks continue.',
  ].join('\n');
  static override examples = ['mesoctl job suspend report', 'mesoctl job suspend report/RUN'];
  static override helpExtras = {
    next: 'mesoctl job resume JOB · mesoctl job stop JOB',
    exits:
      '0 even if nothing changed · 3 no such job · 5 no built-in scheduler · 6 it has no schedule and no active run',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = {
    ...confirmationFlags,
    'schedule-only': Flags.boolean({ summary: 'change no run, and exit with 6 without a schedule or parents' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobSuspend);
    const { suspendOrResumeJob } = await import('../../cli/workloads/job/switch-job.js');
    process.exitCode = await suspendOrResumeJob(args.job, 'pause', flags);
  }
}
