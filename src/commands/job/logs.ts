import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { logSinceFlag } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobLogs extends BaseCommand {
  static override summary = "Print the logs of a job's latest run, or of a given run.";
  static override description = [
    'By default, prints both stdout and stderr, each to the matching stream. Agents retain logs for a limited time',
    'after the run. Of an array or gang, the default is the index or rank that failed, or else the lowest.',
    'With --since and only a job, prints all its tasks since that time.',
  ].join('\n');
  static override examples = [
    'mesoctl job logs report',
    'mesoctl job logs -f report',
    'mesoctl job logs report/RUN --stderr',
    'mesoctl job logs render --index 17',
  ];
  static override helpExtras = {
    next: 'mesoctl job show JOB',
    exits: '3 no such job or run, or its logs were deleted · 5 no built-in scheduler · 130 Ctrl-C',
  };
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = {
    follow: Flags.boolean({ char: 'f', summary: 'stream the logs until the run finishes' }),
    index: Flags.integer({ summary: 'index of an array', helpValue: 'N', min: 0, exclusive: ['rank'] }),
    rank: Flags.integer({ summary: 'rank of a gang', helpValue: 'N', min: 0 }),
    stdout: Flags.boolean({ summary: 'print only stdout' }),
    stderr: Flags.boolean({ summary: 'print only stderr' }),
    since: logSinceFlag,
    tail: Flags.integer({ char: 'n', summary: 'start with the last N lines', helpValue: 'N', min: 0 }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobLogs);
    const { showJobLogs } = await import('../../cli/workloads/job/job-logs.js');
    process.exitCode = await showJobLogs(args.job, flags);
  }
}
