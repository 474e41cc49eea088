/** Simulates one seed of a Raft cluster under faults. */
import { Cluster, type Report } from './cluster.js';

const STEPS = 20_000;
/** All but about one seed in a hundred reach these counts. A seed that does not is weak: it has checked too little. */
const MIN_COUNTS = { faults: 20, elections: 3, commits: 100 } as const;

export interface SeedOutcome {
  readonly seed: number;
  readonly report?: Report;
  /** The violated invariant, and the command that repeats the seed. */
  readonly failure?: string;
  readonly isWeak?: boolean;
}

export function simulateSeed(seed: number): SeedOutcome {
  try {
    const report = new Cluster({ seed, steps: STEPS }).run();
    const names = Object.keys(MIN_COUNTS) as (keyof typeof MIN_COUNTS)[];
    return { seed, report, isWeak: names.some((name) => report[name] < MIN_COUNTS[name]) };
  } catch (error) {
    const cause = error instanceof Error ? error.stack : String(error);
    return { seed, failure: `${cause}\nTo repeat it: MESOCTL_SEED=${seed} npm test -- test/sim/raft.test.ts` };
  }
}
