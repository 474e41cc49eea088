/**
 * A secured cluster of release 30911955 is upgraded one daemon at a time. It has accounts, framework tasks, apps, a pod, a
 * running job and a canary rollout in progress. Every step checks that each task is still the same process.
 *
 * @duration 120s
 */
import { expect } from 'vitest';
import { RELEASE_0_2 } from './released.js';
import {
  buildBeforeAll,
  describeRollingUpgrade,
  downgradeAndUpgrade,
  upgradeAgents,
  upgradeFirstMaster,
  upgradeOtherMasters,
} from './rolling-upgrade.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_2), ({ cluster, step, shutdown }) => {
  step('one master is upgraded, leads, follows and is downgraded', () => upgradeFirstMaster(cluster(), shutdown));

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('an agent can be downgraded, because the checkpoint format is unchanged', async () => {
    expect(await downgradeAndUpgrade(cluster(), cluster().agents[0], shutdown)).toBe(true);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );
});
