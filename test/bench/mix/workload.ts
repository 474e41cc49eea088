/** Generates the apps and runs of the mix from a seed. README.md describes the mix. */
import { type Random, seededRandom } from '../../../src/base/random.js';
import { GPU_MODELS, MB_PER_CPU, MEAN_CPUS, MEAN_GPUS } from './machines.js';

export interface MixSize {
  readonly agents: number;
  readonly apps: number;
  /** The factor for the instances of each app. */
  readonly scale: number;
  readonly httpPercent: number;
  readonly roles: number;
  readonly seed: number;
}

export interface AppDocument {
  readonly name: string;
  readonly instances: number | 'all';
  readonly [key: string]: unknown;
}

/** Pairs of a size and its percentage. */
type Sizes = readonly (readonly [number, number])[];
const APP_SIZES: Sizes = [
  [1, 60],
  [4, 30],
  [25, 9],
  [300, 1],
];
const RUN_SIZES: Sizes = [
  [1, 70],
  [60, 22],
  [1000, 8],
];
const PROFILES = 200;
/** A dependent run waits for the run that was submitted this many runs earlier. */
const PARENT_DISTANCE = 10;
const UTILIZATION = 0.8;
const MEAN_TASK_SECONDS = 30;
/** Every app fits the smallest agent. With few instances for each agent, the cluster therefore stays emptier. */
const MAX_APP_CPUS = 15;
const BATCH_CPUS = 2;
const EVERYWHERE_APPS = 3;
const OVERSIZED_APPS = 20;

const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const roleOf = ({ roles }: MixSize, number: number) => `role${number % roles}`;
const needs = (cpus: number) => ({ cpus: Number(cpus.toFixed(3)), mem: `${Math.ceil(cpus * MB_PER_CPU * 0.9)}M` });

/** Yields the sizes in random order. Each hundred has the exact percentages, so that totals vary little with the seed. */
function* drawSizes(sizes: Sizes, random: Random): Generator<number, never> {
  for (;;) {
    const left = sizes.flatMap(([size, percent]) => times(percent, () => size));
    while (left.length > 0) yield* left.splice(Math.floor(random.next() * left.length), 1);
  }
}

/** Returns an app without a port. The apps that phases add have none, so that the default service ports suffice. */
export function plainApp(
  size: MixSize,
  prefix: string,
  number: number,
  instances: number | 'all',
  cpus: number,
): AppDocument {
  const name = `${prefix}${number}`;
  const env = Object.fromEntries(times(20, (at) => [`SETTING_${at}`, `${name}-${at}`.padEnd(30, 'x')]));
  const spread = instances === 'all' ? undefined : 'hostname';
  return {
    kind: 'app',
    name,
    role: roleOf(size, number),
    cmd: 'serve',
    instances,
    ...needs(cpus),
    env,
    spread,
    health: { cmd: 'true' },
  };
}

function batchTasksPerSecond({ agents }: MixSize): number {
  return 200 * Math.min(1, agents / 4000);
}

/** Returns the apps. Their sizes are chosen so that they fill 80% of the CPUs together with the batch tasks. */
export function generateApps(size: MixSize): Record<'everywhere' | 'ordinary' | 'oversized', AppDocument[]> {
  const random = seededRandom(size.seed);
  const sizes = drawSizes(APP_SIZES, random);
  const drafts = times(size.apps - EVERYWHERE_APPS - OVERSIZED_APPS, () => {
    const base = sizes.next().value;
    const profile = Math.floor(random.next() * PROFILES);
    const instances = Math.max(1, Math.floor(base * size.scale + random.next()));
    // Only the 90% of the apps that are small have volumes.
    const hasVolume = base <= 4 && random.next() < 0.05 / 0.9;
    return { instances, profile, hasVolume, weight: 8 ** (profile / PROFILES) };
  });
  const cpus = UTILIZATION * MEAN_CPUS * size.agents - batchTasksPerSecond(size) * MEAN_TASK_SECONDS * BATCH_CPUS;
  const unit = cpus / drafts.reduce((sum, { instances, weight }) => sum + instances * weight, 0);
  const ports = { http: 0 };
  // The backoff is constant, because the seeded failures of thousands of instances would raise it to minutes.
  const marathon = { backoffFactor: 1 };
  return {
    everywhere: times(EVERYWHERE_APPS, (at) => ({ ...plainApp(size, 'everywhere', at, 'all', 0.05), ports, marathon })),
    oversized: times(OVERSIZED_APPS, (at) => ({ ...plainApp(size, 'oversized', at, 1, 128 + at), ports })),
    ordinary: drafts.map(({ hasVolume, instances, profile, weight }, at) => ({
      ...plainApp(size, 'app', at, instances, Math.min(unit * weight, MAX_APP_CPUS)),
      role: roleOf(size, profile),
      ports,
      ...(random.next() * 100 < size.httpPercent && { health: { http: '/health' } }),
      ...(Math.floor(profile / 10) % 10 === 5 && { spread: ['hostname', '@zone'] }),
      ...(hasVolume && { volumes: { data: '1G' } }),
    })),
  };
}

/** Returns apps of low priority that need 40% of the cluster, which is twice what is free. */
export function generateOverload(size: MixSize): AppDocument[] {
  const [apps, cpus] = [100, 12];
  const instances = Math.ceil((2 * (1 - UTILIZATION) * MEAN_CPUS * size.agents) / apps / cpus);
  return times(apps, (at) => ({ ...plainApp(size, 'overload', at, instances, cpus), priority: 10 }));
}

/** Yields the requests that submit runs, each with its time in seconds. The names of all jobs begin with `job`. */
export function* generateRuns(size: MixSize): Generator<readonly [number, object]> {
  const random = seededRandom(size.seed + 1);
  const sizes = drawSizes(RUN_SIZES, random);
  const gapSeconds =
    RUN_SIZES.reduce((sum, [tasks, percent]) => sum + (tasks * percent) / 100, 0) / batchTasksPerSecond(size);
  const job = (kind: string, number: number, seconds: number, keys: object) => ({
    document: {
      kind: 'job',
      name: `job${kind}${number}`,
      role: roleOf(size, number),
      cmd: `sleep ${seconds.toFixed(1)}`,
      timeout: `${Math.ceil(4 * seconds) + 600}s`,
      retries: 3,
      ...needs(BATCH_CPUS),
      ...keys,
    },
  });
  for (let number = 0, minute = 0; ; number++) {
    const atSeconds = number * gapSeconds;
    if (atSeconds >= 60 * minute) {
      // The three arrays need one and a half times the GPUs. One of them requires a model.
      const gpus = { gpus: 4, array: `1-${Math.ceil((size.agents * MEAN_GPUS) / 8)}` };
      for (const [at, where] of [{ gpu: GPU_MODELS[minute % GPU_MODELS.length] }, undefined, undefined].entries())
        yield [atSeconds, job('gpu', 3 * minute + at, 60, { ...gpus, where })];
      yield [atSeconds, job('gang', minute++, 30, { nodes: 16, ...needs(8) })];
    }
    const tasks = sizes.next().value;
    // This is a Pareto distribution with shape 1.5, whose mean is three times its minimum.
    const seconds = MEAN_TASK_SECONDS / 3 / (1 - random.next()) ** (1 / 1.5);
    const after =
      number >= PARENT_DISTANCE && random.next() < 0.5 ? [{ job: `job${number - PARENT_DISTANCE}` }] : undefined;
    yield [atSeconds, { ...job('', number, seconds, tasks > 1 ? { array: `1-${tasks}` } : {}), after }];
  }
}
