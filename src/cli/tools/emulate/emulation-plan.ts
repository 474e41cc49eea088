/** Converts the flags of `mesoctl emulate` into a plan. Throws BAD_INPUT that names the invalid flag. */
import { MesoError } from '../../../base/error.js';
import type { Random } from '../../../base/random.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { formatCount } from '../../../base/text/format.js';
import type { EmulationOptions, LeaderKillOptions } from '../../../daemon/emulator/emulation.js';
import type { WorkloadOptions } from '../../../daemon/emulator/workload.js';
import { Resources } from '../../../offers/resources/resources.js';
import { sample } from '../../../simulator/distribution.js';
import { isHelpFlag } from '../../shared/args/aliases.js';
import { MAX_EMULATED_AGENTS } from './emulate-flags.js';

export interface EmulateFlags {
  readonly agents?: number | undefined;
  readonly 'agent-resources'?: string | undefined;
  readonly 'agents-per-connection'?: number | undefined;
  readonly 'skip-starting'?: boolean | undefined;
  readonly frameworks?: number | undefined;
  readonly format?: 'json' | 'protobuf' | undefined;
  readonly 'task-resources'?: string | undefined;
  readonly 'task-length'?: string | undefined;
  readonly labels?: number | undefined;
  readonly tasks?: number | undefined;
  readonly 'tasks-per-framework'?: number | undefined;
  readonly 'tasks-per-offer'?: number | undefined;
  readonly probes?: number | undefined;
  readonly churn?: string | undefined;
  readonly rate?: number | undefined;
  readonly 'in-flight'?: number | undefined;
  readonly duration?: string | undefined;
  readonly masters?: number | undefined;
  readonly 'kill-leader'?: string | undefined;
  readonly 'stop-leader'?: string | undefined;
  readonly kills?: number | undefined;
  readonly secured?: boolean | undefined;
  readonly 'work-dir'?: string | undefined;
  readonly ladder?: string | undefined;
  readonly csv?: string | undefined;
  readonly chart?: string | undefined;
  readonly master?: string | undefined;
  /** Positional arguments before `--`. Any such argument is an error. */
  readonly words: readonly string[];
  readonly masterArgs: readonly string[];
}

export interface EmulationPlan
  extends Pick<EmulationOptions, 'churnMs' | 'durationMs' | 'frameworks' | 'kills' | 'probes' | 'workload'> {
  readonly agents: Omit<EmulationOptions['agents'], 'logLevel' | 'random'>;
  /** Number of masters to start. Undefined when using an existing cluster. */
  readonly masters: number | undefined;
  readonly isSecured: boolean;
}

const FRAMEWORKS = 10;
const TASK_NAMES = ['cpus', 'mem', 'disk'];
const MANAGED_MASTER_FLAGS = ['masters', 'kill-leader', 'stop-leader', 'secured', 'churn', 'work-dir'] as const;
const SWEEP_EXCLUDED_FLAGS = [
  'agents',
  'task-length',
  'tasks',
  'tasks-per-framework',
  'probes',
  'churn',
  'rate',
  'kill-leader',
  'stop-leader',
  'kills',
  'master',
  'csv',
  'chart',
] as const;
/** File descriptors reserved for uses other than connections. */
const RESERVED_FDS = 1_000;
/** Maximum number of connections to one port. Linux allocates ephemeral ports slowly when few remain. */
const MAX_CONNECTIONS = 12_000;

