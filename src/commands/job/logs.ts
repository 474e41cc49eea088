import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Prints the output of a job run. */
export default class JobLogs extends BaseCommand {
  static override summary = 'Print what the last run of a job wrote, or another one of its runs.';
  static override description =
    'Both stdout and stderr, each to its own stream, unless one is asked for. Agents keep it for a while after the run.';
  static override examples = [
    'mesoctl job logs report',
    'mesoctl job logs -f report',
    'mesoctl job logs report/RUN --stderr',
  ];
  static override helpExtras = {
    next: 'mesoctl job show JOB',
    exits: '3 no such job or run, or no files of it any more · 5 no services · 130 Ctrl-C',
  };
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = {
    follow: Flags.boolean({ char: 'f', summary: 'go on with what it writes, until it ends' }),
    stdout: Flags.boolean({ summary: 'only what it wrote to stdout' }),
    stderr: Flags.boolean({ summary: 'only what it wrote to stderr' }),
    tail: Flags.integer({ char: 'n', summary: 'begin with the last N lines', helpValue: 'N', min: 0 }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobLogs);
    const { showJobLogs } = await import('../../cli/job/show-job.js');
    process.exitCode = await showJobLogs(args.job, flags);
  }
}
