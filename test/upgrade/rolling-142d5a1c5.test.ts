/**
 * A secured cluster of release 142d5a1c5 is upgraded one daemon at a time. In addition to the content of the other rolling
 * upgrades, it has a secret and a route. Every step checks that each task is still the same process.
 *
 * @duration 120s
 */
import { expect } from 'vitest';
import { RELEASE_0_2_SECRETS } from './released.js';
import {
  buildBeforeAll,
  describeRollingUpgrade,
  downgradeAndUpgrade,
  followersOf,
  upgradeAgents,
  upgradeFirstMaster,
  upgradeOtherMasters,
} from './rolling-upgrade.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_2_SECRETS), ({ cluster, step, shutdown }) => {
  step('one master is upgraded, leads, follows and is downgraded', () => upgradeFirstMaster(cluster(), shutdown));

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('a master and an agent can be downgraded afterwards, as `upgrade check` predicts', async () => {
    const [follower] = await followersOf(cluster());
    for (const daemon of [follower, cluster().agents[0]])
      expect(await downgradeAndUpgrade(cluster(), daemon, shutdown)).toBe(true);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );

  step('a new task gets the secret that the release stored', () => cluster().run('new', 'app', 'restart', 'api'));
});