/** Validates the flags and plans one run. `openFiles` is the process's file descriptor limit. */
export function planEmulation(flags: EmulateFlags, openFiles: number, random: Random): EmulationPlan {
  rejectConflictingFlags(flags);
  const { agents: count = 1_000, format = 'protobuf', frameworks = FRAMEWORKS } = flags;
  const masters = flags.master === undefined ? (flags.masters ?? 1) : undefined;
  const agent = resourcesOf('agent-resources', flags['agent-resources'] ?? 'cpus:8;mem:32768');
  const workload = workloadOf(flags, agent, random);
  // With several masters, each agent has a second connection to watch for leader changes.
  const each = (masters ?? flags.master?.split(',').length) === 1 ? 1 : 2;
  const connectionLimit = Math.min(
    MAX_CONNECTIONS,
    Math.floor((openFiles - Math.min(RESERVED_FDS, openFiles / 4) - 2 * frameworks) / each),
  );
  const fewest = Math.ceil(count / Math.max(1, connectionLimit));
  const perConnection = flags['agents-per-connection'] ?? fewest;
  if (connectionLimit < 1 || perConnection < fewest)
    throw new MesoError(
      'BAD_INPUT',
      `this machine supports at most ${formatCount(Math.max(0, connectionLimit))} agent connections`,
      {
        suggestions: [connectionLimit < 1 ? 'fewer --frameworks' : `--agents-per-connection ${fewest}`],
      },
    );
  const hasCountLimit = (workload.tasks ?? flags.kills ?? flags.probes) !== undefined;
  const duration = flags.duration ?? (hasCountLimit ? undefined : '30secs');
  return {
    masters,
    isSecured: flags.secured === true,
    agents: {
      count,
      perConnection,
      resources: agent.toWire(),
      reportsStarting: flags['skip-starting'] !== true,
    },
    frameworks: { count: frameworks, format },
    workload,
    durationMs: duration === undefined ? undefined : durationOf('duration', duration),
    kills: killsOf(flags),
    probes: probesOf(flags, workload),
    churnMs: flags.churn === undefined ? undefined : durationOf('churn', flags.churn),
  };
}

/**
 * Returns one plan per cluster size of `--ladder`. Its duration is that of the idle phase, by default one agent ping
 * interval.
 */
export function planScaleSweep(flags: EmulateFlags, openFiles: number, random: Random): readonly EmulationPlan[] {
  const other = SWEEP_EXCLUDED_FLAGS.find((flag) => flags[flag] !== undefined);
  if (other !== undefined) throw new MesoError('BAD_INPUT', `--ladder and --${other} cannot be used together`);
  if (flags.frameworks === 0)
    throw new MesoError('BAD_INPUT', '--ladder requires at least one framework', {
      suggestions: ['--frameworks 1'],
    });
  return (flags.ladder ?? '').split(',').map((size) => {
    if (!/^[1-9]\d*$/.test(size) || Number(size) > MAX_EMULATED_AGENTS)
      throw new MesoError(
        'BAD_INPUT',
        `--ladder: invalid agent count '${size}': expected 1 to ${MAX_EMULATED_AGENTS}`,
        {
          suggestions: ['--ladder 1000,10000,50000'],
        },
      );
    const own = { agents: Number(size), 'task-length': 'forever', duration: flags.duration ?? '15secs' };
    return planEmulation({ ...flags, ...own }, openFiles, random);
  });
}

function rejectConflictingFlags(flags: EmulateFlags): void {
  const [word] = flags.words;
  if (word !== undefined)
    throw new MesoError('BAD_INPUT', `unexpected argument '${word}'`, { suggestions: ['put master flags after --'] });
  if (flags.masterArgs.some(isHelpFlag))
    throw new MesoError(
      'BAD_INPUT',
      'flags after -- are passed to the masters, which would print their help and exit',
      {
        suggestions: ['mesoctl master start --help', 'mesoctl emulate --help'],
      },
    );
  const managedFlag = MANAGED_MASTER_FLAGS.find((flag) => flags[flag] !== undefined);
  if (flags.master !== undefined && (managedFlag !== undefined || flags.masterArgs.length > 0))
    throw new MesoError(
      'BAD_INPUT',
      `${managedFlag ? `--${managedFlag} is` : 'flags after -- are'} only for masters that this command starts`,
      {
        suggestions: ['omit --master'],
      },
    );
  const [counted, other] = (['tasks', 'tasks-per-framework', 'probes'] as const).filter(
    (flag) => flags[flag] !== undefined,
  );
  if (other !== undefined) throw new MesoError('BAD_INPUT', `--${counted} and --${other} cannot be used together`);
  if (flags.frameworks === 0 && counted !== undefined)
    throw new MesoError('BAD_INPUT', `--${counted} requires at least one framework`, {
      suggestions: ['--frameworks 1'],
    });
}

