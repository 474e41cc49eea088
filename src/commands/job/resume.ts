import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobResume extends BaseCommand {
  static override summary = "Resume a job's schedule, or runs that job suspend holds.";
  static override description =
    'Scheduled runs missed during the suspension are skipped. A held run keeps its place in the queue.';
  static override examples = ['mesoctl job resume report'];
  static override helpExtras = {
    next: 'mesoctl job show JOB',
    exits:
      '0 even if nothing changed · 3 no such job · 5 no built-in scheduler · 6 it has no schedule and no active run, or an administrator has suspended the run',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = {
    ...confirmationFlags,
    'schedule-only': Flags.boolean({ summary: 'change no run, and exit with 6 without a schedule or parents' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobResume);
    const { suspendOrResumeJob } = await import('../../cli/workloads/job/switch-job.js');
    process.exitCode = await suspendOrResumeJob(args.job, 'resume', flags);
  }
}
