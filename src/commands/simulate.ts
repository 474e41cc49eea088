import { BaseCommand, globalFlags } from '../cli/base-command.js';
import { Args, Flags } from '../cli/oclif.js';

export default class Simulate extends BaseCommand {
  static override summary = 'Simulate allocation with the real allocator, a synthetic workload and virtual time.';
  static override description = [
    'Reads a scenario from a file or flags, and reports cluster utilization, actual versus ideal fair shares, and',
    'task wait times. The same seed always gives the same result. See "mesoctl help operate/simulate" for the scenario format.',
  ].join('\n');
  static override examples = [
    'mesoctl simulate --agents 200 --frameworks 8 --load 90',
    'mesoctl simulate cluster.yaml --seed 7 --duration 2h',
    'mesoctl simulate cluster.yaml --set policies.role_sorter=random     try another policy',
    'mesoctl simulate cluster.yaml --master m1:5050     with the agents, weights and quota of that cluster',
    'mesoctl simulate cluster.yaml --json | jq .waiting_seconds.p99',
  ];
  static override helpExtras = {
    next: 'mesoctl role list · mesoctl top',
    exits: '2 invalid scenario · 3 no such file · 5 no master · 6 the cluster has no agent',
  };
  static override args = {
    file: Args.string({ description: 'YAML or JSON scenario; - reads stdin (default: built from flags)' }),
  };
  static override flags = {
    seed: Flags.integer({ summary: 'random seed', helpValue: 'N', min: 0, max: 0xffffffff }),
    duration: Flags.string({ summary: 'simulated duration (1h)', helpValue: 'DURATION' }),
    set: Flags.string({
      summary: 'override a scenario field; * matches all list items; repeatable',
      helpValue: 'PATH=VALUE',
      multiple: true,
    }),
    master: Flags.string({ summary: 'copy agents, weights and quotas from this cluster', helpValue: 'HOST:PORT,...' }),
    context: Flags.string({ char: 'c', summary: 'like --master, but by context name', helpValue: 'CONTEXT' }),
    timeout: Flags.string({
      summary: 'stop waiting for the cluster to respond after this time',
      helpValue: 'DURATION',
      default: '30secs',
    }),
    csv: Flags.string({ summary: 'also write the time series to this file', helpValue: 'FILE' }),
    agents: Flags.integer({ summary: 'number of agents (100)', helpValue: 'N', min: 1, helpGroup: 'Without a file' }),
    'agent-resources': Flags.string({
      summary: 'resources per agent (cpus:8;mem:32768)',
      helpValue: 'RESOURCES',
      helpGroup: 'Without a file',
    }),
    frameworks: Flags.integer({
      summary: 'number of frameworks, each with its own role (4)',
      helpValue: 'N',
      min: 1,
      helpGroup: 'Without a file',
    }),
    'task-resources': Flags.string({
      summary: 'resources per task (cpus:1;mem:2048)',
      helpValue: 'RESOURCES',
      helpGroup: 'Without a file',
    }),
    'task-length': Flags.string({
      summary: 'mean task duration, exponentially distributed (10mins)',
      helpValue: 'DURATION',
      helpGroup: 'Without a file',
    }),
    load: Flags.integer({
      summary: 'offered load as a fraction of cluster capacity (default: unlimited)',
      helpValue: 'PERCENT',
      min: 1,
      max: 1000,
      helpGroup: 'Without a file',
    }),
    json: Flags.boolean({ summary: 'print output and errors as JSON', helpGroup: 'GLOBAL' }),
    quiet: Flags.boolean({ char: 'q', summary: 'print only errors to stderr', helpGroup: 'GLOBAL' }),
    ...globalFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Simulate);
    const { startSimulate } = await import('../cli/tools/simulate/start-simulate.js');
    await startSimulate({ ...flags, file: args.file });
  }
}
