/** `--version` and `upgrade check` on a single master. test/cluster has several masters, and test/upgrade has two releases. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readProductVersion } from '../../src/base/system/product-version.js';
import { OperatorClient } from '../../src/client/index.js';
import { CommandHost } from '../e2e/cli-process.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { FakeDriver } from '../harness/fake-driver.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const CURRENT_VERSION = readProductVersion();
const WAIT_FLAGS = ['--wait', '--timeout', '50secs'];

const commands = new CommandHost();
afterAll(commands.stop);

let cluster: Cluster;
let secured: Cluster;

beforeAll(async () => {
  [cluster, secured] = await Promise.all([
    startCluster({ agents: 0 }),
    startCluster({ agents: 0, master: { args: ['--security', 'required'] } }),
  ]);
});
afterAll(() => Promise.all([cluster?.stop(), secured?.stop()]));

const run = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });

async function check(...args: string[]) {
  const { status, stdout, stderr } = await run('upgrade', 'check', '--json', ...args);
  if (stdout === '') return { status, stderr };
  expect(schemaErrors('upgrade-check', JSON.parse(stdout))).toEqual([]);
  return { status, ...JSON.parse(stdout) };
}

it('--version prints the product version, the platform and the Node version', async () => {
  expect((await run('--version')).stdout).toBe(
    `mesoctl/${CURRENT_VERSION} linux-${process.arch} node-${process.version}\n`,
  );
});

it('reports that a master of this release needs no upgrade', async () => {
  expect(await check(...WAIT_FLAGS)).toMatchObject({ status: 0, verdict: 'DONE', target: CURRENT_VERSION });
});

it('reports that masters cannot be downgraded once a v0 driver has registered, even after its teardown', async () => {
  const driver = await FakeDriver.start(cluster.master.address, { info: { failover_timeout: 3600 } });
  const operator = new OperatorClient({ masters: cluster.master.address });
  const holding = (contents: string) =>
    until(`the registry holds "${contents}"`, async () => {
      const said = await check(...WAIT_FLAGS);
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

it('reports that the masters of a secured cluster cannot be downgraded', async () => {
  const env = { MESOCTL_ADMIN_SOCKET: join(secured.master.workDir, 'security/admin.sock') };
  const said = await until('its certificates are stored', async () => {
    const { stdout } = await commands.run(['upgrade', 'check', '--json', ...WAIT_FLAGS], env);
    return stdout.includes('CERTIFICATES') && JSON.parse(stdout);
  });
  expect(said).toMatchObject({
    masters: [{ mesoctl_version: CURRENT_VERSION }],
    back: { masters: { possible: false } },
  });
});
