import { describe, expect, test } from 'vitest';
import { selectLogStreams } from '../../../src/cli/shared/logs/task-logs.js';
import { appToJson } from '../../../src/cli/workloads/app/app-json.js';
import { appDetailsToJson, describeApp } from '../../../src/cli/workloads/app/show-app.js';
import { compareApps } from '../../../src/services/api/app-order.js';
import { describeChange } from '../../../src/services/api/messages/describe-change.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { withAppVerdict } from '../../../src/services/compat/add-verdicts.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { plainCellFormatContext } from '../../../src/views/fields/field.js';
import { findApp, findAppAndInstance, findApps } from '../../../src/views/fields/services/app-name.js';
import { APP_COLUMNS, toListedApp } from '../../../src/views/fields/services/service-fields.js';
import { schemaErrors } from '../../harness/schemas.js';
import { reportOf, specOf, VERSION } from './fixtures.js';
import { specOfAppRun } from './flag-specs.js';

const NOW = Date.parse(VERSION) / 1000 + 60;

describe('app lookup by name', () => {
  const apps = ['/web', '/shop/web', '/shop/db', '/data/cache-db'].map((id) => ({ id }));

  test.each([
    ['web', '/web'],
    ['/shop/web', '/shop/web'],
    ['shop/db', '/shop/db'],
    ['db', '/shop/db'],
  ])('resolves "%s" to %s', (name, id) => expect(findApp(apps, name).id).toBe(id));

  test('selects the apps of a group only with GROUP/*', () => {
    expect(findApps([...apps, { id: '/shop2/db' }, { id: '/old/shop/db' }], 'shop/*')).toEqual(apps.slice(1, 3));
    expect(() => findApps(apps, 'shop')).toThrow('It is a group, with the apps shop/web, shop/db');
    for (const name of ['*', '/*', '//*', 'sho/*']) expect(() => findApps(apps, name)).toThrow('not found');
  });

  test('distinguishes a mistyped app of a group from an instance', () => {
    expect(() => findAppAndInstance(apps, 'data/cache_db')).toThrow('Did you mean "data/cache-db"?');
    expect(() => findAppAndInstance(apps, 'store/db')).toThrow('app "store/db" not found');
    expect(findAppAndInstance([...apps, { id: '/db/x' }], 'db/7f')).toEqual({ app: apps[2], instance: '7f' });
  });

  test('rejects an ambiguous suffix or an unknown name', () => {
    expect(() => findApp([...apps, { id: '/test/db' }], 'db')).toThrow('2 apps end in "db": shop/db, test/db');
    expect(() => findApp(apps, 'weeb')).toThrow('app "weeb" not found. Did you mean "web"?');
    expect(() => findApp(apps, '/db')).toThrow('app "/db" not found');
  });
});

test.each([
  [false, false, ['stdout', 'stderr']],
  [true, true, ['stdout', 'stderr']],
  [true, false, ['stdout']],
  [false, true, ['stderr']],
])('with --stdout %s and --stderr %s, selects the logs %j', (stdout, stderr, names) =>
  expect(selectLogStreams({ stdout, stderr })).toEqual(names),
);

describe('description of a definition change', () => {
  const change = (before: object, after: object) => describeChange(reportOf(before), specOf(after)).text;

  test.each<[object, object, string]>([
    [{ mem: 256, instances: 3 }, { mem: 512, instances: 3 }, 'mem 256 -> 512. Restarts 3 instances, new ones first.'],
    [{ instances: 3 }, { instances: 5 }, 'instances 3 -> 5.'],
    [{ env: { A: '1', B: '1' } }, { env: { A: '2', C: '1' } }, 'env A -B +C. Restarts 1 instance, new ones first.'],
    [{ user: 'a' }, {}, 'user a -> none. Restarts 1 instance, new ones first.'],
    [{ backoffSeconds: 1 }, { backoffSeconds: 5 }, 'marathon.backoffSeconds default -> 5.'],
    [{}, { constraints: [['rack', 'IS', 'a']] }, 'where. Restarts 1 instance, new ones first.'],
    [{}, { taskKillGracePeriodSeconds: 30 }, 'grace none -> 30s. Restarts 1 instance, new ones first.'],
    [{ portDefinitions: [{ port: 10_005, name: 'http' }] }, { portDefinitions: [{ name: 'http' }] }, 'no changes.'],
  ])('describes the change from %j to %j', (before, after, text) => expect(change(before, after)).toBe(text));

  test('describes an app that does not exist yet as new', () => {
    expect(describeChange(undefined, specOf({ instances: 2 }))).toEqual({
      text: 'new, 2 instances.',
      hasChanges: true,
    });
  });
});

