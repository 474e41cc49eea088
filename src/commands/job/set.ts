import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { normalizeTimeLimit } from '../../cli/shared/args/parse-time.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobSet extends BaseCommand {
  static override summary = "Change the time limit of active runs, or an array's %N; the job is unchanged.";
  static override description = [
    'You may lower a time limit, or raise it up to the maximum before the run starts. Only an administrator may extend a',
    'started run, or exceed the maximum.',
  ].join('\n');
  static override examples = [
    'mesoctl job set train --kill-after 3d',
    'mesoctl job set report/RUN --kill-after 30m',
    'mesoctl job set sweep --max-running 10',
  ];
  static override helpExtras = {
    next: 'mesoctl job show JOB/RUN · mesoctl job priority JOB PRIORITY',
    exits:
      '1 confirmation declined · 3 no such job or run · 5 no built-in scheduler · 6 no run is active, the limit is refused, or an agent is old or unreachable',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'JOB, or JOB/RUN', required: true }) };
  static override flags = {
    'kill-after': Flags.string({
      summary: 'kill the run after this time, counted from its start',
      helpValue: 'DURATION',
      exactlyOne: ['kill-after', 'max-running'],
      parse: normalizeTimeLimit,
    }),
    'max-running': Flags.integer({
      summary: 'how many indexes of an array run at once; none is stopped',
      helpValue: 'N',
      min: 1,
    }),
    ...confirmationFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobSet);
    const { setRuns } = await import('../../cli/workloads/job/change-runs.js');
    process.exitCode = await setRuns(args.job, flags);
  }
}
