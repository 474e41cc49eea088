/** The allocator against its reference with 150 to 300 roles or frameworks. The long form draws new seeds for 20 minutes. */
import { randomInt } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'vitest';
import { isLong, soakDurationMs } from '../../harness/long.js';
import { testSeed } from '../../harness/seed.js';
import { CROWD_SEARCHES } from '../../reference/crowd-searches.js';
import { findViolation } from '../../reference/trial.js';

const searches = Object.entries(CROWD_SEARCHES);
const SOAK_MS = isLong ? soakDurationMs('20m') / searches.length : 0;

describe('the allocator with many roles or frameworks', () => {
  it.for(searches)('%s', { timeout: SOAK_MS + 15 * 60_000 }, async ([, search], { signal }) => {
    const endMs = performance.now() + SOAK_MS;
    let seed = isLong ? randomInt(2 ** 30) : testSeed();
    do {
      const violation = await findViolation({ ...search, seed });
      if (violation !== undefined)
        throw new Error(`${violation}\nTo repeat it: MESOCTL_SEED=${seed} npm run test:system -- crowds.slow`);
      seed += 1;
      // The worker can only receive a cancellation between two searches.
      await setImmediate(undefined, { signal });
    } while (performance.now() < endMs);
  });
});
