import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { MAX_PRIORITY, MIN_PRIORITY } from '../../services/spec/priority.js';

export default class JobPriority extends BaseCommand {
  static override summary = 'Set the priority of a job and of its waiting and active runs.';
  static override description =
    'Higher priorities go first within a role. Priorities are never compared between roles.';
  static override examples = ['mesoctl job priority render 80'];
  static override helpExtras = {
    next: 'mesoctl job queue',
    exits: '2 bad priority · 3 no such job · 5 no built-in scheduler · 6 a master is too old',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    job: Args.string({ description: 'job name or label', required: true }),
    priority: Args.integer({
      description: '1 to 100; the default is 50',
      required: true,
      min: MIN_PRIORITY,
      max: MAX_PRIORITY,
    }),
  };
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobPriority);
    const { setJobPriority } = await import('../../cli/workloads/job/job-queue.js');
    process.exitCode = await setJobPriority(args.job, args.priority, flags);
  }
}