describe('flags of app run', () => {
  const app = (input: object) => specOfAppRun('web', { words: ['./serve'], env: [], role: '*', health: {}, ...input });

  test('build a definition that the API accepts', () => {
    const json = app({
      ports: ['http', 'admin:9000'],
      instances: 2,
      env: ['MODE=fast', 'OWN'],
      uris: ['http://x/a.tgz,cache'],
      volumes: ['/srv:data:ro'],
      health: { http: 'admin/ready', interval: '5s', retries: 2 },
      grace: '20s',
    });
    const expected = {
      id: '/web',
      args: ['./serve'],
      instances: 2,
      cpus: 0.1,
      mem: 256,
      disk: 0,
      gpus: 0,
      env: { MODE: 'fast', OWN: 'mine' },
      fetch: [{ uri: 'http://x/a.tgz', cache: true, destPath: undefined }],
      portDefinitions: [
        { name: 'http', port: 0 },
        { name: 'admin', port: 9000 },
      ],
      requirePorts: true,
      container: { type: 'MESOS', volumes: [{ containerPath: 'data', hostPath: '/srv', mode: 'RO' }] },
      healthChecks: [{ protocol: 'HTTP', path: '/ready', portIndex: 1, intervalSeconds: 5, maxConsecutiveFailures: 2 }],
      taskKillGracePeriodSeconds: 20,
    };
    expect(json).toEqual(readApp(expected, { isPartial: false }));
  });

  test('put an image with a published port on the bridge network', () => {
    const json = app({ words: [], image: 'redis:7', publish: ['6379'] });
    expect(json).toMatchObject({
      networks: [{ mode: 'container/bridge' }],
      container: { type: 'MESOS', docker: { image: 'redis:7' }, portMappings: [{ containerPort: 6379, hostPort: 0 }] },
    });
    expect(json.args).toBeUndefined();
  });

  test.each<[object, string]>([
    [{ words: [] }, 'nothing to run'],
    [{ ports: ['Http'] }, '--port: "Http" is not NAME'],
    [{ health: { http: 'web/' } }, '--health-http: no --port is named "web"'],
    [{ ports: ['a'], publish: ['80'] }, '--port: requires host networking'],
    [{ runtime: 'lxc', image: '/srv/a' }, '--runtime: apps do not support LXC'],
  ])('%j is refused', (input, words) => expect(() => app(input)).toThrow(words));
});

const failure: AppReport['lastFailure'] = {
  appId: '/web',
  taskId: 'web.instance-1._app.1',
  host: 'node-1',
  state: 'TASK_FAILED',
  message: 'exit 3',
  version: VERSION,
  at: Date.parse(VERSION),
};
const instance = {
  id: 'web.instance-7f3a0000-1',
  taskId: 'web.instance-7f3a0000-1._app.1',
  appId: '/web',
  incarnation: 1,
  version: VERSION,
  phase: 'running',
  phaseSince: Date.parse(VERSION),
  place: { agentId: 'S1', host: 'node-1', values: {}, ports: [31_000, null], launchedAt: 0 },
  health: [{ isAlive: false, consecutiveFailures: 2, lastFailureCause: 'GET /health: 503' }],
  isHealthy: false,
  isReady: false,
} as const;

