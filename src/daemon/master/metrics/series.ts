/** Helpers for per-role and per-framework series, with limited cardinality. */
import type { Labels, Sample } from '../../metrics/exposition.js';

/** Maximum number of roles or frameworks with their own series. The oldest are chosen. */
export const MOST_LISTED = 1_000;

/** A per-entity metric: name suffix, help text and value function. An undefined value omits the sample. */
export type Reading<Thing> = readonly [name: string, help: string, read: (thing: Thing) => number | undefined];

export function* samplesOf<Thing>(
  things: Iterable<Thing>,
  labelsOf: (thing: Thing) => Labels,
  read: (thing: Thing) => number | undefined,
): Generator<Sample, void> {
  for (const thing of things) {
    const value = read(thing);
    if (value !== undefined) yield [labelsOf(thing), value];
  }
}
