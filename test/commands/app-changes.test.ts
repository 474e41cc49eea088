/** Commands that change a running app: `app set`, `history`, the control of a rollout, and maintenance. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AppReport } from '../../src/services/api/reports.js';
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
import { schemaErrors } from '../harness/schemas.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let cluster: ServicesCluster;

const app = (...args: string[]) => mesoctl(['app', ...args], { MESOCTL_MASTER: cluster.master.address });

beforeAll(async () => {
  cluster = await startServicesCluster();
  await waitForScheduler(cluster.master);
});

afterAll(() => cluster?.stop());

test.concurrent('app set applies to the next instance, and app history shows the change and its message', async () => {
  const small = ['--cpus', '0.01', '--mem', '32'];
  const command = 'echo "$MODE/$OLD"; exec sleep 1000';
  const started = await app('run', 'shop/web', ...small, '-e', 'OLD=1', '-m', 'first', '--', command);
  expect(started.status, started.stderr).toBe(0);
  expect(await app('set', 'web', '--mem', '64', '--dry-run')).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(
      /^shop\/web: mem 32 -> 64\. Restarts 1 instance, new ones first\.\nshop\/web: warning: .* neither a health check nor .*\n$/,
    ),
  });
  expect(await app('set', 'web', '--mem', '32')).toMatchObject({ status: 0, stderr: 'shop/web: no changes.\n' });
  const set = await app('set', 'web', '-e', 'MODE=fast', '-e', 'OLD-', '-m', 'größer,\n100% 速い', '--json');
  expect(set.status, set.stderr).toBe(0);
  expect(schemaErrors('app-change', JSON.parse(set.stdout))).toEqual([]);
  const logs = await until(
    'the new instance has written',
    async () => {
      const { stdout } = await app('logs', 'web');
      return stdout.includes('fast/') && stdout;
    },
    API_POLL,
  );
  expect(logs).toMatch(/(^| )fast\/$/m);

  const history = JSON.parse((await app('history', 'web', '--json')).stdout);
  expect(schemaErrors('app-history', history)).toEqual([]);
  expect(history).toMatchObject([
    { change: 'env -OLD +MODE', message: 'größer, 100% 速い', definition: { mem: 32 } },
    { message: 'first', definition: { env: { OLD: '1' } } },
  ]);
  expect((await app('history', 'web')).stdout).toMatch(
    /^VERSION +NUMBER +AGE +BY +CHANGE +MESSAGE\n\S+ +v\d+ +\S+ +- +env -OLD /,
  );
});

test.concurrent('app exec without -- shows the correct usage', async () => {
  expect(await app('exec', 'web', 'ls')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('mesoctl app exec web -- ls'),
  });
});

test.concurrent('a canary rollout waits until it is promoted or aborted, and a failed rollout is rolled back', async () => {
  const deploy = async (command: string, rollout: string) => {
    const text = `id: careful\ncmd: ${command}\ninstances: 2\ncpus: 0.1\nrollout: {${rollout}}\n`;
    const path = join(cluster.scratchDir, 'careful.yaml');
    writeFileSync(path, text);
    return app('deploy', path);
  };
  const step = async (...args: readonly string[]) => {
    const { status, stderr } = await app(...args, 'careful');
    return `${status} ${stderr.replaceAll(/\((\d+ms|[\d.]+s)\)/g, '(TIME)')}`;
  };
  const canary = 'canary: 1, min_healthy: 0s';
  const awaits =
    'careful: 1 new instance is ready alongside the old ones. Continue: mesoctl app promote careful. Roll back: mesoctl app abort careful\n';
  expect((await deploy('sleep 1000', canary)).status).toBe(0);
  expect(await deploy('sleep 2000', canary)).toMatchObject({ status: 0, stderr: expect.stringContaining(awaits) });
  expect(await step('promote')).toBe('0 careful: 2 of 2 ready (TIME)\n');
  expect(await step('promote')).toContain('6 Error: /careful has no rollout to promote');
  expect(await deploy('sleep 3000', canary)).toMatchObject({ status: 0, stderr: expect.stringContaining(awaits) });
  expect(await step('pause')).toContain('0 careful: the deployment is paused. Continue: mesoctl app resume careful.');
  const refused = await step('rollback');
  expect(refused).toMatch(/^6 Error: careful is locked by deployment .*app rollback careful .*--force/s);
  expect(refused).not.toContain('careful: rolling back to');
  expect(await step('resume')).toBe(`0 ${awaits}`);
  expect(await step('abort')).toBe('0 careful: 2 of 2 ready (TIME)\n');
  const failed = await deploy('exit 7', 'on_failure: rollback, deadline: 3s');
  expect(failed.stderr).toContain(
    'careful: the deployment failed and was rolled back: nothing new was ready within 3s.',
  );
  expect(failed.status).toBe(1);
  const { stdout } = await app('show', 'careful', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ ready: 2, rollout: 'returned' });
  // The rollback skips the scaling, the failed release and the aborted one.
  expect((await app('scale', 'careful', '1')).status).toBe(0);
  expect(await step('rollback')).toMatch(/^0 /);
  const [current] = JSON.parse((await app('history', 'careful', '--json')).stdout);
  expect(current.definition).toMatchObject({ cmd: 'sleep 1000', instances: 1 });
  expect(await step('promote')).toBe('0 careful: 1 of 1 ready (TIME)\n');
  expect(await step('delete')).toBe('0 careful is deleted, 1 instance stopped.\n');
});

// This test comes last because it schedules maintenance for the only agent.
test('why app explains that an instance on an agent with planned maintenance cannot be replaced', async () => {
  const run = (...args: string[]) => mesoctl(args, { MESOCTL_MASTER: cluster.master.address });
  const [api = ''] = cluster.apis;
  await requestApi(api, '/v2/apps', { id: '/lonely', ...SLEEP });
  await running(api, '/lonely', 1);
  const [agent] = JSON.parse((await run('agent', 'list', '--json')).stdout);
  const planned = await run('maintenance', 'schedule', agent.id, '--start', 'in 9m');
  expect(planned.status, planned.stderr).toBe(0);
  // The scheduler reads the maintenance schedule every 15 s.
  await until(
    'a replacement waits',
    async () => {
      const { wait } = (await (await requestApi(api, '/mesoctl/v1/apps/lonely')).json()) as AppReport;
      return wait !== undefined;
    },
    { deadlineMs: 60_000, pollMs: 250 },
  );
  const explanation = await until(
    'why mentions the maintenance',
    async () => {
      const { stdout } = await run('why', 'app', 'lonely');
      return stdout.includes('due for maintenance') ? stdout : undefined;
    },
    API_POLL,
  );
  expect(explanation).toMatch(
    /^lonely has 1 of 1 instance ready, and a replacement is waiting .* Maintenance starting at .* will stop 1 instance, even without a replacement\./,
  );
  expect(explanation).toContain('Next:  Free resources on an agent without scheduled maintenance');
  expect(explanation).not.toContain('REVIVE');
});

test.concurrent('the JSON of a dry run has the plan, also for jobs and for apps that do not exist yet', async () => {
  const path = join(cluster.scratchDir, 'planned.yaml');
  const deploy = async (content: string, more: string, ...flags: string[]) => {
    writeFileSync(path, `{kind: app, name: planned, cmd: x, instances: 0, files: {a: {content: ${content}}}}\n${more}`);
    const { status, stderr, stdout } = await app('deploy', path, '--json', ...flags);
    expect(status, stderr).toBe(0);
    expect(schemaErrors('app-deploy', JSON.parse(stdout))).toEqual([]);
    return JSON.parse(stdout);
  };
  expect(await deploy('one', '')).toMatchObject([{ id: '/planned', wanted: 0, change: 'create' }]);
  expect(await deploy('one', '', '--dry-run')).toMatchObject([{ id: '/planned', change: 'none', changed_files: [] }]);
  const more = '---\n{kind: app, name: unborn, cmd: x}\n---\n{kind: job, name: planned, cmd: x}';
  const records = await deploy('two', more, '--dry-run');
  expect(records).toMatchObject([
    { id: '/planned', wanted: 0, change: 'restart', changed_keys: ['files'], changed_files: [{ path: 'a' }] },
    { id: '/unborn', kind: 'app', change: 'create' },
    { id: 'planned', kind: 'job', change: 'create' },
  ]);
  expect(schemaErrors('app-change', records[0])).toEqual([]);
});

test.concurrent('app convert turns a file without kind into native documents that change nothing', async () => {
  const [older, native] = [join(cluster.scratchDir, 'older.json'), join(cluster.scratchDir, 'native.yaml')];
  const web = { id: 'old/web', cmd: 'x', mem: 64, portDefinitions: [{ port: 10_123 }] };
  const write = (more: object) =>
    writeFileSync(
      older,
      JSON.stringify([
        { ...web, ...more },
        { id: 'old.report', run: { cmd: 'x' } },
      ]),
    );
  write({ instances: 0 });
  expect((await app('deploy', older)).status).toBe(0);
  write({});
  const { stderr, stdout } = await app('convert', older);
  expect(stdout).toMatch(/^kind: app\nname: old\/web\n.*mem: 64M\n.*---\nkind: job\nname: old\/report\n/s);
  expect(stderr).toContain('/old/web: the document has no service ports');
  writeFileSync(native, stdout);
  expect((await app('deploy', native, '--dry-run')).stderr).toBe('old/web: no changes.\nold.report: no changes.\n');
});
