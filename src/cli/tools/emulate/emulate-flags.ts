/** Flags of `mesoctl emulate`. emulation-plan.ts interprets them. */
import { Flags } from '../../oclif.js';

const count = (summary: string, helpGroup: string, min: number, max: number) =>
  Flags.integer({ summary, helpValue: 'N', min, max, helpGroup });
const text = (summary: string, helpGroup: string, helpValue: string) => Flags.string({ summary, helpValue, helpGroup });
const toggle = (summary: string, helpGroup: string) => Flags.boolean({ summary, helpGroup });

export const MAX_EMULATED_AGENTS = 1_000_000;

export const emulateFlags = {
  agents: count('number of agents (1000)', 'Agents', 1, MAX_EMULATED_AGENTS),
  ladder: text('cluster sizes to fill with tasks in sequence; prints a table for sizing masters', 'Agents', 'N,N,...'),
  'agent-resources': text('resources per agent (cpus:8;mem:32768)', 'Agents', 'RESOURCES'),
  'agents-per-connection': count(
    'agents per connection (default: 1, or as few as the open file limit allows)',
    'Agents',
    1,
    10_000,
  ),
  'skip-starting': toggle('omit TASK_STARTING updates, as most custom executors do', 'Agents'),
  frameworks: count('number of frameworks, each with its own role (10)', 'Work', 0, 2_000),
  format: Flags.option({
    summary: 'wire format (protobuf)',
    options: ['protobuf', 'json'] as const,
    helpGroup: 'Work',
  })(),
  'task-resources': text('resources per task (cpus:1;mem:2048)', 'Work', 'RESOURCES'),
  'task-length': text(
    'mean task duration, or forever; the standard deviation is a third of the mean (30secs)',
    'Work',
    'DURATION',
  ),
  labels: count('labels per task (0)', 'Work', 0, 1_000),
  tasks: count('total tasks to start; without --duration, the run then ends', 'Work', 1, 1_000_000_000),
  'tasks-per-framework': count(
    'tasks that each framework starts before it stops taking offers',
    'Work',
    1,
    1_000_000_000,
  ),
  'tasks-per-offer': count('maximum tasks per offer (default: as many as fit)', 'Work', 1, 1_000_000),
  probes: count(
    'new frameworks that each run one short task in the full cluster, to measure scheduling overhead',
    'Work',
    1,
    100_000,
  ),
  churn: text('at this interval, drain an agent, reactivate one, and change a quota and a weight', 'Work', 'DURATION'),
  rate: count('launches per second (default: as many as the masters accept)', 'Work', 1, 1_000_000),
  'in-flight': count('pending launches above which no more offers are accepted (1000)', 'Work', 1, 1_000_000),
  duration: text(
    'workload duration after agents have joined (30secs); with --ladder, idle time at each size (15secs)',
    'Work',
    'DURATION',
  ),
  masters: count('number of masters to start (1)', 'Masters', 1, 7),
  secured: toggle('use TLS, with certificates for agents and tokens for frameworks', 'Masters'),
  'kill-leader': text(
    'SIGKILL the leader after this time, restart it after recovery, and repeat',
    'Masters',
    'DURATION',
  ),
  'stop-leader': text(
    'like --kill-leader, but pause it with SIGSTOP and resume it after recovery',
    'Masters',
    'DURATION',
  ),
  kills: count(
    'leader failures after all --tasks have started; without --duration, the run then ends',
    'Masters',
    1,
    10_000,
  ),
  'work-dir': text('parent of the temporary directory for masters, on the disk to test', 'Masters', 'DIR'),
  master: text('use an existing cluster, which must be unsecured and have no agents', 'Masters', 'HOST:PORT,...'),
  csv: Flags.string({ summary: 'also write one row per second to this CSV file', helpValue: 'FILE' }),
  chart: Flags.string({ summary: 'also plot memory, tasks and launches in this SVG file', helpValue: 'FILE' }),
};
