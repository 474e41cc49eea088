import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { definitionFlag, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobShow extends BaseCommand {
  static override summary = "Show a job's schedule and the results of its recent runs.";
  static override description =
    'Lists the first failed and active indexes of an array. With JOB/RUN, lists all that have started.';
  static override examples = [
    'mesoctl job show report',
    'mesoctl job show render/RUN',
    'mesoctl job show report --definition > report.yaml',
    "mesoctl job show report --json | jq '.runs[0].exit_status'",
  ];
  static override helpExtras = {
    next: 'mesoctl job logs JOB/RUN · mesoctl job run JOB',
    exits: '3 no such job or run · 5 no built-in scheduler',
  };
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = { ...showFlags, ...definitionFlag };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobShow);
    const { showJob } = await import('../../cli/workloads/job/show-job.js');
    await showJob(args.job, flags);
  }
}
