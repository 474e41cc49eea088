/**
 * A secured cluster of release 142d5a1c5 is upgraded one daemon at a time. In addition to the content of the other rolling
 * upgrades, it has a secret and a route. Every step checks that each task is still the same process.
 */

import { expect } from 'vitest';
import { isRoot } from '../e2e/agent-fixture.js';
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

const NEEDS_ROOT = 'only agents that run as root take the tasks of a team';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_2_SECRETS), ({ cluster, step, shutdown }) => {
  step('one master is upgraded, leads, follows and is downgraded', () =>
    upgradeFirstMaster(cluster(), shutdown, async () => {
      const team = { name: 'api', policy: { networks: ['bridge'] } };
      await expect(cluster().callExtension('SET_TEAM', { team })).rejects.toThrow(
        /409.*runs a (release|version) without teams/s,
      );
      await expect(
        cluster().callExtension('SET_DESTINATION', { destination: 'chat.test:443', allowed: true }),
      ).rejects.toThrow(/409.*runs a (release|version) without notifications/s);
    }),
  );

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step('the history has the elections and upgrades that masters of the release replicated', async () => {
    const text = await cluster().callExtension('GET_HISTORY', { since: 0 }).then(JSON.stringify);
    expect(text).toMatch(/release changed from 0\.2\.0.*became the leader/);
  });

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('a master and an agent can be downgraded afterwards, as `upgrade check` predicts', async () => {
    const [follower] = await followersOf(cluster());
    for (const daemon of [follower, cluster().agents[0]])
      expect(await downgradeAndUpgrade(cluster(), daemon, shutdown)).toBe(true);
  });

  step('adopting a role as a team restarts nothing, and rules out the release as a master', async ({ skip }) => {
    skip(!isRoot, NEEDS_ROOT);
    expect(await cluster().adopt('api')).toMatch(/api\.test.*host_user: .*without_image: true/s);
    const [follower] = await followersOf(cluster());
    expect(await downgradeAndUpgrade(cluster(), follower, shutdown)).toBe(false);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );

  step('a new task gets the secret that the release stored', () => cluster().run('new', 'app', 'restart', 'api'));

  step('an agent of the release gets no task of the team until it is upgraded', async ({ skip }) => {
    skip(!isRoot, NEEDS_ROOT);
    const rolling = cluster();
    const before = await rolling.untilRunning('api', 1);
    await Promise.all(rolling.agents.map((agent) => rolling.replace(agent, 'old', shutdown)));
    await rolling.run('new', 'app', 'scale', 'api', '2', '--detach');
    const why = async () => JSON.stringify(await rolling.callExtension('WHY', { role: 'api' }));
    await expect.poll(why, { interval: 500, timeout: 120_000 }).toContain('"capability":"TEAMS"');
    expect(await rolling.untilRunning('api', 1)).toEqual(before);
    await Promise.all(rolling.agents.map((agent) => rolling.replace(agent, 'new', shutdown)));
    expect(await rolling.untilRunning('api', 2)).toContain(before[0]);
  });
});
