/**
 * A secured cluster of release 84104da84 is upgraded one daemon at a time. In addition to the content of the other rolling
 * upgrades, it has a team, a pushed image and a project with a shared volume. Every step checks that each task is still the
 * same process.
 */
import { expect } from 'vitest';
import type { Json } from '../harness/api.mjs';
import { RELEASE_0_3 } from './released.js';
import {
  buildBeforeAll,
  describeRollingUpgrade,
  downgradeAndUpgrade,
  upgradeAgents,
  upgradeFirstMaster,
  upgradeOtherMasters,
} from './rolling-upgrade.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_3), ({ cluster, step, shutdown }) => {
  step('one master is upgraded, leads, follows and is downgraded', () => upgradeFirstMaster(cluster(), shutdown));

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step("the history has the release's changes and the upgrades", async () => {
    const { changes } = (await cluster().callExtension('GET_HISTORY', { since: 0 })).history;
    expect(changes.map(({ kind }: Json) => kind)).toEqual(expect.arrayContaining(['team', 'quota', 'upgrade']));
  });

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('the leader and an agent can be downgraded afterwards, as `upgrade check` predicts', async () => {
    for (const daemon of [await cluster().leader(), cluster().agents[0]])
      expect(await downgradeAndUpgrade(cluster(), daemon, shutdown)).toBe(true);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );

  step("deploying the project's file again restarts nothing, and a new task finds the data in its volume", async () => {
    const before = await cluster().untilRunning('notes/writer', 1);
    await cluster().deployProject('new');
    expect(await cluster().untilRunning('notes/writer', 1)).toEqual(before);
    expect(await cluster().run('new', 'job', 'run', 'notes.reader')).toBe('started\n');
  });
});
