import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobDelete extends BaseCommand {
  static override summary = 'Delete jobs and all their runs, stopping any active runs.';
  static override examples = ['mesoctl job delete once', 'mesoctl job delete report import --yes'];
  static override usage = 'JOB... [flags]';
  static override helpExtras = {
    next: 'mesoctl job list',
    exits: '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such job · 5 no built-in scheduler',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { job: Args.string({ description: 'job names', required: true }) };
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(JobDelete);
    const { deleteJobs } = await import('../../cli/workloads/job/delete-jobs.js');
    process.exitCode = await deleteJobs(argv.map(String), flags);
  }
}
