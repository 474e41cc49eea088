import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { confirmationFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class JobSignal extends BaseCommand {
  static override summary = 'Send a signal to the running tasks of a job, for example to request a checkpoint.';
  static override description = [
    'Every process of a task without an image receives the signal, including a shell that wraps the program. With an',
    'image, only the main process may receive it. A run fails if the signal kills its command.',
  ].join('\n');
  static override examples = ['mesoctl job signal train USR1', 'mesoctl job signal sweep SIGINT --index 3,10-20'];
  static override helpExtras = {
    next: 'mesoctl job logs JOB · mesoctl job stop JOB',
    exits:
      '1 confirmation declined · 2 unknown signal · 3 no such job or run · 4 not allowed · 5 no built-in scheduler, or an agent is unreachable · 6 no task is running',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = {
    job: Args.string({ description: 'JOB, or JOB/RUN', required: true }),
    signal: Args.string({ description: 'name or number, such as USR1, SIGUSR1 or 10', required: true }),
  };
  static override flags = {
    index: Flags.string({ summary: 'signal only these array indexes or gang ranks: 3, 5,10-20', helpValue: 'INDEXES' }),
    ...confirmationFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(JobSignal);
    const { signalRuns } = await import('../../cli/workloads/job/signal-runs.js');
    process.exitCode = await signalRuns(args.job, args.signal, flags);
  }
}
