/** The random searches on crowded clusters, which test/unit/offers/crowds.slow.test.ts runs. */
import { CROWD, crowds, INTERRUPTED_CROWD } from './events.js';
import type { Search } from './trial.js';

/** No name is excluded from shares: without cpus or mem, another total changes the order of hardly anybody. */
function optionsOf(seed: number, choices: readonly string[]): string {
  return `seed=${seed} ${choices[seed % choices.length]}`.trim();
}

/** None is shrunk: one try takes about a second, and shrinking takes thousands. */
export const CROWD_SEARCHES = {
  'decides as the reference does': {
    sequences: crowds(CROWD),
    runs: 6,
    shrinks: false,
    terms: (budget, seed) => ({
      budget,
      compares: 'offers',
      judges: false,
      options: optionsOf(seed, ['', '', 'fraction=0.5', 'bound=2']),
    }),
  },
  'keeps every law when events come between the slices of a run': {
    sequences: crowds(INTERRUPTED_CROWD),
    runs: 2,
    shrinks: false,
    terms: (_, seed) => ({
      compares: 'roles',
      judges: true,
      options: optionsOf(seed, ['', 'sorter=random', 'bound=2', 'fraction=0.5']),
    }),
  },
} satisfies Record<string, Search>;
