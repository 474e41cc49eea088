/** Runs a seed, and shrinks its scenario if it fails. */
import { scenarioOf } from './data-accidents.js';
import type { Play } from './load-model.js';

interface EditingStep {
  readonly edit?: object | undefined;
}

interface Sequence<Step> {
  readonly seed: number;
  readonly steps: readonly Step[];
}

/** Returns what the seed has covered. Rejects with the shortest sequence found that fails in the same way. */
export async function checkSeed(play: Play, seed: number, draw = scenarioOf): Promise<ReadonlySet<string>> {
  const { covered, failure } = await play(draw(seed));
  if (failure === undefined) return covered;
  const scenario = await shrink(play, draw(seed), failure);
  const { error, transcript } = await play(scenario);
  const repeat = `To repeat it: MESOCTL_SEED=${seed} MESOCTL_SEEDS=1 npm test -- data-model.slow`;
  const lines = [
    `Seed ${seed} breaks "${failure}": ${error?.message}`,
    ...transcript,
    JSON.stringify(scenario),
    draw === scenarioOf ? repeat : '',
  ];
  throw new Error(lines.join('\n'), { cause: error });
}

/** Removes steps and edits while the sequence still has this failure. */
export async function shrink<Step extends EditingStep>(
  play: (sequence: Sequence<Step>) => Promise<{ readonly failure?: string }>,
  { seed, steps }: Sequence<Step>,
  failure: string,
): Promise<Sequence<Step>> {
  let shortest = steps;
  for (let end = steps.length; end > 1; end -= 4) {
    const candidate = [...shortest.slice(0, Math.max(1, end - 4)), ...shortest.slice(end)];
    if ((await play({ seed, steps: candidate })).failure === failure) shortest = candidate;
  }
  for (let before: typeof steps = []; before !== shortest;) {
    before = shortest;
    for (let at = shortest.length - 1; at >= 0; at--)
      for (const simpler of simplificationsOf(shortest[at] as Step)) {
        const candidate = shortest.toSpliced(at, 1, ...simpler);
        if ((await play({ seed, steps: candidate })).failure !== failure) continue;
        shortest = candidate;
        break;
      }
  }
  return { seed, steps: shortest };
}

/** Yields replacements for a step: nothing, and then the step without one of its edits. */
function* simplificationsOf<Step extends EditingStep>(step: Step): Generator<readonly Step[]> {
  yield [];
  const edits = Object.entries(step.edit ?? {});
  for (const at of edits.keys()) yield [{ ...step, edit: Object.fromEntries(edits.toSpliced(at, 1)) }];
}
