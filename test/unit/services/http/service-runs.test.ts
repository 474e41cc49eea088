/** `POST runs` with `service`, which `project run` sends. */
import { expect, it } from 'vitest';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const FIRST = `sha256:${'1'.repeat(64)}`;
const WEB = {
  image: 'nginx',
  args: ['serve'],
  entrypoint: 'start',
  hostname: 'web',
  workdir: '/app',
  env: { MODE: 'live' },
  files: { '/etc/motd': { content: 'hello' } },
  ports: { http: 80 },
  routes: ['http://shop.example.com'],
  image_check: { cmd: 'true' },
  unique: 'hostname',
  reaches: ['auth'],
  labels: { 'mesoctl.compose.project': 'shop', tier: 'front' },
};
const DB = { cmd: './db', volumes: { data: 'data', own: '10M' } };
const shop = (services: object) => ({ kind: 'project', name: 'shop', role: ROLE, volumes: { data: '64M' }, services });
const failure = (status: number, message: string) => ({
  status,
  json: { error: { message: expect.stringContaining(message) } },
});

async function start(services: object) {
  const registry = { digest: FIRST };
  const fixture = await startNativePort({ resolveImage: async () => ({ outcome: 'FOUND', ...registry }) });
  expect(await fixture.apply([shop(services)])).toMatchObject({ status: 200 });
  fixture.converge();
  const run = (service: string, more = {}, account = 'ann') =>
    fixture.as(account).ask('POST', 'runs', { service: `shop/${service}`, args: ['report'], ...more });
  const runOf = ({ json }: Awaited<ReturnType<typeof run>>) =>
    fixture.machine.jobs.findRun(json.name) ?? expect.unreachable(JSON.stringify(json));
  return { ...fixture, registry, run, runOf };
}

it("copies the service's deployed container, without what makes it a server", async () => {
  const { registry, run, runOf } = await start({ web: WEB });
  registry.digest = `sha256:${'2'.repeat(64)}`;
  const { imageDigests, spec } = runOf(await run('web', { env: { DRY: '1' } }));
  expect([imageDigests, spec.labels]).toEqual([{ nginx: FIRST }, { tier: 'front' }]);
  expect(spec.run).toMatchObject({
    ...{ role: ROLE, scope: 'shop', reaches: ['auth'], args: ['report'], constraints: [], retries: 0 },
    ...{ env: { MODE: 'live', DRY: '1' }, files: { '/etc/motd': {} } },
  });
  expect(spec.run.container?.portMappings).toBeUndefined();
  const workdir = { key: 'workdir', value: '/app' };
  expect(spec.run.container?.docker?.parameters).toEqual([{ key: 'entrypoint', value: 'start' }, workdir]);
  const replaced = runOf(await run('web', { entrypoint: 'sh', args: [] }));
  expect(replaced.spec.run.container?.docker?.parameters).toEqual([{ key: 'entrypoint', value: 'sh' }, workdir]);
});

it('passes the command to the whole Compose entrypoint, unless that is replaced', async () => {
  const labels = { 'mesoctl.compose.entrypoint-args': '1' };
  const { run, runOf } = await start({ web: { ...WEB, args: ['manage.py', 'serve'], labels }, db: DB });
  expect(runOf(await run('web')).spec.run.args).toEqual(['manage.py', 'report']);
  for (const service of ['web', 'db'])
    expect(runOf(await run(service, { entrypoint: '' })).spec.run.args).toEqual(['report']);
});

it("mounts shared volumes, and warns that it lacks an instance's own", async () => {
  const { run, runOf } = await start({ db: DB });
  const response = await run('db');
  expect(response.json.warnings).toMatchObject([{ message: expect.stringContaining('the volume at own belongs') }]);
  expect(runOf(response).spec.run).toMatchObject({
    sharedVolumes: [{ volume: 'shop:data' }],
    container: { volumes: [] },
  });
});

