/** Draws the steps of a seed. A step selects its object by position, so it stays valid when others are removed. */
import { seededRandom } from '../../../../src/base/random.js';
import type { Revocations } from '../deposed-scheduler.js';
import type { ProjectFile } from './project-file.js';

export type Accident = 'power loss' | 'partition' | 'drain' | 'gone' | 'return';

export interface Step {
  /**
   * A command line or one of the session's events. In a command, $VOLUME, $INSTANCE, $TASK, $AGENT, $BACKUP and $FILE
   * stand for existing objects, and $CURRENT for a volume that is neither outdated nor orphaned.
   */
  readonly do: string;
  /** Selects among those objects. */
  readonly pick?: number | undefined;
  /** The changes to the project's file before the command. */
  readonly edit?: Partial<ProjectFile> | undefined;
  /** The number of changing requests after which the command is interrupted. */
  readonly interruptAfter?: number | undefined;
  /** True if the next step follows before the effects of this one have settled. */
  readonly isDetached?: boolean | undefined;
}

export interface Scenario {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly revocations?: Revocations | undefined;
}

export const PLAIN_FILE: ProjectFile = {
  image: 1,
  volume: 'data',
  hasWal: false,
  isPerInstance: false,
  hasWiki: false,
  hasFiles: false,
  hasBackup: true,
};

const STEPS = 12;

/** `data-accidents.ts` extends these steps. Fixed seeds use them as they are. */
export function basicScenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const chance = (probability: number) => random.next() < probability;
  const oneOf = <T>(...items: readonly T[]) => items[below(items.length)] as T;
  const flag = (text: string, probability: number) => (chance(probability) ? ` ${text}` : '');
  const step = (text: string, more?: Partial<Step>): Step => ({ do: text, pick: below(6), ...more });
  const maybe = (probability: number, text: string) => (chance(probability) ? [step(text)] : []);
  const interruption = () => (chance(0.25) ? { interruptAfter: 1 + below(4) } : {});
  const whileStopped = (...steps: readonly Step[]) => [
    ...maybe(0.9, 'project stop shop'),
    ...steps,
    ...maybe(0.8, 'project start shop'),
  ];
  let image = 1;
  const deploy = () => {
    const edit = {
      ...(chance(0.4) && { image: ++image }),
      ...(chance(0.25) && { volume: oneOf<ProjectFile['volume']>('data', 'other', 'other') }),
      ...(chance(0.25) && { hasWal: chance(0.7) }),
      ...(chance(0.15) && { isPerInstance: chance(0.5) }),
      ...(chance(0.35) && { hasWiki: chance(0.4) }),
      ...(chance(0.1) && { hasFiles: chance(0.5) }),
      ...(chance(0.15) && { hasBackup: chance(0.6) }),
      ...(chance(0.25) && { failing: oneOf<ProjectFile['failing']>('db', 'worker') }),
    };
    const flags = flag('--prune', 0.3) + flag('--no-start', 0.1) + flag('--force', 0.3);
    return step(`project deploy${flags}`, { edit, ...(chance(0.1) && { isDetached: true }) });
  };
  const rollBack = () => oneOf('project rollback shop', 'app rollback shop/db') + flag('--accept-data-risk', 0.4);
  const backUp = () => oneOf('volume backup shop', 'schedule');
  const restore = () => {
    const flags = flag('$BACKUP', 0.25) + flag('--replace', 0.85) + flag('--agent $AGENT', 0.25);
    return step(`volume restore ${oneOf('shop', 'shop', '$INSTANCE')}${flags}`, interruption());
  };
  const importFile = (pick = below(6)) => {
    const flags = oneOf(' --replace', ` --agent $AGENT${flag('--replace', 0.3)}${flag('--finish', 0.5)}`);
    return step(`volume import $VOLUME $FILE${flags}`, { pick, ...interruption() });
  };
  const exportAndImport = (pick = below(6)) => [
    step('volume export $VOLUME $FILE', { pick }),
    ...(chance(0.3) ? [step('project start shop'), step('project stop shop')] : []),
    importFile(pick),
  ];
  const upgrade = () => [step('project deploy', { edit: ++image % 3 === 0 ? { volume: 'other' } : { image } })];
  const interruptedUpdate = () => {
    const edit = { image: ++image, ...(chance(0.7) && { failing: 'db' as const }) };
    const control = () => oneOf('app pause shop/db', 'app resume shop/db', 'app abort shop/db', 'project abort shop');
    return [
      ...(chance(0.4) ? [step('project deploy', { edit: { pauses: true } })] : []),
      ...maybe(0.5, 'app scale shop/db 2'),
      step(oneOf('app set shop/db', 'project deploy'), { edit, ...(chance(0.6) && { isDetached: true }) }),
      step(control()),
      step(oneOf(control(), rollBack(), 'task kill $TASK', 'takeover', `app scale shop/db ${1 + below(2)}`)),
    ];
  };
  const recover = () => [step('project deploy --no-start'), step('volume restore shop'), step('project start shop')];
  const kinds: readonly (readonly [weight: number, draw: () => readonly Step[]])[] = [
    [7, () => [deploy(), ...maybe(0.3, rollBack()), ...maybe(0.3, backUp())]],
    [2, () => [step(rollBack())]],
    [3, () => [step(oneOf('project stop shop', 'project start shop', 'project restart shop', 'app restart shop/db'))]],
    [1, () => [step(oneOf(`project delete shop${flag('--volumes', 0.4)}`, 'app delete shop/db')), deploy()]],
    [2, () => [...maybe(0.3, 'project stop shop'), step(`app scale shop/db ${below(3)}`), ...maybe(0.3, 'schedule')]],
    [1, () => [step('app scale shop/db 2'), step('task kill $TASK'), ...maybe(0.7, 'app scale shop/db 1')]],
    [1, () => [step('task kill $TASK')]],
    [1, () => [step('app wipe $INSTANCE')]],
    [1, () => whileStopped(step('volume delete $INSTANCE'))],
    [2, () => whileStopped(...exportAndImport())],
    [1, () => [oneOf(importFile(), restore(), step('volume delete $INSTANCE'))]],
    [4, () => [step(backUp())]],
    [3, () => whileStopped(restore())],
    [1, () => [step('erase'), step(backUp()), step(backUp())]],
    [4, () => [step(oneOf<Accident>('power loss', 'partition', 'drain', 'gone', 'gone')), ...maybe(0.3, 'return')]],
    [3, () => [step('return')]],
    [2, () => [step('takeover')]],
    [1, () => [step('snapshot'), ...oneOf(upgrade(), whileStopped(...exportAndImport())), step('snapshot restore')]],
    [1, () => [step(oneOf('rebuild', 'project delete shop --volumes')), ...recover()]],
  ];
  const draws = kinds.flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
  const kind = oneOf('shared', 'shared', 'per-instance', 'per-instance', 'adopted');
  const edit = {
    ...(kind === 'per-instance' && { isPerInstance: true }),
    ...(chance(0.35) && { hasWal: true }),
    ...(chance(0.3) && { hasWiki: true }),
    ...(chance(0.15) && { hasFiles: true }),
  };
  const steps =
    kind === 'adopted' ? [step('app deploy', { edit }), step('project deploy')] : [step('project deploy', { edit })];
  steps.push(...maybe(0.6, backUp()));
  while (steps.length < STEPS) steps.push(...oneOf(...draws)());
  if (chance(0.25)) steps.push(...interruptedUpdate(), ...oneOf(...draws)());
  return { seed, steps };
}
