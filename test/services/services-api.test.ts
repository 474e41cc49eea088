/** Apps, jobs and DNS on one master and one agent, through the HTTP API. */
import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import type { Run } from '../../src/services/records/jobs.js';
import { resolverOf, waitForPorts } from '../e2e/dns-fixture.js';
import {
  API_POLL,
  idsOf,
  killServices,
  type ReportedApp,
  requestApi,
  running,
  type ServicesCluster,
  SLEEP,
  startServicesCluster,
  unlistedRoleError,
  waitForServicesPid,
} from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { isAlive, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

let cluster: ServicesCluster;
let master: Daemon;
let api: string;

beforeAll(async () => {
  cluster = await startServicesCluster({ masterArgs: ['--dns-port', '0'] });
  ({ master } = cluster);
  [api = ''] = cluster.apis;
});

afterAll(() => cluster?.stop());

async function deleteApps(...ids: readonly string[]): Promise<void> {
  for (const id of ids) await requestApi(api, `/v2/apps${id}?force=true`, undefined, 'DELETE');
}

async function startRun(id: string, run: object): Promise<void> {
  await requestApi(api, '/v1/jobs', { id, run: { cpus: 0.1, mem: 32, ...run } });
  await requestApi(api, `/v1/jobs/${id}/runs`, {});
}

function waitForRun(id: string, ...states: readonly Run['state'][]): Promise<Run> {
  return until(
    `${id} is ${states.join(' or ')}`,
    async () => {
      const { runs } = (await (await requestApi(api, `/mesoctl/v1/jobs/${id}`)).json()) as {
        readonly runs: readonly Run[];
      };
      return runs.find(({ state }) => states.includes(state));
    },
    API_POLL,
  );
}

describe('services API without faults', () => {
  test.concurrent('runs an app that requests no resources and has an empty user', async () => {
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/free', cpus: 0, mem: 0, portDefinitions: [], user: '' });
    await running(api, '/free', 1);
    await deleteApps('/free');
  });

  test.concurrent('health checks report a healthy app, and replace the task of an unhealthy one', async () => {
    const serve = (status: number) =>
      `exec ${process.execPath} -e 'require("http").createServer((q, r) => r.writeHead(${status}).end()).listen(process.env.PORT0)'`;
    const check = { protocol: 'HTTP', gracePeriodSeconds: 0, intervalSeconds: 1, timeoutSeconds: 1 };
    const app = { ...SLEEP, mem: 128 };
    await requestApi(api, '/v2/apps', {
      ...app,
      id: '/good',
      cmd: serve(200),
      healthChecks: [{ ...check, maxConsecutiveFailures: 0 }],
    });
    await requestApi(api, '/v2/apps', {
      ...app,
      id: '/bad',
      cmd: serve(503),
      healthChecks: [{ ...check, maxConsecutiveFailures: 2 }],
    });
    const seen = async (id: string) => {
      const answer = await requestApi(api, `/v2/apps${id}`);
      return ((await answer.json()) as { readonly app: ReportedApp & { readonly tasksHealthy: number } }).app;
    };
    await until('a healthy task', async () => (await seen('/good')).tasksHealthy === 1, API_POLL);
    const [first] = idsOf(
      await until(
        'a task of the unhealthy app',
        async () => {
          const bad = await seen('/bad');
          return bad.tasks.length > 0 && bad;
        },
        API_POLL,
      ),
    );
    await until(
      'a replacement task',
      async () => {
        const { tasks } = await seen('/bad');
        return tasks.length > 0 && tasks.every(({ id }) => id !== first);
      },
      API_POLL,
    );
    expect(await seen('/bad')).toMatchObject({ tasksHealthy: 0 });
    await deleteApps('/good', '/bad');
  });

  test.concurrent('a job run reports the exit status or the timeout of its command', async () => {
    await Promise.all([
      startRun('good', { cmd: 'true' }),
      startRun('bad', { cmd: 'exit 3' }),
      startRun('shot', { cmd: 'kill -9 $$' }),
      startRun('slow', { cmd: 'sleep 1000', timeout: 1 }),
    ]);
    expect(await waitForRun('good', 'succeeded')).toMatchObject({ exitStatus: 0, attempt: 1 });
    expect(await waitForRun('bad', 'failed')).toMatchObject({ exitStatus: 3 });
    expect(await waitForRun('shot', 'failed')).toMatchObject({ exitStatus: 137 });
    await waitForRun('slow', 'timed-out');
  });

  test.concurrent('DNS resolves the instances of an app and the runs of a job', async () => {
    const resolvers = [await resolverOf(master)];
    await requestApi(api, '/v2/apps', {
      ...SLEEP,
      id: '/a/b',
      instances: 2,
      portDefinitions: [{ port: 0, name: 'http' }],
    });
    const { tasks } = await running(api, '/a/b', 2);
    await waitForPorts(resolvers, '_http._b-a._tcp.marathon.mesos', String(tasks.flatMap(({ ports }) => ports).sort()));
    await startRun('report', SLEEP);
    await waitForPorts(resolvers, 'report.marathon.mesos', 'ENODATA');
    await requestApi(api, '/v1/jobs/report?stopCurrentJobRuns=true', undefined, 'DELETE');
    await waitForPorts(resolvers, 'report.marathon.mesos', 'ENOTFOUND');
    await deleteApps('/a/b');
  });
});

describe('services API under faults', () => {
  const step = createSteps();
  let before: readonly string[];

  step('an app keeps its tasks and a job runs exactly once when the services process is killed', async () => {
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/web', instances: 3 });
    const [trace, gate] = [join(cluster.scratchDir, 'trace'), join(cluster.scratchDir, 'gate')];
    const cmd = `echo begun >> ${trace}; until [ -e ${gate} ]; do sleep 0.1; done; echo over >> ${trace}`;
    await startRun('long', { cmd, user: userInfo().username });
    before = idsOf(await running(api, '/web', 3));
    await waitForRun('long', 'running');
    await killServices(master);
    expect(idsOf(await running(api, '/web', 3))).toEqual(before);
    writeFileSync(gate, '');
    expect(await waitForRun('long', 'succeeded', 'failed')).toMatchObject({ state: 'succeeded', attempt: 1 });
    expect(readFileSync(trace, 'utf8')).toBe('begun\nover\n');
  });

  step('an app keeps its tasks when the master is killed and restarted with --roles', async () => {
    // A later step needs an app whose role the restarted master does not list.
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/unlisted', role: 'hr', instances: 0 });
    const pid = await waitForServicesPid(master);
    await master.kill();
    await until('the services process exits', () => !isAlive(pid));
    await master.restart(['--roles', 'web']);
    expect(idsOf(await running(api, '/web', 3))).toEqual(before);
  });

  step('an app keeps its tasks when the agent is killed, and can then be scaled down', async () => {
    await cluster.agents[0]?.kill();
    await cluster.agents[0]?.restart();
    expect(idsOf(await running(api, '/web', 3))).toEqual(before);
    await requestApi(api, '/v2/apps/web?force=true', { instances: 1 }, 'PUT');
    const [left] = idsOf(await running(api, '/web', 1));
    expect(before).toContain(left);
  });

  step('an unlisted role is rejected, and an existing app with that role waits without blocking others', async () => {
    await requestApi(api, '/v2/apps/unlisted?force=true', { instances: 1 }, 'PUT');
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/listed', role: 'web' });
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/usual' });
    await running(api, '/listed', 1);
    await running(api, '/usual', 1);
    expect(await (await requestApi(api, '/v2/apps/unlisted/tasks')).json()).toEqual({ tasks: [] });
    expect(master.log()).toContain('whose roles are missing from --roles');

    const containers = [{ name: 'one', exec: { command: { shell: 'true' } }, resources: { cpus: 0.1, mem: 32 } }];
    const job = { id: 'job', run: { ...SLEEP, disk: 0, role: 'hr' } };
    await expect(requestApi(api, '/v2/apps', { ...SLEEP, id: '/app', role: 'hr' })).rejects.toThrow(
      unlistedRoleError('/app'),
    );
    await expect(requestApi(api, '/v2/apps/listed', { role: 'hr' }, 'PUT')).rejects.toThrow(
      unlistedRoleError('/listed'),
    );
    await expect(requestApi(api, '/v2/pods', { id: '/pod', role: 'hr', containers })).rejects.toThrow(
      unlistedRoleError('/pod'),
    );
    await expect(requestApi(api, '/v1/jobs', job)).rejects.toThrow(unlistedRoleError('job'));
  });

  step('services register a new framework and restart their apps after a teardown', async () => {
    const [old] = idsOf(await running(api, '/web', 1));
    const client = new OperatorClient({ masters: master.address });
    const [framework] = (await client.getFrameworks()).frameworks ?? [];
    await client.teardown({ value: framework?.framework_info.id?.value ?? '' });
    client.close();
    const after = await until(
      'another task',
      async () => {
        const ids = idsOf(await running(api, '/web', 1));
        return ids[0] !== old && ids;
      },
      API_POLL,
    );
    expect(after).toHaveLength(1);
  });
});
