import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { batchFlags, exportFlag, jobFlags, parentJobsFlag } from '../../cli/workloads/job/job-flags.js';
import { loadTaskInputFromFlags } from '../../cli/workloads/launch/request/task-flags.js';
import { taskSecretFlags } from '../../cli/workloads/secret/secret-flags.js';

export default class JobSchedule extends BaseCommand {
  static override summary = 'Create or change a job that runs on a cron schedule, or after other jobs.';
  static override description = [
    'Omitted settings of an existing job are unchanged. Prints the next three run times.',
    'A time that daylight saving skips or repeats runs once, unless the minute or hour has a *, range or step.',
    '--cron and --after each replace both the schedule and the parents.',
    'A run that --cron starts waits for an agent as long as --catch-up allows. --max-wait applies to its retries.',
  ].join('\n');
  static override examples = [
    'mesoctl job schedule report --cron "0 2 * * *" --timezone Europe/Berlin --workdir "$PWD" -- ./report',
    'mesoctl job schedule report --cron "0 4 * * 1" --overlap forbid',
    'mesoctl job schedule summary --after extract --after clean --workdir "$PWD" -- ./summary',
  ];
  static override usage = 'NAME --cron PATTERN|--after JOB [flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    commonFlags: ['cron', 'timezone', 'after', 'image', 'cpus', 'mem', 'env', 'secret', 'retries', 'kill-after'],
    next: 'mesoctl job show NAME · mesoctl job run NAME',
    exits: '2 bad pattern or zone · 3 no such job or secret · 5 no built-in scheduler',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'job name (a-z, 0-9, "-" and ".")', required: true }) };
  static override flags = {
    ...jobFlags,
    ...batchFlags,
    ...taskSecretFlags({ canRemove: true }),
    export: { ...exportFlag, allowNo: true },
    cron: Flags.string({
      summary: 'minute, hour, day of the month, month, day of the week',
      helpValue: 'PATTERN',
    }),
    after: parentJobsFlag('instead of --cron: run each time that all these jobs have succeeded'),
    timezone: Flags.string({ summary: 'time zone of the schedule (default: unchanged, or UTC)', helpValue: 'ZONE' }),
    overlap: Flags.option({
      options: ['allow', 'forbid', 'replace'] as const,
      summary: 'policy when a run is due while the previous run is active (allow)',
    })(),
    'catch-up': Flags.string({
      summary: 'how late a run may start, with 1 minute always allowed (15 minutes)',
      helpValue: 'DURATION',
    }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(JobSchedule, [...before]);
    const input = await loadTaskInputFromFlags(flags, after ?? [], { canRemove: true });
    const { scheduleJob } = await import('../../cli/workloads/job/schedule-job.js');
    const { error, export: exports, output, retries, role, scope } = flags;
    await scheduleJob(args.job, { ...input, error, exports, output, retries, role, scope }, flags);
  }
}
