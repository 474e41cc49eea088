import { confirmationFlags } from '../../cli/args/client-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Stops a job's active runs. */
export default class JobStop extends BaseCommand {
  static override summary = 'Stop one or all active runs of a job; stopping several requires confirmation.';
  static override description = 'Stopped runs are not retried. The job and its schedule are unchanged.';
  static override examples = [
    'mesoctl job stop report',
    'mesoctl job stop report/RUN',
    'mesoctl job stop import --yes',
  ];
  static override helpExtras = {
    next: 'mesoctl job retry JOB · mesoctl job suspend JOB',
    exits:
      '0 even if no run is active · 1 confirmation declined · 2 cannot prompt for confirmation · 3 no such job or run · 5 no services · 7 not stopped within --timeout',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = { ...confirmationFlags, detach: rolloutFlags.detach, timeout: rolloutFlags.timeout };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobStop);
    const { stopJob } = await import('../../cli/job/stop-job.js');
    process.exitCode = await stopJob(args.job, flags);
  }
}