it.each([
  [false, [['hostname', 'CLUSTER', expect.stringContaining('a1')]]],
  [true, []],
])('runs on the agent of a writable host path (read_only: %s)', async (read_only, constraints) => {
  const { run, runOf } = await start({ db: { cmd: './db', volumes: { '/data': { host: '/srv/db', read_only } } } });
  expect(runOf(await run('db', {}, 'ops')).spec.run.constraints).toEqual(constraints);
});

it('reports no problem when it fails, unlike a deployed job', async () => {
  const { apply, ask, machine, report, run, world } = await start({ web: WEB });
  await run('web');
  await apply([{ kind: 'job', name: 'nightly', cmd: 'false', role: ROLE }]);
  const other = await ask('POST', 'runs', { job: 'nightly' });
  for (const prefix of ['shop.run-', 'shop_run-', 'nightly']) report('TASK_FAILED', prefix);
  const states = [...machine.jobs.jobs.keys()].map((id) => machine.jobs.runsOf(id)[0]?.state);
  expect(states).toEqual(['failed', 'failed']);
  const symptoms = [...generateSymptoms(machine.view, machine.jobs, world.unixMs)].filter(Boolean);
  expect(symptoms).toMatchObject([{ id: expect.stringContaining(other.json.job) }]);
});

it('does not hold up the release of a migration whose definition it uses', async () => {
  const migrate = { kind: 'job', cmd: './migrate', retries: 3 };
  const { apply, converge, machine, run, runOf } = await start({ migrate, web: WEB });
  const response = await run('migrate');
  await apply([shop({ migrate, web: { ...WEB, needs: { migrate: 'succeeded' } } })]);
  converge();
  expect(runOf(response)).toMatchObject({ state: 'running', spec: { run: { retries: 0 } } });
  expect(machine.jobs.runsOf('shop.migrate')).toMatchObject([{ state: 'running' }]);
});

it('is refused only for the services with data that an active release changes', async () => {
  const { apply, run } = await start({ db: DB, files: DB, web: WEB });
  await apply([shop({ db: { ...DB, cmd: './db 2' }, files: DB, web: { ...WEB, args: ['2'] } })]);
  expect(await run('db')).toMatchObject(failure(409, 'release 2 is changing it'));
  expect([(await run('files')).status, (await run('web')).status]).toEqual([200, 200]);
});

it('is archived a day after its run, and deleted with its project', async () => {
  const { ask, machine, report, run, runOf, world } = await start({ web: WEB });
  report('TASK_FINISHED', runOf(await run('web')).taskId);
  world.advance(25 * 3_600_000);
  expect([machine.jobs.jobs.size, machine.jobs.archive.entries.size]).toEqual([0, 1]);
  await run('web');
  await ask('POST', 'runs', { document: { kind: 'job', name: 'shop/named', cmd: 'true', role: ROLE } });
  await ask('DELETE', 'projects/shop');
  expect([...machine.jobs.jobs.keys(), ...machine.jobs.archive.entries.keys()]).toEqual(['shop.named']);
});

it('refuses other teams, viewers, pods and incomplete requests', async () => {
  const { machine, run } = await start({
    web: { cmd: './serve' },
    pod: { kind: 'pod', containers: { a: { cmd: 'a' } } },
  });
  expect(await run('web', {}, 'bob')).toMatchObject(failure(404, 'project "shop"'));
  expect((await run('web', {}, 'vic')).status).toBe(403);
  expect(await run('wbe')).toMatchObject(failure(404, 'It has: '));
  expect(await run('pod')).toMatchObject(failure(409, 'it is a pod'));
  expect((await run('web', { args: [] })).text).toContain('is required with');
  expect((await run('web', { job: 'other' })).text).toContain('cannot be combined');
  expect((await run('web', { entrypoint: 'sh' })).text).toContain('has no image');
  expect(machine.jobs.jobs.size).toBe(0);
});
