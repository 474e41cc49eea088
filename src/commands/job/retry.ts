import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { newRunFlags } from '../../cli/workloads/job/job-flags.js';

export default class JobRetry extends BaseCommand {
  static override summary = 'Retry a job whose last run failed, or repeat any finished run.';
  static override description = [
    'Uses the current job definition, with the command and environment variables that job run passed to the',
    "original run. Prints the command's output and exits with its status. The run continues after Ctrl-C.",
    'Of an array, only the indexes that did not succeed run again. Of a label, each run that failed is retried.',
  ].join('\n');
  static override examples = ['mesoctl job retry report', 'mesoctl job retry report/RUN --detach'];
  static override helpExtras = {
    next: 'mesoctl job show JOB · mesoctl job logs JOB',
    exits:
      "the command's exit status · 1 other failure · 3 no such job or run · 5 no built-in scheduler · 6 the run is active, or the last one has not failed · 7 not placed within a given --timeout (still queued) · 125 output is missing · 130 Ctrl-C (the run continues)",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = newRunFlags;

  async run(): Promise<void> {
    const { args, flags, metadata } = await this.parse(JobRetry);
    const { retryJob } = await import('../../cli/workloads/job/retry-job.js');
    const waitsWithoutLimit = metadata.flags.timeout?.setFromDefault === true;
    process.exitCode = await retryJob(args.job, { ...flags, waitsWithoutLimit });
  }
}
