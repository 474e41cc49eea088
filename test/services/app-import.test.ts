/** Runs `app import` from a fake Marathon with every kind of app into a real cluster. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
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
import { startMaster } from '../harness/cluster.mjs';
import { type FakeMarathon, startFakeMarathon } from '../harness/fake-marathon.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

interface Item {
  readonly kind: string;
  readonly id: string;
  readonly fate: string;
  readonly is_taken: boolean;
  readonly text: string;
  readonly notes: readonly string[];
}

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let api: string;
let cluster: ServicesCluster;
let directory: string;
let env: Record<string, string>;
let marathon: FakeMarathon;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-import-'));
  marathon = await startFakeMarathon('admin:pass word');
  cluster = await startServicesCluster();
  [api = ''] = cluster.apis;
  env = { MESOCTL_MASTER: cluster.master.address };
  await waitForScheduler(cluster.master);
});

afterAll(async () => {
  await cluster?.stop();
  await marathon?.close();
  rmSync(directory, { recursive: true, force: true });
});

const login = () => marathon.url.replace('//', '//admin:pass%20word@');

async function importAll(...args: readonly string[]): Promise<ReadonlyMap<string, Item>> {
  const { status, stderr, stdout } = await mesoctl(['app', 'import', login(), '--json', ...args], env);
  expect(status, stderr).toBe(6);
  const items = JSON.parse(stdout) as readonly Item[];
  expect(schemaErrors('app-import', items)).toEqual([]);
  return new Map(items.map((item) => [`${item.kind} ${item.id}`, item]));
}

const idsOf = (items: ReadonlyMap<string, Item>, fate: string) =>
  [...items].flatMap(([id, item]) => (item.fate === fate ? [id] : [])).sort();

const IMPOSSIBLE = ['app /volumes/csi'];

describe('app import', () => {
  test('reports importable apps, unsupported apps and requirements with --dry-run, and changes nothing', async () => {
    const items = await importAll('--dry-run');
    expect(idsOf(items, 'impossible')).toEqual(IMPOSSIBLE);
    expect(items.get('app /volumes/kept')?.notes).toEqual([expect.stringContaining('its data is not migrated')]);
    expect(items.get('app /team/secret')?.notes.join()).toContain('secret values are not imported');
    expect(items.get('app /old')?.notes).toEqual(['ignored keys: storeUrls']);
    expect(items.get('app /net/own')?.notes).toEqual([
      'needs agents with the network dcos',
      expect.stringMatching(/^runs as nobody: /),
    ]);
    expect(items.get('app /net/engine')?.notes).toEqual([expect.stringContaining('docker.privileged needs an agent')]);
    expect(idsOf(items, 'new')).toHaveLength(items.size - IMPOSSIBLE.length);
    const { apps } = (await (await requestApi(api, '/v2/apps')).json()) as { readonly apps: readonly unknown[] };
    expect(apps).toEqual([]);
    expect(new Set(marathon.asked.map((request) => request.split(' ')[0]))).toEqual(new Set(['GET']));
  });

  test('creates apps, pods, groups and jobs as defined, and changes nothing on a second import', async () => {
    const { stderr, stdout } = await mesoctl(['app', 'import', login()], env);
    expect(stdout).toContain('app host: new, 1 instance.\n');
    expect(stdout).toContain('app volumes/csi: cannot run here: ');
    expect(stderr).toMatch(
      /^mesoctl: warning: \/old, .* runs as the host's root.*\n\d+ definitions imported, 1 cannot run here\. See: mesoctl app list\./,
    );
    expect(stderr).toContain('Try: mesoctl app set APP --user root');
    await running(api, '/host', 1);
    expect(await (await requestApi(api, '/v2/pods')).json()).toMatchObject([
      { id: '/pod', containers: [{ name: 'a' }] },
    ]);
    const shown = (await (await requestApi(api, '/v2/apps/net/bridge')).json()) as { readonly app: object };
    expect(shown.app).toMatchObject({
      container: { type: 'DOCKER', portMappings: [{ servicePort: 10_020, name: 'http' }] },
      networks: [{ mode: 'container/bridge' }],
    });
    const groups = (await (await requestApi(api, '/v2/groups/team')).json()) as object;
    expect(groups).toMatchObject({ enforceRole: true });
    const again = await importAll();
    expect(idsOf(again, 'new')).toEqual([]);
    expect(idsOf(again, 'differs')).toEqual([]);
    expect([...again.values()].some(({ is_taken }) => is_taken)).toBe(false);
    const { stdout: jobs } = await mesoctl(['job', 'list'], env);
    expect(jobs).toContain('report');
  });

  test('overwrites an existing app that differs only with --force', async () => {
    expect((await mesoctl(['app', 'scale', 'host', '2'], env)).status).toBe(0);
    const items = await importAll();
    expect(items.get('app /host')).toMatchObject({ fate: 'differs', is_taken: false });
    await running(api, '/host', 2);
    expect((await importAll('--force')).get('app /host')).toMatchObject({ fate: 'differs', is_taken: true });
    await running(api, '/host', 1);
  });

  test('imports a saved API response, and reports invalid files, URLs and missing credentials', async () => {
    const saved = join(directory, 'apps.json');
    writeFileSync(
      saved,
      `\uFEFF${JSON.stringify({ apps: [{ id: '/saved', cmd: 'sleep 1000', cpus: 0.01, mem: 16 }] })}\r\n`,
    );
    expect(await mesoctl(['app', 'import', saved], env)).toMatchObject({
      status: 0,
      stdout: 'app saved: new, 1 instance.\n',
    });
    const fails = async (...args: readonly string[]) => {
      const { status, stderr } = await mesoctl(['app', 'import', ...args], env);
      return `${status} ${stderr}`;
    };
    writeFileSync(saved, '{"message": "no"}');
    expect(await fails(saved)).toMatch(/^2 Error: .*apps\.json is not a response from \/v2\/groups/);
    expect(await fails('marathon:8080')).toMatch(/^2 Error: .*must start with http/);
    expect(await fails(marathon.url)).toMatch(/^4 Error: .*denied access/);
    writeFileSync(saved, 'pass word\n');
    const withFile = [marathon.url.replace('//', '//admin@'), '--password-file', saved, '--dry-run'];
    expect(await fails(...withFile)).toMatch(/^6 0 definitions would be imported/);
  });
});

test('--only limits a forced import, which warns of what it stops and reverts', async () => {
  const path = join(directory, 'moved.json');
  const save = (instances: number) =>
    writeFileSync(path, JSON.stringify(['one', 'two'].map((id) => ({ id, ...SLEEP, instances }))));
  save(1);
  expect(await mesoctl(['app', 'import', path], env)).toMatchObject({ status: 0 });
  await running(api, '/one', 1);
  expect(await mesoctl(['app', 'set', 'one', '--label', 'a=b', '--detach'], env)).toMatchObject({ status: 0 });
  save(0);
  expect(await mesoctl(['app', 'import', path, '--only', 'three'], env)).toMatchObject({ status: 3 });
  const { status, stderr } = await mesoctl(['app', 'import', path, '--only', 'one', '--force'], env);
  expect(status, stderr).toBe(0);
  expect(stderr).toContain('warning: overwriting app one stops its 1 instance, and reverts every change');
  await running(api, '/one', 0);
  await running(api, '/two', 1);
});

test('why app names the app of an earlier step that holds up a deployment', async () => {
  const apps = [
    { id: '/steps/db', ...SLEEP },
    { id: '/steps/worker', ...SLEEP, dependencies: ['/steps/db'] },
    { id: '/steps/big', ...SLEEP, cpus: 640 },
  ];
  await requestApi(api, '/v2/apps', apps, 'PUT');
  const why = async () => (await mesoctl(['why', 'app', 'steps/worker'], env)).stdout.replace(/\s+/g, ' ');
  await until('why names big', async () => (await why()).includes('waiting for steps/big'), API_POLL);
  expect(await why()).toContain('mesoctl why app steps/big');
});

test('a dry run works in a cluster without the services scheduler, and a real import does not', async () => {
  const master = await startMaster({ scratchDir: directory, args: ['--no-services'] });
  onTestFinished(async () => void (await master.stop()));
  const run = (...flags: string[]) =>
    mesoctl(['app', 'import', login(), '--only', 'host', ...flags], { MESOCTL_MASTER: master.address });
  const [dry, real] = await Promise.all([run('--dry-run'), run()]);
  expect(dry).toMatchObject({ status: 0, stdout: 'app host: new, 1 instance.\n' });
  expect(dry.stderr).toContain('The built-in scheduler is not running');
  expect(real.status).toBe(5);
});

test('converts virtual hosts to routes, and imports an app without them if another role has the host', async () => {
  const importHost = async (id: string, host: string) => {
    const path = join(directory, `${id}.json`);
    writeFileSync(path, JSON.stringify({ id, role: id, cmd: 'true', instances: 0, labels: { HAPROXY_0_VHOST: host } }));
    const { status, stderr, stdout: report } = await mesoctl(['app', 'import', path], env);
    expect(status, stderr).toBe(0);
    const { stdout } = await mesoctl(['app', 'show', id, '--json'], env);
    return { report, routes: JSON.parse(stdout).definition.routes };
  };
  expect((await importHost('wildcard', '*.lb.test')).routes).toEqual([{ url: 'http://*.lb.test', portIndex: 0 }]);
  expect(await importHost('covered', 'a.lb.test')).toEqual({
    report: expect.stringContaining('the host *.lb.test belongs to another role'),
    routes: undefined,
  });
});

test('app run and app set store routes, a scope and aliases', async () => {
  const flags = ['-n', '0', '--port', 'http:80', '--route', 'http://a.test', '--scope', 'shop', '--alias', 'www'];
  expect(await mesoctl(['app', 'run', 'flags', ...flags, '--', 'true'], env)).toMatchObject({ status: 0 });
  const { stderr } = await mesoctl(['app', 'set', 'flags', '--route', 'http://a.test-', '--scope', ''], env);
  expect(stderr).toContain('scope shop -> none, aliases -www, routes -http://a.test.');
});
