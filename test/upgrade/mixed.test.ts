/**
 * A cluster of a release and today's build under a stream of tasks. The short form takes only the newest release; the
 * rolling upgrade tests cover every release.
 */
import { describe } from 'vitest';
import { isLong } from '../harness/long.js';
import { declareMixedReleaseTests } from './mixed-releases.js';
import { RELEASES } from './released.js';

for (const release of isLong ? RELEASES : RELEASES.slice(-1))
  describe(`release ${release.commit}`, () => declareMixedReleaseTests(release));
