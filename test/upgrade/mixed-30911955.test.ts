/**
 * A cluster of release 30911955 and today's build under a stream of tasks, with apps, a job and a rollout in progress.
 *
 * @duration 60s
 */
import { declareMixedReleaseTests } from './mixed-releases.js';
import { RELEASE_0_2 } from './released.js';

declareMixedReleaseTests(RELEASE_0_2);
