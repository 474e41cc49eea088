/**
 * A secured cluster of release 84104da84 is upgraded one daemon at a time. In addition to the content of the other rolling
 * upgrades, it has a team, a pushed image and a project with a shared volume. Every step checks that each task is still the
 * same process.
 */
import { RELEASE_0_3 } from './released.js';
import { buildBeforeAll, declareUpgradeWithProject, describeRollingUpgrade } from './rolling-upgrade.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_3), declareUpgradeWithProject);
