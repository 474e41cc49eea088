/**
 * A secured cluster of release 30911955 is upgraded one daemon at a time. It has accounts, framework tasks, apps, a pod, a
 * running job and a canary rollout in progress. Every step checks that each task is still the same process.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { until } from '../harness/process.mjs';
import { RELEASE_0_2 } from './released.js';
import {
  buildBeforeAll,
  describeRollingUpgrade,
  downgradeAndUpgrade,
  followersOf,
  upgradeAgents,
  upgradeFirstMaster,
  upgradeOtherMasters,
} from './rolling-upgrade.js';

const SECRET = { name: 'shop/db', value: btoa('example') };

describeRollingUpgrade(buildBeforeAll(RELEASE_0_2), ({ cluster, step, shutdown }) => {
  step('one master is upgraded, leads, follows and is downgraded', () =>
    upgradeFirstMaster(cluster(), shutdown, async () => {
      const older = cluster()
        .masters.filter((master) => cluster().ageOf(master) === 'old')
        .map(({ name }) => name);
      await expect(cluster().callExtension('SET_SECRET', SECRET)).rejects.toThrow(
        new RegExp(`409: .*master (${older.join('|')}) runs a (release|version) without secrets`),
      );
    }),
  );

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('an agent can be downgraded, because the checkpoint format is unchanged', async () => {
    expect(await downgradeAndUpgrade(cluster(), cluster().agents[0], shutdown)).toBe(true);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );

  step(
    'after the first secret, a master of the release can neither open its registry nor join without one',
    async () => {
      await cluster().callExtension('SET_SECRET', SECRET);
      const { back, registry } = await cluster().checkUpgrade();
      expect(registry.contents).toContain('SECRETS');
      expect(back.masters).toMatchObject({ to: RELEASE_0_2.version, possible: false });
      // The leader has certainly applied the secret.
      const master = await cluster().leader();
      await cluster().transferTo((await followersOf(cluster()))[0]);
      expect(await cluster().downgrade(master, 'stop')).toBe(false);

      rmSync(join(master.workDir, 'registry'), { recursive: true });
      // The refusal can arrive before or after the master reports that it is ready.
      await master.restart().catch(() => undefined);
      await until('the leader refuses the master', () => master.log().includes("cannot read this cluster's"), {
        explain: () => master.log(),
      });
      await cluster().replace(master, 'new');
      await cluster().checkUpgrade();
      await cluster().transferTo(master);
      expect(await cluster().callExtension('READ_SECRET', { name: SECRET.name })).toMatchObject({
        secret_value: SECRET,
      });
    },
  );
});
