import { BaseCommand } from '../../cli/base-command.js';
import { questionFlags } from '../../cli/client-flags.js';
import { Args } from '../../cli/oclif.js';
import { rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Stops a job's active runs. */
export default class JobStop extends BaseCommand {
  static override summary = 'End the runs of a job that live, or one of them; asks if there are several.';
  static override description = 'A run that was stopped is not tried again. The job and its schedule stay.';
  static override examples = [
    'mesoctl job stop report',
    'mesoctl job stop report/RUN',
    'mesoctl job stop import --yes',
  ];
  static override helpExtras = {
    next: 'mesoctl job retry JOB · mesoctl job suspend JOB',
    exits:
      '0 also if none lives · 1 the answer was no · 2 a question and nobody to ask · 3 no such job or run · 5 no services · 7 not over within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = { ...questionFlags, detach: rolloutFlags.detach, timeout: rolloutFlags.timeout };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobStop);
    const { stopJob } = await import('../../cli/job/stop-job.js');
    process.exitCode = await stopJob(args.job, flags);
  }
}
