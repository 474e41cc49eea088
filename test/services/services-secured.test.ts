/** Apps in a secured cluster, through the HTTP API and through the command line. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, killServices, type ReportedTask, SLEEP, waitForServicesApi } from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let secured: SecuredCluster;
let asOps: { readonly authorization: string };

/** Repeats the request until the API responds with a status below 500. */
function requestApi(path: string, options: Parameters<SecuredCluster['ask']>[2] = {}) {
  return until(
    `a response to ${path}`,
    async () => {
      const port = Number(new URL(await waitForServicesApi(secured.master)).port);
      const at = { ip: '127.0.0.1', kind: 'master', port } as Daemon;
      const response = await secured.ask(at, path, options).catch(() => undefined);
      return response !== undefined && response.status < 500 ? response : undefined;
    },
    API_POLL,
  );
}

beforeAll(async () => {
  secured = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', '0'] });
  const { authorization } = await secured.accessOf({ name: 'ops', level: 'OPERATE' });
  asOps = { authorization: authorization?.() ?? '' };
  await requestApi('/v2/apps', asOps);
});

afterAll(() => secured?.stop());

test('the owner of a master runs and deletes an app through the admin socket', async () => {
  const { address, workDir } = secured.master;
  const asOwner = { MESOCTL_MASTER: address, MESOCTL_ADMIN_SOCKET: join(workDir, 'security/admin.sock') };
  expect(await mesoctl(['app', 'list'], asOwner)).toMatchObject({ status: 0 });
  const run = await mesoctl(['app', 'run', 'safe', '--', 'echo in; sleep 1000'], asOwner);
  expect(run).toMatchObject({ status: 0, stderr: expect.stringContaining('safe is running on ') });
  expect((await mesoctl(['app', 'delete', 'safe'], asOwner)).status).toBe(0);
});

test('only an authorized client runs an app, and its task survives a kill of the services process', async () => {
  expect((await requestApi('/v2/apps')).status).toBe(401);
  expect((await requestApi('/v2/apps', { ...asOps, body: { ...SLEEP, id: '/web' } })).status).toBe(201);
  const ids = () =>
    until(
      'the task runs',
      async () => {
        const { tasks } = JSON.parse((await requestApi('/v2/tasks', asOps)).text) as {
          readonly tasks: readonly ReportedTask[];
        };
        return tasks[0]?.state === 'TASK_RUNNING' && tasks.map(({ id }) => id);
      },
      API_POLL,
    );
  const before = await ids();
  await killServices(secured.master);
  expect(await ids()).toEqual(before);
});

test('the scheduler launches tasks right after the CA of its ticket is retired', async () => {
  const rotate = (finish: boolean) => secured.administer({ type: 'ROTATE_AUTHORITY', rotate_authority: { finish } });
  await rotate(false);
  await until('the rotation is finished', () => rotate(true).catch(() => undefined), API_POLL);
  const hasOneAuthority = () => secured.authorities.join().split('BEGIN CERTIFICATE').length === 2;
  await until('the master trusts only the new CA', hasOneAuthority, API_POLL);
  // The ticket's timer would renew it only after minutes, long after the deadline of these waits.
  await requestApi('/v2/apps', { ...asOps, body: { ...SLEEP, id: '/rotated' } });
  const isRunning = async () => (await requestApi('/v2/apps/rotated/tasks', asOps)).text.includes('TASK_RUNNING');
  await until('its task runs', isRunning, API_POLL);
});

test('a bound account gets the arithmetic of its own quota from why app and why job', async () => {
  const write = (name: string, text: string) => {
    const path = join(secured.daemons.scratchDir, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  };
  const { address, workDir } = secured.master;
  const asOwner = { MESOCTL_MASTER: address, MESOCTL_ADMIN_SOCKET: join(workDir, 'security/admin.sock') };
  const { authorization } = await secured.accessOf({ name: 'bob', level: 'VIEW', roles: { names: ['shop'] } });
  const asBob = {
    MESOCTL_MASTER: `https://${secured.addresses}`,
    MESOCTL_CA_FILE: write('ca.pem', secured.authorities.join('')),
    MESOCTL_TOKEN_FILE: write('token', String(authorization?.()).replace('Bearer ', '')),
  };
  const request = ['-d', '--role', 'shop', '--cpus', '0.5', '--', 'sleep 1000'];
  for (const command of [
    ['quota', 'set', 'shop', '--limit', 'cpus=0.25'],
    ['app', 'run', 'greedy', ...request],
    ['job', 'run', 'hungry', ...request],
  ])
    expect(await mesoctl(command, asOwner)).toMatchObject({ status: 0 });
  for (const subject of [
    ['app', 'greedy'],
    ['job', 'hungry'],
  ]) {
    const why = async () => JSON.parse((await mesoctl(['why', ...subject, '--json'], asBob)).stdout);
    await until('the verdict names the quota', async () => (await why()).verdict.code === 'over-quota', API_POLL);
    expect((await why()).summary).toMatch(
      /the quota limit of role shop leaves .* of the 0.5 cpus needed .* of 0.25 consumed/,
    );
  }
  expect(await mesoctl(['why', '--cpus', '1', '--role', 'bank'], asBob)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('NOT_ALLOWED'),
  });
});