function killsOf(flags: EmulateFlags): LeaderKillOptions | undefined {
  const { 'kill-leader': kill, kills: count, masters = 1, 'stop-leader': stop } = flags;
  if (kill !== undefined && stop !== undefined)
    throw new MesoError('BAD_INPUT', '--kill-leader and --stop-leader cannot be used together');
  if (kill !== undefined) return { how: 'kill', afterMs: durationOf('kill-leader', kill), count };
  if (stop !== undefined && masters < 3)
    throw new MesoError('BAD_INPUT', '--stop-leader requires at least 3 masters to keep a quorum', {
      suggestions: ['--masters 3'],
    });
  if (stop !== undefined) return { how: 'stop', afterMs: durationOf('stop-leader', stop), count };
  if (count === undefined) return undefined;
  throw new MesoError('BAD_INPUT', '--kills requires --kill-leader or --stop-leader', {
    suggestions: ['--kill-leader 10secs'],
  });
}

/** Plans probe tasks with a third of the mean task length. The Mesos paper uses 30 s tasks and 10 s probes. */
function probesOf({ probes: count }: EmulateFlags, { meanLengthMs }: WorkloadOptions): EmulationPlan['probes'] {
  if (count === undefined) return undefined;
  if (meanLengthMs !== undefined) return { count, lengthMs: Math.round(meanLengthMs / 3) };
  throw new MesoError('BAD_INPUT', '--probes cannot be scheduled when tasks run forever', {
    suggestions: ['--task-length 30secs'],
  });
}

function workloadOf(flags: EmulateFlags, agent: Resources, random: Random): WorkloadOptions {
  const { agents = 1_000, frameworks = FRAMEWORKS, labels = 0, rate, 'task-length': length = '30secs' } = flags;
  const tasksPerFramework = flags['tasks-per-framework'];
  const tasks = flags.tasks ?? (tasksPerFramework && tasksPerFramework * frameworks);
  const task = resourcesOf('task-resources', flags['task-resources'] ?? 'cpus:1;mem:2048');
  const names = task.entries.map(({ kind }) => kind.name);
  if (task.entries.some(({ kind }) => kind.reservations.length > 0))
    throw new MesoError('BAD_INPUT', '--task-resources must not specify a role');
  if (names.some((name) => !TASK_NAMES.includes(name) || task.scalarMilli(name) <= 0))
    throw new MesoError('BAD_INPUT', `--task-resources accepts only positive amounts of ${TASK_NAMES.join(', ')}`);
  const free = agent.unreserved();
  const slots = agents * Math.min(...names.map((name) => Math.floor(free.scalarMilli(name) / task.scalarMilli(name))));
  if (slots === 0 && frameworks > 0)
    throw new MesoError('BAD_INPUT', '--task-resources exceeds the unreserved --agent-resources, so no task fits');
  const mean = length === 'forever' ? undefined : durationOf('task-length', length);
  if (mean === undefined && tasks !== undefined && tasks > slots)
    throw new MesoError('BAD_INPUT', `the agents have capacity for only ${formatCount(slots)} tasks that run forever`, {
      suggestions: ['fewer tasks', 'more --agents', 'smaller --task-resources'],
    });
  return {
    needs: Object.fromEntries(names.map((name) => [name, task.scalarMilli(name)])),
    labels:
      labels === 0
        ? undefined
        : { labels: Array.from({ length: labels }, (_, at) => ({ key: `key${at}`, value: `value${at}` })) },
    lengthMs: () => (mean === undefined ? undefined : sample({ kind: 'normal', mean, sd: mean / 3 }, random)),
    meanLengthMs: mean,
    slots,
    tasksPerOffer: flags['tasks-per-offer'],
    tasksPerFramework,
    tasks,
    rate,
    inFlight: flags['in-flight'] ?? 1_000,
  };
}

function resourcesOf(flag: string, text: string): Resources {
  const resources = Resources.parse(text);
  if (isRejection(resources) || resources.isEmpty)
    throw new MesoError(
      'BAD_INPUT',
      `--${flag}: ${isRejection(resources) ? resources.message : 'no resources specified'}`,
      {
        suggestions: [`--${flag} 'cpus:2;mem:4096'`],
      },
    );
  return resources;
}

function durationOf(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (isRejection(ms) || ms <= 0)
    throw new MesoError('BAD_INPUT', `--${flag}: ${isRejection(ms) ? ms.message : 'must be greater than 0'}`, {
      suggestions: [`--${flag} 30secs`],
    });
  return ms;
}
