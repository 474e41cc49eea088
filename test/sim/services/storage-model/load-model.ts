/** Bundles the model with a private copy of the product. */
import { join } from 'node:path';
import type { SourceChange } from '../../../harness/planted.js';
import { bundleModel } from '../bundle-model.js';
import { shrink } from '../data-model/check-seed.js';
import type { Scenario } from './scenario.js';
import type { Outcome } from './session.js';

/** Plays a scenario, with at most one of the planted bugs switched on. */
export type Play = (scenario: Scenario, bug?: SourceChange) => Promise<Outcome>;

export function loadModel(bugs: readonly SourceChange[] = []): Promise<Play> {
  return bundleModel(join(import.meta.dirname, 'session.ts'), bugs);
}

/** Shrinks a failing scenario, and returns its transcript and its steps. */
export async function explainFailure(play: Play, scenario: Scenario, failure: string): Promise<string> {
  const shortest = await shrink(play, scenario, failure);
  const { error, transcript } = await play(shortest);
  return [...transcript, error?.stack, JSON.stringify(shortest)].join('\n');
}
