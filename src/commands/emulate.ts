import { BaseCommand, globalFlags } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';
import { splitAtDoubleDash } from '../cli/shared/args/arguments.js';
import { emulateFlags } from '../cli/tools/emulate/emulate-flags.js';

export default class Emulate extends BaseCommand {
  static override summary = 'Test a cluster of any size locally: real masters, emulated agents and frameworks.';
  static override usage = '[flags] [-- FLAGS OF MASTER START]';
  static override description = [
    'Starts masters in a temporary directory. Emulated agents join over the real protocol, and frameworks fill them',
    'with tasks through the v1 API; tasks start no processes. Reports the task launch rate, master resource usage',
    'and leader failover time. See "mesoctl help operate/large-clusters" to interpret the results.',
  ].join('\n');
  static override examples = [
    'mesoctl emulate --agents 10000',
    'mesoctl emulate --ladder 1000,10000,50000',
    'mesoctl emulate --agents 20000 --rate 500 --task-length 10mins --duration 5mins',
    'mesoctl emulate --agents 4000 --frameworks 200 --masters 3 --kill-leader 10secs',
    'mesoctl emulate --masters 3 --kill-leader 5mins --churn 1secs --duration 1hrs --chart hour.svg',
    'mesoctl emulate --tasks 8000 --task-length forever --json -- --allocation-interval 100ms',
    'mesoctl emulate --master 127.0.0.1:5050 --frameworks 0 --duration 1hrs     agents for your own framework',
  ];
  static override helpExtras = {
    next: 'mesoctl simulate · mesoctl top',
    exits:
      '1 tasks were lost or ran twice, or a size of --ladder failed · 5 no master · 6 the cluster has agents, or rejects the emulated agents or their tasks',
  };
  static override strict = false;
  static override flags = {
    ...emulateFlags,
    json: Flags.boolean({ summary: 'print output and errors as JSON', helpGroup: 'GLOBAL' }),
    quiet: Flags.boolean({ char: 'q', summary: 'print only errors to stderr', helpGroup: 'GLOBAL' }),
    ...globalFlags,
  };

  async run(): Promise<void> {
    const { after, before } = splitAtDoubleDash(this.argv);
    const { argv, flags } = await this.parse(Emulate, [...before]);
    const { runEmulate } = await import('../cli/tools/emulate/run-emulate.js');
    process.exitCode = await runEmulate({ ...flags, words: argv.map(String), masterArgs: after ?? [] });
  }
}
