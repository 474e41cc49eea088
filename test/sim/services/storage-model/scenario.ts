/** Draws the cluster and the steps of a scenario from a seed. */
import { seededRandom } from '../../../../src/base/random.js';
import type { Revocations } from '../deposed-scheduler.js';
import { type Settings, SIZE, WORKLOADS, type Workload } from './definitions.js';
import type { PluginFault } from './machine.js';
import type { ClusterOptions } from './storage-cluster.js';

export type WorkloadAction = 'delete' | 'deploy' | 'run job' | 'start' | 'stop' | 'task crash' | 'wipe';
export type MachineAction =
  | PluginFault
  | 'agent gone'
  | 'drain'
  | 'evacuate'
  | 'heal'
  | 'maintenance'
  | 'partition'
  | 'power cut'
  | 'power-off'
  | 'reactivate';
type ClusterAction = 'crash' | 'election' | 'full quota' | 'outage' | 'restore' | 'snapshot' | 'takeover';

export interface Step {
  readonly do: ClusterAction | MachineAction | WorkloadAction;
  /** Selects the workload or the machine among those to which the action applies. */
  readonly pick?: number;
  readonly edit?: Settings;
  /** The seconds until the next step. */
  readonly wait?: number;
}

export interface Scenario {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly revocations?: Revocations | undefined;
}

const STEPS = 14;
const HOSTS = ['m1', 'm2', 'm3', 'm4'];

function drawsOf(seed: number) {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  return {
    below,
    chance: (probability: number) => random.next() < probability,
    oneOf: <const T>(...items: readonly T[]) => items[below(items.length)] as T,
  };
}

/** Returns what stays the same while a scenario shrinks. Each zone has room for all workloads. */
export function setupOf(seed: number): ClusterOptions & { readonly workloads: ReadonlyMap<Workload, Settings> } {
  const { chance, oneOf } = drawsOf(-seed);
  const provider = oneOf('fencing', 'fencing', 'fencing', 'lenient', 'nfs');
  const hasZones = chance(0.3);
  const names = new Set([oneOf(...WORKLOADS), ...(chance(0.3) ? [oneOf(...WORKLOADS)] : [])]);
  const hosts = hasZones ? HOSTS : HOSTS.slice(0, oneOf(2, 3));
  return {
    seed,
    provider,
    machines: Object.fromEntries(hosts.map((host, i) => [host, { cpus: 6, zone: hasZones && i > 1 ? 'b' : 'a' }])),
    workloads: new Map([...names].map((name) => [name, chance(0.25) ? { second: 'logs' } : {}])),
    failsOver: provider === 'fencing' && chance(0.6),
  };
}

export function scenarioOf(seed: number): Scenario {
  const { below, chance, oneOf } = drawsOf(seed);
  // Most steps interrupt what the previous one has begun.
  const pause = () => oneOf(below(10) / 10, below(40) / 10, below(40) / 10, below(15), 40);
  const step = (action: Step['do'], wait = pause()): Step => ({ do: action, pick: below(12), wait });
  const maybe = (probability: number, draw: () => Step) => (chance(probability) ? [draw()] : []);
  let [version, growths] = [1, 0];
  const update = (): Step => {
    const edit = oneOf<() => Settings>(
      () => ({ version: ++version }),
      () => ({ cpus: oneOf(0.25, 0.5, 1) }),
      () => ({ size: SIZE + 100 * ++growths }),
      () => ({ avoids: oneOf(undefined, 'm1', 'm2') }),
    )();
    return { ...step('deploy'), edit };
  };
  const takeover = () => step(oneOf('takeover', 'crash', 'election'));
  const loss = (wait?: number) => step(oneOf('partition', 'partition', 'power cut'), wait);
  const pluginFault = () => step(oneOf('empty disk', 'hanging mount', 'hanging unmount', 'refused mount', 'outage'));
  const accident = () => oneOf(takeover, takeover, loss, pluginFault, () => step('task crash'))();
  const move = () => step(oneOf('evacuate', 'evacuate', 'drain', 'maintenance'));
  const proof = () => oneOf([step('power-off')], [step('agent gone')], [step('agent gone'), step('power-off')], []);
  const kinds: readonly (readonly [weight: number, draw: () => readonly Step[]])[] = [
    [5, () => [move(), ...maybe(0.6, accident), ...maybe(0.8, () => step('reactivate'))]],
    [4, () => [loss(75 + below(6)), ...proof(), ...maybe(0.4, accident), ...maybe(0.8, () => step('heal'))]],
    [2, () => [move(), loss(75 + below(6)), ...proof(), step('heal'), step('reactivate')]],
    [2, () => [loss(), ...maybe(0.3, () => step(oneOf('agent gone', 'power-off'))), step('heal')]],
    [3, () => [update(), ...maybe(0.5, accident)]],
    [2, () => [pluginFault(), oneOf(move, update)(), ...maybe(0.4, accident), step('heal'), step('reactivate')]],
    [1, () => [step('full quota', 0), update(), ...maybe(0.5, move)]],
    [1, () => [step('stop'), oneOf(move, loss)(), step('start')]],
    [1, () => [step('run job'), oneOf(move, loss, update)()]],
    [2, () => [step(oneOf('wipe', 'delete')), ...maybe(0.5, accident), step('deploy')]],
    [1, () => [step('snapshot'), oneOf(move, update)(), step('reactivate'), step('restore')]],
    [1, () => [accident()]],
  ];
  const draws = kinds.flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
  const steps: Step[] = [step('deploy', chance(0.7) ? 20 : pause())];
  while (steps.length < STEPS) steps.push(...oneOf(...draws)());
  return { seed, steps };
}
