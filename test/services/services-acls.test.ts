/** Apps in a secured cluster whose master has --no-root-submissions and the manual's example of --acls. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { API_POLL, SLEEP, waitForServicesApi } from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const DOCS = readFileSync(join(import.meta.dirname, '../../docs/reference/permissions.md'), 'utf8');
const EXAMPLE = /```json\n(\{\n {2}"permissive"[^`]*)```/.exec(DOCS)?.[1] ?? '';

let cluster: SecuredCluster;
let services: Daemon;

beforeAll(async () => {
  const masterArgs = ['--services', '--services-port', '0', '--services-user', 'nobody', '--no-root-submissions'];
  cluster = await SecuredCluster.start({ masterArgs: [...masterArgs, '--acls', EXAMPLE] });
  services = { ...cluster.master, port: Number(new URL(await waitForServicesApi(cluster.master)).port) };
});

afterAll(() => cluster?.stop());

test('the scheduler registers, and launches an app that the rules allow its user', async () => {
  const authorization = (await cluster.accessOf({ name: 'ci', level: 'OPERATE' })).authorization?.() ?? '';
  const ask = (path: string, body?: object) => cluster.ask(services, path, { authorization, ...(body && { body }) });
  await until('the scheduler', async () => (await ask('/v2/info')).text.includes('frameworkId'), API_POLL);
  expect((await ask('/v2/apps', { ...SLEEP, id: '/web', role: 'web' })).status).toBe(403);
  expect((await ask('/v2/apps', { ...SLEEP, id: '/build', role: 'build' })).status).toBe(201);
  const hasTask = async () =>
    (await cluster.ask(cluster.master, '/tasks', { authorization })).text.includes('build.instance-');
  await until('the master has accepted the task', hasTask, API_POLL);
});

test('even root on the master cannot run a job or a standalone container as root', async () => {
  const root = { principal: 'root', level: 'admin', isRoot: true } as const;
  const authorization = `Bearer ${await cluster.ticket(root)}`;
  const job = await cluster.ask(services, '/v1/jobs', {
    authorization,
    body: { id: 'who', run: { cmd: 'id', user: 'root' } },
  });
  expect([job.status, job.text]).toEqual([403, expect.stringContaining('--no-root-submissions')]);

  const agentId = JSON.parse((await cluster.ask(cluster.master, '/slaves', { authorization })).text).slaves[0].id;
  const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }];
  const launch_container = { container_id: { value: 'alone' }, command: { value: 'id', user: 'root' }, resources };
  const launch = await cluster.ask(cluster.daemons.agents[0] as Daemon, '/api/v1', {
    authorization: `Bearer ${await cluster.ticket(root, agentId)}`,
    body: { type: 'LAUNCH_CONTAINER', launch_container },
  });
  expect([launch.status, launch.text]).toEqual([403, expect.stringContaining('--no-root-submissions')]);
});
