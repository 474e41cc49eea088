import { splitAtDoubleDash } from '../../cli/arguments.js';
import { BaseCommand } from '../../cli/base-command.js';
import { jobFlags } from '../../cli/job/job-flags.js';
import { taskInputOf } from '../../cli/launch/task-flags.js';
import { Args, Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/services/services-flags.js';

/** Creates a scheduled job or changes its schedule. */
export default class JobSchedule extends BaseCommand {
  static override summary = 'Create a job that runs by itself, or change when one does; prints the next three times.';
  static override description = [
    'A job that is there keeps what is not said. Where the clock is put forward, a time that is skipped comes at the',
    'end of the gap; where it is put back, a time that comes twice counts once.',
  ].join('\n');
  static override examples = [
    'mesoctl job schedule report --cron "0 2 * * *" --timezone Europe/Berlin -- ./report',
    'mesoctl job schedule report --cron "0 4 * * 1" --overlap forbid',
  ];
  static override usage = 'NAME --cron PATTERN [flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    next: 'mesoctl job show NAME · mesoctl job run NAME',
    exits: '2 bad pattern or zone · 3 no such job · 5 no services',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'its name: a to z, 0 to 9, "-" and "."', required: true }) };
  static override flags = {
    ...jobFlags,
    cron: Flags.string({
      summary: 'minute, hour, day of the month, month, day of the week',
      helpValue: 'PATTERN',
      required: true,
    }),
    timezone: Flags.string({ summary: 'whose clock is meant (UTC, or as it was)', helpValue: 'ZONE' }),
    overlap: Flags.option({
      options: ['allow', 'forbid', 'replace'] as const,
      summary: 'what becomes of a run that is due while the last one lives (allow)',
    })(),
    'catch-up': Flags.string({ summary: 'how late a run may still begin (15 minutes)', helpValue: 'DURATION' }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags } = await this.parse(JobSchedule, [...before]);
    const input = await taskInputOf(flags, after ?? []);
    const { scheduleJob } = await import('../../cli/job/schedule-job.js');
    await scheduleJob(args.job, { ...input, role: flags.role, retries: flags.retries }, flags);
  }
}
