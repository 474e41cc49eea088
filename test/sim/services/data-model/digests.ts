/** Digests of what the scheduler does in a scenario. A refactoring must leave them unchanged. */
import { createHash, type Hash } from 'node:crypto';
import type { SourceChange } from '../../../harness/planted.js';
import { scenarioOf } from './data-accidents.js';
import type { Play } from './load-model.js';

/** The id of a backup, which does not come from the seed. */
const RANDOM_ID = /\b[0-9a-f]{8}\b/g;

/**
 * Returns a line for each step of the seed, and one for its end: the seed, the step, a digest of all writes to the store
 * so far, and a digest of all other effects. The last line also covers the commands' output and the outcome.
 *
 * A record is hashed as the JSON that the store encodes, so the order of its keys counts too.
 */
export async function digestSeed(play: Play, seed: number, bug?: SourceChange): Promise<readonly string[]> {
  const writes = createHash('sha256');
  const others = createHash('sha256');
  const lines: string[] = [];
  const addLine = (step: number | string) => lines.push(`${seed} ${step} ${shorten(writes)} ${shorten(others)}`);
  const { failure = 'passed', transcript } = await play(
    {
      ...scenarioOf(seed),
      onEffect: (effect) => (effect.type === 'persist' ? writes : others).update(JSON.stringify(effect)),
      onStep: () => addLine(lines.length + 1),
    },
    bug,
  );
  others.update([...transcript, failure].join('\n').replaceAll(RANDOM_ID, 'ID'));
  addLine('end');
  return lines;
}

function shorten(hash: Hash): string {
  return hash.copy().digest('hex').slice(0, 16);
}
