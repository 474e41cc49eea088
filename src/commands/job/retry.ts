import { BaseCommand } from '../../cli/base-command.js';
import { newRunFlags } from '../../cli/job/job-flags.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Reruns a failed or finished job run. */
export default class JobRetry extends BaseCommand {
  static override summary = 'Run a job again whose last run failed, or repeat any run that is over.';
  static override description = [
    'The new run is of the job as it is now, with the command and the variables that job run gave the old one. Output and',
    'exit status are those of its command. It goes on when you leave (Ctrl-C).',
  ].join('\n');
  static override examples = ['mesoctl job retry report', 'mesoctl job retry report/RUN --detach'];
  static override helpExtras = {
    next: 'mesoctl job show JOB · mesoctl job logs JOB',
    exits:
      "the command's own · 1 it never ran · 3 no such job or run · 5 no services · 6 the run lives, or the last one has not failed · 7 not placed within --timeout, it stays queued · 125 output is missing · 130 Ctrl-C, it goes on",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = newRunFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobRetry);
    const { retryJob } = await import('../../cli/job/run-job.js');
    process.exitCode = await retryJob(args.job, flags);
  }
}
