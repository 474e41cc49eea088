/** `problem list` in clusters of mixed releases. */
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import { startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { RELEASE_0_2_SECRETS } from './released.js';
import { buildBeforeAll, STEP_OPTIONS } from './rolling-upgrade.js';

const POLL = { timeout: 120_000, interval: 2_000 };
const released = buildBeforeAll(RELEASE_0_2_SECRETS);
const commands = new CommandHost();
afterAll(commands.stop);

test("lists an older leader's apps, and finds their cause once the master is upgraded", STEP_OPTIONS, async () => {
  const { binPath } = released();
  const args = ['--services', '--services-port', '0'];
  const cluster = await startCluster({ master: { binPath, args }, agent: { binPath } });
  onTestFinished(() => cluster.stop());
  const { agents, master } = cluster;
  const apps = `${await waitForServicesApi(master)}/v2/apps`;
  const body = JSON.stringify({ id: '/web', cmd: 'sleep 900', cpus: 0.1, mem: 32 });
  await until(
    'the app is created',
    async () => (await fetch(apps, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).ok,
  );
  await expect
    .poll(async () => (await (await fetch(`${apps}/web`)).json()).app, POLL)
    .toMatchObject({ tasksRunning: 1, deployments: [] });
  const list = async () => {
    const { stderr, stdout } = await commands.run(['problem', 'list', '--master', master.address]);
    return stderr + stdout;
  };
  await agents[0]?.kill();
  await expect.poll(list, POLL).toMatch(/^The leader runs an earlier version.*\nCRITICAL +app \/web is down/);
  master.binPath = mesoctlPath;
  await master.restart();
  await expect.poll(list, POLL).toMatch(/^CRITICAL +agent \S+ is missing.*Affects 1 app/s);
  await agents[0]?.restart();
  await expect.poll(list, POLL).toBe('No problems.\n');
});
