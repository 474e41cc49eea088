import { BaseCommand } from '../../cli/base-command.js';
import { questionFlags } from '../../cli/client-flags.js';
import { Args } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Deletes jobs and their runs. */
export default class JobDelete extends BaseCommand {
  static override summary = 'Delete jobs with all their runs; those that live are ended.';
  static override examples = ['mesoctl job delete once', 'mesoctl job delete report import --yes'];
  static override usage = 'JOB... [flags]';
  static override helpExtras = {
    next: 'mesoctl job list',
    exits: '1 the answer was no · 2 a question and nobody to ask · 3 no such job · 5 no services',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { job: Args.string({ description: 'their names', required: true }) };
  static override flags = questionFlags;

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(JobDelete);
    const { deleteJobs } = await import('../../cli/job/delete-jobs.js');
    process.exitCode = await deleteJobs(argv.map(String), flags);
  }
}