describe('output of the app commands', () => {
  const bad = reportOf(
    { id: '/shop/web' },
    { state: 'degraded', ready: 0, lastFailure: failure, instances: [instance] },
  );

  test('lists apps with problems first', () => {
    const rows = [reportOf({ id: '/a' }), reportOf({ id: '/z' }, { state: 'waiting' }), bad]
      .toSorted(compareApps)
      .map((report) => toListedApp(report, undefined));
    expect(rows.map(({ key }) => key)).toEqual(['/shop/web', '/z', '/a']);
    const cells = APP_COLUMNS.map((column) => rows[0] && column.text(rows[0], plainCellFormatContext(NOW)));
    expect(cells).toEqual(['shop/web', 'down', '0/1', '1', '128M', '-', '60s', 'starting', '-', '-']);
  });

  test('matches the JSON schemas', () => {
    expect(schemaErrors('app-list', [appToJson(bad), appToJson(reportOf({}))])).toEqual([]);
    expect(schemaErrors('app-change', appToJson(bad))).toEqual([]);
    expect(schemaErrors('app-show', JSON.parse(JSON.stringify(appDetailsToJson(bad))))).toEqual([]);
  });

  test('shows the last failure and the unhealthy instances of a degraded app', () => {
    const text = describeApp(bad, NOW);
    expect(text).toMatch(/^shop\/web down, 0 of 1 ready \(starting\)\n/);
    expect(text).toContain('LAST FAILURE  exit 3 on node-1, 60s ago');
    expect(text).toMatch(/7f3a0000 {2}not ready {2}bad {5}node-1 {2}31000 /);
  });

  test('contains no control characters from text that users or agents supplied', () => {
    const by = { principal: 'ann', message: 'quick\u001b]0;title\u0007 fix' };
    const versions = [{ version: VERSION, by }, { version: VERSION }];
    const place = { ...instance.place, host: 'node\u001b[2J' };
    const report = reportOf({ cmd: 'echo \u001b[31m' }, { by, versions, instances: [{ ...instance, place }] });
    expect(describeApp(report, NOW)).not.toMatch(/[^\P{Cc}\n]/u);
    const env = { 'A\u001b[2J': '1' };
    expect(describeChange(report, specOf({ cmd: 'true\u001b[2J', env })).text).not.toMatch(/\p{Cc}/u);
  });

  test('does not blame checks while an instance waits for min_healthy', () => {
    const report = reportOf({ instances: 'all' }, { ready: 0, instances: [{ ...instance, health: [] }] });
    expect(explainAppState(report)).toMatchObject({
      summary: expect.stringContaining('is running, and is ready once it has stayed up for 10s'),
      first_step: 'Wait.',
    });
  });

  test('suggests the previous log when the failed task has been replaced', () => {
    const problem = { code: 'restarted', severity: 'warn', summary: 'restarted' } as const;
    expect(explainAppState(reportOf({}, { problem })).commands).toEqual(['mesoctl app logs web --previous']);
  });

  test('explains the state of an app and suggests a command', () => {
    expect(explainAppState(bad)).toMatchObject({
      summary: 'shop/web has 0 of 1 instance ready: a health check fails: GET /health: 503. Last failure: exit 3.',
      commands: ['mesoctl app logs shop/web'],
    });
    const summaryWith = (more: Partial<AppReport>) =>
      explainAppState(withAppVerdict({ ...bad, ...more }, Date.now())).summary;
    expect(summaryWith({ instances: [{ ...instance, health: [], readiness: { name: 'r', isReady: false } }] })).toMatch(
      / has not passed its checks yet\. Last failure: exit 3\.$/,
    );
    const offers = { processed: 0, unused: 0, rejects: [] };
    expect(summaryWith({ wait: { count: 1, since: 0, delayLeftMs: 3000, offers } })).toBe(
      'shop/web has 0 of 1 instance ready: exit 3. It restarts in 3s.',
    );
    expect(explainAppState(reportOf({})).summary).toBe('web has 1 of 1 instance ready.');
  });
});
