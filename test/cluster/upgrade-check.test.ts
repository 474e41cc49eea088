/** `upgrade check` and `master list` on three masters of this release. test/upgrade has clusters of two releases. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readProductVersion } from '../../src/base/system/product-version.js';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForLeader } from '../failover/api.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const CURRENT_VERSION = readProductVersion();
const LATER = '999.0.0';
const WAIT_FLAGS = ['--wait', '--timeout', '50secs'];

const commands = new CommandHost();
afterAll(commands.stop);

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ masters: 3, agents: 1 });
});
afterAll(() => cluster?.stop());

const addresses = () => cluster.masters.map(({ address }) => address).join();
const run = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: addresses() });
const leader = () => waitForLeader(cluster.masters);

async function check(...args: string[]) {
  const { status, stdout, stderr } = await run('upgrade', 'check', '--json', ...args);
  if (stdout === '') return { status, stderr };
  expect(schemaErrors('upgrade-check', JSON.parse(stdout))).toEqual([]);
  return { status, ...JSON.parse(stdout) };
}

it('upgrade check reports DONE for this release, and lists the standby masters first for a later one', async () => {
  const done = await until('the agent is counted', async () => {
    const said = await check(...WAIT_FLAGS);
    return said.agents?.releases.length === 1 && said;
  });
  expect(done).toMatchObject({
    status: 0,
    verdict: 'DONE',
    target: CURRENT_VERSION,
    masters: [CURRENT_VERSION, CURRENT_VERSION, CURRENT_VERSION].map((mesoctl_version) => ({ mesoctl_version })),
    agents: { releases: [{ mesoctl_version: CURRENT_VERSION, connected: 1 }] },
    registry: { format: 3, contents: [] },
  });
  const { masters, next } = await check('--to', LATER, ...WAIT_FLAGS);
  const standbys = (masters as { name: string; leader: boolean }[]).filter((master) => !master.leader);
  expect(next.masters).toEqual(standbys.map(({ name }) => name));
  expect(await check('S0', ...WAIT_FLAGS)).toMatchObject({ status: 0, verdict: 'DONE', machine: { kind: 'agent' } });
  expect(await check('S0', '--to', LATER)).toMatchObject({ status: 6, verdict: 'WAIT' });
});

it('upgrade check rejects an invalid version and an unknown machine', async () => {
  expect(await run('upgrade', 'check', '--to', 'latest')).toMatchObject({ status: 2, stdout: '' });
  const { status, stderr } = await run('upgrade', 'check', 'nobody', ...WAIT_FLAGS);
  expect({ status, stderr }).toEqual({ status: 3, stderr: expect.stringContaining('The masters are m1, m2, m3.') });
});

it('upgrade check waits for an unreachable master, whose version is unknown until it returns', async () => {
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
  expect(listed).toContainEqual(expect.objectContaining({ asked: true, mesoctl_version: CURRENT_VERSION }));
  expect(await run('upgrade', 'check', '--wait', '--timeout', '1secs')).toMatchObject({ status: 7, stdout: '' });
  const waiting = check(standby.name, ...WAIT_FLAGS);
  await standby.restart();
  expect(await waiting).toMatchObject({ status: 0, verdict: 'DONE', machine: { kind: 'master' } });
});
