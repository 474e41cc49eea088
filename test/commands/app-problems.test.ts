/** What the commands, `top` and the metrics report when apps and jobs do not work. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import {
  API_POLL,
  requestApi,
  running,
  type ServicesCluster,
  SLEEP,
  startServicesCluster,
  waitForScheduler,
} from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';

const SMALL = ['--cpus', '0.01', '--mem', '32'];
const commands = new CommandHost();
afterAll(commands.stop);

let cluster: ServicesCluster;
let api: string;

const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });

beforeAll(async () => {
  // On a loaded machine, the report of a crash can take longer than the harness's short stability period.
  cluster = await startServicesCluster({ masterArgs: ['--stability-period', '10secs'] });
  api = await waitForScheduler(cluster.master);
});

afterAll(() => cluster?.stop());

test.concurrent.for([
  ['crashes', 'echo no database >&2; sleep 0.3; exit 1', /status 1[\s\S]*\n {2}no database\n/],
  ['missing', 'no-such-program --flag', /status 127[\s\S]*no-such-program: .*not found/],
  ['finishes', 'echo finished early', /\n {2}finished early\n/],
] as const)('app run fails with the cause and the log when the program %s', async ([name, command, cause]) => {
  const { status, stderr } = await mesoctl('app', 'run', name, ...SMALL, '--', command);
  expect(stderr).toContain(`Error: ${name} is in a crash loop`);
  expect(stderr).toMatch(cause);
  expect(status).toBe(1);
  await requestApi(api, `/v2/apps/${name}?force=true`, undefined, 'DELETE');
});

test.concurrent('a deployment that is rolled back shows the log of the version that failed', async () => {
  await requestApi(api, '/v2/apps', { id: '/shop', ...SLEEP });
  const isStable = async () => /"code":"ready"/.test(await (await requestApi(api, '/mesoctl/v2/apps/shop')).text());
  await until('the first version is a rollback target', isStable, API_POLL);
  const path = join(cluster.scratchDir, 'shop.yaml');
  writeFileSync(
    path,
    'id: shop\ncmd: echo bad config; exit 7\ncpus: 0.01\nrollout: {on_failure: rollback, deadline: 20s}\n',
  );
  const { status, stderr } = await mesoctl('app', 'deploy', path);
  expect(stderr).toMatch(/was rolled back[\s\S]*status 7[\s\S]*\n {2}bad config\n/);
  expect(status).toBe(1);
  await requestApi(api, '/v2/apps/shop?force=true', undefined, 'DELETE');
});

test.concurrent('app show and why app name the command check that keeps killing a task', async () => {
  const command = { value: 'echo no database; exit 1' };
  const check = {
    protocol: 'COMMAND',
    command,
    gracePeriodSeconds: 0,
    delaySeconds: 0,
    // A check that timed out on a loaded machine would report that instead of its output.
    intervalSeconds: 31,
    timeoutSeconds: 30,
    maxConsecutiveFailures: 1,
  };
  await requestApi(api, '/v2/apps', { id: '/sick', ...SLEEP, healthChecks: [check] });
  const hasFailed = async () =>
    (await (await requestApi(api, '/mesoctl/v1/apps/sick')).text()).includes('"lastFailure"');
  await until('a task has been killed', hasFailed, API_POLL);
  expect((await mesoctl('app', 'status', 'sick')).stdout).toMatch(/^last failure .*check/im);
  expect((await mesoctl('why', 'app', 'sick')).stdout).toMatch(/check\s+printed:\s+no\s+database/);
  await requestApi(api, '/v2/apps/sick?force=true', undefined, 'DELETE');
});

test.concurrent('job run exits with status 7 when no agent takes the run within --timeout', async () => {
  const { status, stderr } = await mesoctl('job', 'run', 'big', '--cpus', '640', '--timeout', '5s', '--', 'true');
  expect(stderr).toContain('Error: big was not placed within 5');
  expect(status).toBe(7);
});

// This test comes last because it drains the only agent.
test('an app whose volume is on a drained agent is a problem in top, and has a metric', async () => {
  const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };
  await requestApi(api, '/v2/apps', { id: '/db', ...SLEEP, container });
  await running(api, '/db', 1);
  const [agent] = JSON.parse((await mesoctl('agent', 'list', '--json')).stdout);
  expect((await mesoctl('agent', 'drain', agent.id, '--yes')).status).toBe(0);
  const isExplained = async () =>
    (await (await requestApi(api, '/mesoctl/v1/problems')).text()).includes('its volumes are');
  await until('the scheduler knows why the app is down', isExplained, { ...API_POLL, deadlineMs: 60_000 });
  const readTop = async () => (await mesoctl('top', '--once')).stdout.replaceAll(/\s+/g, ' ');
  await expect
    .poll(readTop, { timeout: 60_000, interval: 2_000 })
    .toMatch(
      /! app \/db is down: 0 of 1 instance ready[^!]* Cause: its volumes are on [^!]*drained[^!]* Try: mesoctl why app db /,
    );
  const metrics = await (await requestApi(api, '/metrics/prometheus')).text();
  expect(metrics).toContain('mesoctl_services_app_problem{app="/db",role="marathon",problem="down"} 1');
});
