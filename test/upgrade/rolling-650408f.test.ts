/**
 * A cluster of release 650408f is upgraded one daemon at a time, under running tasks.
 */
import { expect } from 'vitest';
import { checkRefusedExecutor } from './refused-executor.js';
import { RELEASE_0_1 } from './released.js';
import {
  buildBeforeAll,
  describeRollingUpgrade,
  downgradeAndUpgrade,
  followersOf,
  upgradeAgents,
  upgradeFirstMaster,
  upgradeOtherMasters,
} from './rolling-upgrade.js';
import { checkStore } from './store.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_1), ({ cluster, step, shutdown }) => {
  const downgradeFollower = async () => downgradeAndUpgrade(cluster(), (await followersOf(cluster()))[0], shutdown);

  step('one master is upgraded, leads, follows and is downgraded; the store rejects writes meanwhile', () => {
    const rolling = cluster();
    const oldNames = () => rolling.masters.filter((master) => rolling.ageOf(master) === 'old').map(({ name }) => name);
    return upgradeFirstMaster(rolling, shutdown, () => checkStore(rolling.masters, oldNames()));
  });

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step('the master releases the resources of an executor that an old agent rejects', async () => {
    await checkRefusedExecutor((await cluster().leader()).url);
  });

  step('the agents are upgraded, and their tasks keep running', async () => {
    expect((await cluster().checkUpgrade()).back.agents).toMatchObject({ possible: true, lasting: false });
    return upgradeAgents(cluster(), shutdown);
  });

  step('a downgraded agent rejects the newer checkpoint, and its tasks keep running', async () => {
    expect(await downgradeAndUpgrade(cluster(), cluster().agents[0], shutdown)).toBe(false);
  });

  step('a master can still be downgraded after the agents were upgraded', async () => {
    expect(await downgradeFollower()).toBe(true);
  });

  step('the store accepts writes once all masters are upgraded', () => checkStore(cluster().masters, []));

  step('a downgraded master then rejects the newer registry, and leaves it intact', async () => {
    expect((await cluster().checkUpgrade()).registry.contents).toEqual(['STORE']);
    expect(await downgradeFollower()).toBe(false);
  });
});
