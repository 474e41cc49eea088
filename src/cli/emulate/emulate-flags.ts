/** Flags of `mesoctl emulate`. emulation-plan.ts interprets them. */
import { Flags } from '../oclif.js';

const count = (summary: string, helpGroup: string, min: number, max: number) =>
  Flags.integer({ summary, helpValue: 'N', min, max, helpGroup });
const text = (summary: string, helpGroup: string, helpValue: string) => Flags.string({ summary, helpValue, helpGroup });
const toggle = (summary: string, helpGroup: string) => Flags.boolean({ summary, helpGroup });

export const MOST_AGENTS = 1_000_000;

export const emulateFlags = {
  agents: count('how many (1000)', 'AGENTS', 1, MOST_AGENTS),
  ladder: text(
    'several sizes in turn, each filled with tasks: the table by which masters are sized',
    'AGENTS',
    'N,N,...',
  ),
  'agent-resources': text('of each (cpus:8;mem:32768)', 'AGENTS', 'RESOURCES'),
  'agents-per-connection': count('that share one (default: 1, or as few as open files allow)', 'AGENTS', 1, 10_000),
  'skip-starting': toggle('tasks report no TASK_STARTING, as those of most custom executors', 'AGENTS'),
  frameworks: count('how many, each with a role of its own (10)', 'WORK', 0, 2_000),
  format: Flags.option({
    summary: 'that they speak (protobuf)',
    options: ['protobuf', 'json'] as const,
    helpGroup: 'WORK',
  })(),
  'task-resources': text('of each task (cpus:1;mem:2048)', 'WORK', 'RESOURCES'),
  'task-length': text('mean, with a standard deviation of a third of it; or forever (30secs)', 'WORK', 'DURATION'),
  labels: count('of each task (0)', 'WORK', 0, 1_000),
  tasks: count('how many are to start; without --duration the run ends then', 'WORK', 1, 1_000_000_000),
  'tasks-per-framework': count('the same for each, which then wants no more offers', 'WORK', 1, 1_000_000_000),
  'tasks-per-offer': count('at most (default: as many as fit)', 'WORK', 1, 1_000_000),
  probes: count(
    'new frameworks that run one short task in the full cluster: how much longer than it do they take?',
    'WORK',
    1,
    100_000,
  ),
  churn: text('so often an agent is drained, one reactivated, a quota and a weight changed', 'WORK', 'DURATION'),
  rate: count('launches a second (default: as many as the masters take)', 'WORK', 1, 1_000_000),
  'in-flight': count('launches on their way, above which no further offer is used (1000)', 'WORK', 1, 1_000_000),
  duration: text(
    'of the work, after the agents have joined (30secs); of the rest at each size of a --ladder (15secs)',
    'WORK',
    'DURATION',
  ),
  masters: count('how many to start (1)', 'MASTERS', 1, 7),
  secured: toggle('agents join for certificates, frameworks show tokens, all speak TLS', 'MASTERS'),
  'kill-leader': text('kill -9 it after so long, start it when all have recovered, and so on', 'MASTERS', 'DURATION'),
  'stop-leader': text('the same with SIGSTOP: it falls silent, and goes on after the recovery', 'MASTERS', 'DURATION'),
  kills: count('how many, once all --tasks have started; without --duration the run ends then', 'MASTERS', 1, 10_000),
  'work-dir': text('where their temporary directory is made: on the disk to be tried', 'MASTERS', 'DIR'),
  master: text('start none: use this cluster, which is open and has no agents', 'MASTERS', 'HOST:PORT,...'),
  csv: Flags.string({ summary: 'also write a line for each second to that file', helpValue: 'FILE' }),
  chart: Flags.string({ summary: 'also draw memory, tasks and launches into that SVG file', helpValue: 'FILE' }),
};
