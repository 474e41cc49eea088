import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Turns the schedule of a job on. */
export default class JobResume extends BaseCommand {
  static override summary = 'Let a suspended job run by itself again.';
  static override description = 'All its schedules are turned on. What was due meanwhile is not caught up with.';
  static override examples = ['mesoctl job resume report'];
  static override helpExtras = {
    next: 'mesoctl job show JOB',
    exits: '0 also if it was so already · 3 no such job · 5 no services · 6 it has no schedule',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'its name', required: true }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobResume);
    const { switchJob } = await import('../../cli/job/switch-job.js');
    await switchJob(args.job, 'resume', flags);
  }
}
