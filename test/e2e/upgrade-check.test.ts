/** Releases as the built commands tell them of a real cluster: `--version`, `master list`, `upgrade check`. test/upgrade has clusters of two releases. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OperatorClient } from '../../src/client/index.js';
import { readProductVersion } from '../../src/daemon/http/version.js';
import { findLeader } from '../failover/api.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { FakeDriver } from '../harness/fake-driver.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { CliRun } from './cli-process.js';

const OWN = readProductVersion();
const LATER = '999.0.0';
const PATIENT = ['--wait', '--timeout', '50secs'];

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ masters: 3, agents: 1 });
}, 120_000);
afterAll(() => cluster.stop(), 120_000);

const addresses = () => cluster.masters.map(({ address }) => address).join();
const run = (...args: string[]) => new CliRun(args, { MESOCTL_MASTER: addresses() }).done;
const leader = () => until('a master leads', () => findLeader(cluster.masters));

async function check(...args: string[]) {
  const { status, stdout, stderr } = await run('upgrade', 'check', '--json', ...args);
  if (stdout === '') return { status, stderr };
  expect(schemaErrors('upgrade-check', JSON.parse(stdout))).toEqual([]);
  return { status, ...JSON.parse(stdout) };
}

it('--version has the release with its commit', async () => {
  expect((await run('--version')).stdout).toBe(`mesoctl/${OWN} linux-${process.arch} node-${process.version}\n`);
});

it('says that a cluster of this release is done, and who is first for a later one', { timeout: 180_000 }, async () => {
  const done = await until('the agent is counted', async () => {
    const said = await check(...PATIENT);
    return said.agents?.releases.length === 1 && said;
  });
  expect(done).toMatchObject({
    status: 0,
    verdict: 'DONE',
    target: OWN,
    masters: [OWN, OWN, OWN].map((mesoctl_version) => ({ mesoctl_version })),
    agents: { releases: [{ mesoctl_version: OWN, connected: 1 }] },
    registry: { format: 3, contents: [] },
  });
  const { masters, next } = await check('--to', LATER, ...PATIENT);
  const standbys = (masters as { name: string; leader: boolean }[]).filter((master) => !master.leader);
  expect(next.masters).toEqual(standbys.map(({ name }) => name));
  expect(await check('S0', ...PATIENT)).toMatchObject({ status: 0, verdict: 'DONE', machine: { kind: 'agent' } });
  expect(await check('S0', '--to', LATER)).toMatchObject({ status: 6, verdict: 'WAIT' });
});

it('refuses what is no version and no machine', { timeout: 120_000 }, async () => {
  expect(await run('upgrade', 'check', '--to', 'latest')).toMatchObject({ status: 2, stdout: '' });
  const { status, stderr } = await run('upgrade', 'check', 'nobody', ...PATIENT);
  expect({ status, stderr }).toEqual({ status: 3, stderr: expect.stringContaining('The masters are m1, m2, m3.') });
});

it('waits for a master that is away, whose release is not known meanwhile', { timeout: 180_000 }, async () => {
  const leading = await leader();
  const standby = cluster.masters.find((master) => master !== leading) ?? leading;
  await standby.kill();
  const away = await until('the leader misses it', async () => {
    const said = await check();
    return said.reasons?.some(({ message }: { message: string }) => message.startsWith(standby.name)) && said;
  });
  expect(away).toMatchObject({ status: 6, verdict: 'WAIT' });
  const listed = JSON.parse((await run('master', 'list', '--json')).stdout);
  expect(listed).toContainEqual(expect.objectContaining({ name: standby.name, mesoctl_version: null }));
  expect(listed).toContainEqual(expect.objectContaining({ asked: true, mesoctl_version: OWN }));
  expect(await run('upgrade', 'check', '--wait', '--timeout', '1secs')).toMatchObject({ status: 7, stdout: '' });
  const waiting = check(standby.name, ...PATIENT);
  await standby.restart();
  expect(await waiting).toMatchObject({ status: 0, verdict: 'DONE', machine: { kind: 'master' } });
});

it("says that a driver's address has closed the way back, also when it is gone", { timeout: 180_000 }, async () => {
  const driver = await FakeDriver.start((await leader()).address, { info: { failover_timeout: 3600 } });
  const operator = new OperatorClient({ masters: addresses() });
  const holding = (contents: string) =>
    until(`the registry holds "${contents}"`, async () => {
      const said = await check(...PATIENT);
      return said.registry?.contents.join() === contents && said;
    });
  const closed = { registry: { format: 4 }, back: { masters: { possible: false } } };
  try {
    await driver.register();
    expect(await holding('DRIVERS')).toMatchObject(closed);
    await operator.teardown(driver.id);
    expect(await holding('')).toMatchObject(closed);
  } finally {
    operator.close();
    await driver.close();
  }
});

it('reads a secured cluster, which masters of the first release cannot open', { timeout: 180_000 }, async () => {
  const secured = await startCluster({ agents: 0, master: { args: ['--security', 'required'] } });
  try {
    const env = { MESOCTL_ADMIN_SOCKET: join(secured.master.workDir, 'security/admin.sock') };
    const said = await until('its certificates are kept', async () => {
      const { stdout } = await new CliRun(['upgrade', 'check', '--json', ...PATIENT], env).done;
      return stdout.includes('CERTIFICATES') && JSON.parse(stdout);
    });
    expect(said).toMatchObject({ masters: [{ mesoctl_version: OWN }], back: { masters: { possible: false } } });
  } finally {
    await secured.stop();
  }
});
