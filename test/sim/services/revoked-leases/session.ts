/** Plays one seed of the models that have no bundle of their own. */
import { Chaos } from '../chaos.js';
import type { Revocations } from '../deposed-scheduler.js';
import { APP_MODEL, type Model, RELEASE_MODEL } from '../operator/find-violation.js';
import { VolumeChaos } from '../volume-chaos.js';

export interface Scenario {
  readonly model: 'apps' | 'operator' | 'pods' | 'releases' | 'volumes';
  readonly seed: number;
  readonly revocations?: Revocations | undefined;
}

export interface Outcome {
  readonly error?: Error | undefined;
}

export async function play({ model, revocations, seed }: Scenario): Promise<Outcome> {
  if (model === 'operator' || model === 'releases') {
    const { play: playSteps, scenarioOf }: Model = model === 'operator' ? APP_MODEL : RELEASE_MODEL;
    return { error: await playSteps(scenarioOf(seed), { revocations }) };
  }
  try {
    if (model === 'volumes') new VolumeChaos(seed, { revocations }).run();
    else new Chaos({ seed, hasPods: model === 'pods', world: { revocations } }).run();
    return {};
  } catch (error) {
    return { error: error as Error };
  }
}
