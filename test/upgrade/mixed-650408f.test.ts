/**
 * A cluster of release 650408f and today's build under a stream of tasks.
 *
 * @duration 60s
 */
import { declareMixedReleaseTests } from './mixed-releases.js';
import { RELEASE_0_1 } from './released.js';

declareMixedReleaseTests(RELEASE_0_1);
