/** Adds to a scenario the accidents in which a disk or a definition goes back in time, and protects its volumes. */
import { seededRandom } from '../../../../src/base/random.js';
import { basicScenarioOf, type Scenario, type Step } from './scenario.js';

/** A third of the seeds stay basic. The accidents have their own random numbers, so the basic steps do not depend on them. */
export function scenarioOf(seed: number): Scenario {
  const basic = basicScenarioOf(seed);
  const random = seededRandom(seed ^ 0x5bd1e995);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const chance = (probability: number) => random.next() < probability;
  const oneOf = <T>(...items: readonly T[]) => items[below(items.length)] as T;
  const step = (text: string, more?: Partial<Step>): Step => ({ do: text, pick: below(6), ...more });
  const maybe = (probability: number, text: string) => (chance(probability) ? [step(text)] : []);
  if (chance(1 / 3)) return basic;
  const isProtected = chance(0.5);
  const whileStopped = (...lines: readonly string[]) =>
    ['project stop shop', ...lines, 'project start shop'].map((line) => ({ do: line }));
  const reaction = () =>
    oneOf<readonly Step[]>(
      [],
      [step(oneOf('takeover', 'project restart shop', 'volume backup shop', 'schedule'))],
      [step(oneOf('project start shop --accept-data-risk', 'app restart shop/db --accept-data-risk'))],
      whileStopped('volume restore shop --replace'),
    );
  const move = () => whileStopped('volume export $CURRENT $FILE', 'volume import $CURRENT $FILE --agent $AGENT');
  const accidents: readonly (() => readonly Step[])[] = [
    () => [
      step('disk snapshot'),
      step(oneOf('app restart shop/db', 'volume backup shop', 'schedule', 'project stop shop')),
      step('older disk'),
      ...reaction(),
    ],
    () => [step(oneOf('disk snapshot', 'older disk'))],
    () => [...maybe(0.5, 'volume backup shop'), step('erase'), ...reaction()],
    () => [
      step('project deploy --accept-data-risk', { edit: { volume: oneOf('data', 'other', 'other') } }),
      step('earlier file'),
    ],
    () => [step('earlier file')],
    () => [step('snapshot'), ...move(), ...move(), step('snapshot restore')],
  ];
  const steps = basic.steps.map((one, at) => {
    if (!isProtected) return one;
    if (at === 0) return { ...one, edit: { ...one.edit, isProtected } };
    return one.do.startsWith('project deploy') && chance(0.4) ? { ...one, do: `${one.do} --accept-data-risk` } : one;
  });
  for (let count = 1 + below(3); count > 0; count--)
    steps.splice(2 + below(steps.length - 1), 0, ...oneOf(...accidents)());
  return { seed, steps };
}
