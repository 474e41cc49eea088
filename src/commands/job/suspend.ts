import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobSuspend extends BaseCommand {
  static override summary = "Suspend a job's scheduled runs until job resume.";
  static override description = 'Active runs continue, and job run can still start new ones.';
  static override examples = ['mesoctl job suspend report'];
  static override helpExtras = {
    next: 'mesoctl job resume JOB · mesoctl job stop JOB',
    exits: '0 even if nothing changed · 3 no such job · 5 no services · 6 it has no schedule',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'job name', required: true }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobSuspend);
    const { suspendOrResumeJob } = await import('../../cli/workloads/job/switch-job.js');
    await suspendOrResumeJob(args.job, 'suspend', flags);
  }
}
