/** Draws the steps of a seed. Any step may be removed, because each chooses its object when it is played. */
import { seededRandom } from '../../../../src/base/random.js';
import type { Revocations } from '../deposed-scheduler.js';
import type { Fault } from './member-cluster.js';
import { type ProjectFile, SERVICES } from './project-file.js';

export type Action =
  | Fault
  | 'heal'
  | 'takeover'
  | `crash before ${'accept' | 'kill' | 'scopes-changed'}`
  | 'task crash'
  | 'sick member'
  | 'switchover'
  | 'deploy'
  | `project ${'abort' | 'restart' | 'rollback' | 'start' | 'stop'}`
  | `app ${'restart' | 'rollback' | 'scale'}`
  | 'drain'
  | 'drain --now'
  | 'reactivate'
  | 'agent gone'
  | 'delete lost volumes'
  | 'delete a spare'
  | 'move'
  | 'backup'
  | 'restore'
  | 'restore lost volumes'
  | 'rebuild'
  | 'snapshot'
  | 'snapshot restore'
  /** Ends all faults, and expects a healthy project. Every scenario ends with that too. */
  | 'recover';

export interface Step {
  readonly do: Action;
  /** Selects the machine, service, task or volume. */
  readonly pick?: number;
  /** The changes to the project's file before a deployment. */
  readonly edit?: Partial<ProjectFile>;
  /** The seconds until the next step. */
  readonly wait?: number;
}

export interface Scenario {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly revocations?: Revocations | undefined;
}

const STEPS = 5;
const FAULTS: readonly Fault[] = ['power cut', 'power cut', 'partition', 'hidden machine', 'agent crash'];

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const chance = (probability: number) => random.next() < probability;
  const oneOf = <const T>(...items: readonly T[]) => items[below(items.length)] as T;
  const step = (action: Action, wait: number = oneOf(0, 1, 1, 2, 3, 5, 20, 100)): Step => ({
    do: action,
    pick: below(24),
    wait,
  });
  const maybe = (probability: number, draw: () => Step) => (chance(probability) ? [draw()] : []);
  let version = 1;
  const breakOne = () => (chance(0.5) ? { crashing: oneOf(...SERVICES) } : { hanging: oneOf(...SERVICES) });
  const deploy = (): Step => {
    const edit = {
      ...(chance(0.75) && { dbVersion: ++version }),
      ...(chance(0.5) && { etcdVersion: ++version }),
      ...(chance(0.2) && { [oneOf(...SERVICES)]: 1 + below(4) }),
      ...(chance(0.2) && breakOne()),
    };
    return { ...step('deploy'), edit };
  };
  const update = () => (chance(0.65) ? deploy() : step(oneOf('app restart', 'project restart')));
  const fault = () => step(oneOf(...FAULTS), chance(0.1) ? 700 : undefined);
  const longFault = () => step(oneOf(...FAULTS), 100);
  const shrinkAndGrow = (service: number) => [
    { ...step('app scale'), pick: service },
    step('delete a spare'),
    { ...step('app scale'), pick: service + oneOf(4, 6) },
  ];
  const takeover = () =>
    step(oneOf('takeover', 'takeover', `crash before ${oneOf('accept', 'kill', 'scopes-changed')}`));
  const accident = () => oneOf(fault, fault, takeover, () => step(oneOf('task crash', 'sick member', 'switchover')))();
  const replace = () => [...maybe(0.6, fault), step('agent gone'), ...maybe(0.8, () => step('delete lost volumes'))];
  const move = () => [step(oneOf('project stop', 'drain'), 8), step('move'), ...maybe(0.3, takeover)];
  const resume = () => [step('project start', 0), step('reactivate')];
  const restore = () => [step('project stop', 8), step('restore'), ...maybe(0.3, takeover), step('project start')];
  const kinds: readonly (readonly [weight: number, draw: () => readonly Step[]])[] = [
    [6, () => [...maybe(0.3, accident), update(), ...maybe(0.6, accident)]],
    [2, () => [update(), step(oneOf('project rollback', 'app rollback', 'project abort'))]],
    [4, () => [fault(), ...maybe(0.4, takeover), ...maybe(0.6, () => step('heal'))]],
    [3, () => [accident()]],
    [2, () => [longFault(), oneOf(update, () => step('drain'))(), step('heal')]],
    [1, () => [oneOf(fault, () => step('sick member'))(), step('drain', 150)]],
    [1, () => [longFault(), ...shrinkAndGrow(below(2))]],
    [
      3,
      () => [...maybe(0.4, accident), step('drain'), ...maybe(0.4, accident), ...maybe(0.5, () => step('reactivate'))],
    ],
    [2, () => [step('drain', 0), step('drain'), ...maybe(0.4, accident), step('reactivate')]],
    [2, () => oneOf([update(), step('drain')], [step('drain'), update()])],
    [1, () => [step(oneOf('drain --now', 'project stop')), ...maybe(0.5, accident), ...resume()]],
    [3, () => [step('app scale'), ...maybe(0.3, () => step('delete a spare')), ...maybe(0.5, () => step('app scale'))]],
    [2, replace],
    [2, () => [...move(), ...resume()]],
    [
      1,
      () => [
        step('snapshot'),
        ...oneOf(
          () => [update()],
          () => [step('app scale')],
          replace,
          move,
        )(),
        step('snapshot restore'),
      ],
    ],
  ];
  const draws = kinds.flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
  const edit = { ...(chance(0.25) && { [oneOf(...SERVICES)]: oneOf(2, 4) }), ...(chance(0.06) && breakOne()) };
  const steps: Step[] = [{ do: 'deploy', edit, wait: chance(0.9) ? 70 : below(4) }];
  while (steps.length < STEPS) steps.push(...oneOf(...draws)());
  const afterBackup = [restore, () => [step('rebuild')], () => [step('agent gone'), step('restore lost volumes')]];
  if (chance(0.1)) steps.push(step('recover', 0), step('backup', 0), ...oneOf(...afterBackup)());
  return { seed, steps };
}
