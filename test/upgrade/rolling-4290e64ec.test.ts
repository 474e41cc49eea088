/**
 * A secured cluster of release 4290e64ec is upgraded one daemon at a time. In addition to the content of 0.3.0, it has a
 * leased job, a suspended run that uses feature level 7, and the account and renewable token of an ingress. Every step checks
 * that each task is still the same process.
 */
import { expect } from 'vitest';
import { RELEASE_0_4 } from './released.js';
import { buildBeforeAll, declareUpgradeWithProject, describeRollingUpgrade } from './rolling-upgrade.js';

describeRollingUpgrade(buildBeforeAll(RELEASE_0_4), (scenario) => {
  const { cluster, step } = scenario;
  declareUpgradeWithProject(scenario);

  step('`upgrade check` allows a downgrade to 0.4.0, and refuses one to 0.3.0', async () => {
    const check = (to: string) =>
      cluster().run('new', 'upgrade', 'check', '--to', to, '--wait', '--timeout', '100secs');
    expect(await check('0.4.0')).toContain('masters to 0.4.0: yes');
    await expect(check('0.3.0')).rejects.toThrow('exited with 6');
  });

  step('the run that the release suspended is resumed, and has its file', async () => {
    await cluster().run('new', 'job', 'resume', 'held');
    const readRuns = () => cluster().run('new', 'job', 'show', 'held', '--json');
    await expect.poll(readRuns, { timeout: 120_000, interval: 1_000 }).toContain('"succeeded"');
    expect(await cluster().run('new', 'job', 'logs', 'held')).toBe('first\nsecond\n');
  });
});
