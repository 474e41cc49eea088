import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { batchFlags, exportFlag, jobFlags, newRunFlags, runConditionFlags } from '../../cli/workloads/job/job-flags.js';
import { loadTaskInputFromFlags } from '../../cli/workloads/launch/request/task-flags.js';

export default class JobRun extends BaseCommand {
  static override summary = 'Run a job now, print its output, and exit with its status.';
  static override description = [
    'Without NAME, the command runs in the current directory, and its job is deleted 30 days after the run. A new NAME',
    'creates a job, which is retained until job delete. A run of an existing job inherits its settings, and the command',
    'and flags apply to this run only. The run continues after Ctrl-C, unless it has --lease, -i or -t.',
    'An array prints counts instead of output, and exits as its lowest failed index did.',
  ].join('\n');
  static override examples = [
    "mesoctl job run once -- sh -c 'echo done; exit 3'",
    'mesoctl job run report',
    'mesoctl job run -d --name train --export --cpus 4 --mem 16G --output %x-%j.out -- python3 train.py',
    "mesoctl job run -it --gpus 1 --cpus 4 --mem 16G --where 'gpu_model~A100.*' -- bash",
    'mesoctl job run import --retries 3 --mem 2G --workdir "$PWD" -- ./import --all',
    `mesoctl job run render --array 0-999%50 --workdir "$PWD" -- './render $MESOCTL_ARRAY_INDEX'`,
    'mesoctl job run merge --after render --workdir "$PWD" -- ./merge',
    'mesoctl job run train --nodes 4 --gpus 8 --cpus 32 --mem 256G --kill-after 6h --workdir "$PWD" -- ./train',
  ];
  static override usage = '[NAME] [flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    commonFlags: ['image', 'cpus', 'mem', 'gpus', 'env', 'array', 'retries', 'kill-after', 'output', 'detach'],
    next: 'mesoctl job show NAME · mesoctl job logs NAME',
    exits:
      "the command's exit status · 128+n killed by signal n · 1 other failure · 3 no such job or secret · 5 no built-in scheduler · 7 not placed within a given --timeout (still queued) · 125 output is missing · 130 Ctrl-C (the run continues)",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = { job: Args.string({ description: 'job name (a-z, 0-9, "-" and ".")' }) };
  static override flags = {
    ...jobFlags,
    ...batchFlags,
    ...runConditionFlags,
    ...newRunFlags,
    name: Flags.string({ summary: 'label an unnamed job, and give it your home directory', helpValue: 'LABEL' }),
    export: exportFlag,
    sandbox: Flags.boolean({ summary: 'start in the sandbox, not in the current directory', exclusive: ['workdir'] }),
    suspend: Flags.boolean({ summary: 'hold the run in the queue until job resume' }),
    'start-at': Flags.string({
      summary: 'wait in the queue until this time: 22:00, sat 02:00, in 2h',
      helpValue: 'TIME',
    }),
    interactive: Flags.boolean({ char: 'i', summary: 'pass stdin to the command; the run stops when you disconnect' }),
    tty: Flags.boolean({ char: 't', summary: 'allocate a terminal' }),
    lease: Flags.string({
      summary: 'stop the run when this command exits, or this long after it is killed: 60s',
      helpValue: 'DURATION',
    }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { args, flags, metadata } = await this.parse(JobRun, [...before]);
    const input = await loadTaskInputFromFlags(flags, after ?? []);
    const given = Object.keys(jobFlags).filter(
      (name) => (flags as Record<string, unknown>)[name] !== undefined && metadata.flags[name]?.setFromDefault !== true,
    );
    const { runJob } = await import('../../cli/workloads/job/run-job.js');
    const { error, export: exports, name: label, output, retries, role, sandbox, scope } = flags;
    const waitsWithoutLimit = metadata.flags.timeout?.setFromDefault === true;
    process.exitCode = await runJob(
      args.job,
      { ...input, error, exports, label, output, retries, role, sandbox, scope },
      given,
      {
        ...flags,
        waitsWithoutLimit,
      },
    );
  }
}
