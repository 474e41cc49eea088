import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobResume extends BaseCommand {
  static override summary = 'Resume scheduled runs of a suspended job.';
  static override description = "Enables all of the job's schedules. Runs missed during the suspension are skipped.";
  static override examples = ['mesoctl job resume report'];
  static override helpExtras = {
    next: 'mesoctl job show JOB',
    exits: '0 even if nothing changed · 3 no such job · 5 no services · 6 it has no schedule',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'job name', required: true }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobResume);
    const { suspendOrResumeJob } = await import('../../cli/workloads/job/switch-job.js');
    await suspendOrResumeJob(args.job, 'resume', flags);
  }
}
