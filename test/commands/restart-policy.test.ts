/** Apps and pods whose tasks finish, on a real cluster. test/golden/services has the rules. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { killServices, type ServicesCluster, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { schemaErrors } from '../harness/schemas.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

const SMALL = { cpus: 0.01, mem: '32M' };
/** A check that never passes keeps the command waiting until the task has exited. */
const UNREADY = { ...SMALL, health: { cmd: 'false', grace: 'unlimited' } };

let cluster: ServicesCluster;

const app = (...args: string[]) => mesoctl(['app', ...args], { MESOCTL_MASTER: cluster.master.address });

function deploy(document: { readonly name: string } & Record<string, unknown>) {
  const path = join(cluster.scratchDir, `${document.name}.json`);
  writeFileSync(path, JSON.stringify({ kind: 'app', ...document }));
  return app('deploy', path);
}

beforeAll(async () => {
  cluster = await startServicesCluster();
  await waitForScheduler(cluster.master);
});

afterAll(() => cluster?.stop());

test('an app and a pod stay completed after restarts of the scheduler and the agent', async () => {
  const seed = { name: 'seed', ...UNREADY, cmd: 'echo "seeded by $MESOS_TASK_ID"', restart: 'on-failure' };
  const containers = { a: { ...UNREADY, cmd: 'true' }, b: { ...UNREADY, cmd: 'true' } };
  expect((await deploy(seed)).stderr).toContain('seed: done, 1 of 1 completed');
  expect((await deploy({ kind: 'pod', name: 'pair', containers, restart: 'never' })).stderr).toContain('1 completed');
  const { stdout: log } = await app('logs', 'seed');
  expect(log).toMatch(/^seeded by seed.*\.1\n$/);

  await killServices(cluster.master);
  await cluster.agents[0]?.restart();
  expect((await deploy(seed)).stderr).toBe('seed: no changes.\n');
  expect((await app('list')).stdout.match(/^(pair|seed) .*completed/gim)).toHaveLength(2);
  const shown = JSON.parse((await app('show', 'seed', '--json')).stdout);
  expect(schemaErrors('app-show', shown)).toEqual([]);
  expect(shown).toMatchObject({ instances: [{ state: 'completed', agent: null }] });
  expect((await app('logs', 'seed')).stdout).toBe(log);

  expect(await app('restart', 'seed')).toMatchObject({ status: 0 });
  expect((await app('logs', 'seed')).stdout).not.toBe(log);
  expect(await app('delete', 'seed')).toMatchObject({ status: 0 });
});

test('a failure under "never" ends the deployment with the output of the task, and a correction needs no force', async () => {
  const once = { name: 'once', ...UNREADY, restart: 'never' };
  const { status, stderr } = await deploy({ ...once, cmd: 'echo no table; exit 3' });
  expect(stderr).toMatch(/once failed and is not restarted.*status 3[\s\S]*\n {2}no table\n/);
  expect(status).toBe(1);
  expect(await deploy({ ...once, cmd: 'true' })).toMatchObject({ status: 0 });
});
