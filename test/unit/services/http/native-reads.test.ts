import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { OPENAPI_FILE } from '../../../harness/openapi.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startReadsPort } from './reads-fixture.js';
import { POD, WEB } from './simulated-port.js';

const EXIT_3 = 'Command exited with status 3';
const VOLUME = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };

it('serves its release, and the description that is committed', async () => {
  const { get } = await startReadsPort();
  expect((await get('info')).json).toMatchObject({ release: expect.stringMatching(/^\d+\.\d+\.\d+/) });
  expect((await get('openapi.json')).json).toEqual(JSON.parse(readFileSync(OPENAPI_FILE, 'utf8')));
});

it("returns an app's definition, progress and tasks during an update", async () => {
  const { change, get, report } = await startReadsPort();
  const files = { 'app.conf': { content: 'workers 4' } };
  await change('POST', '/v2/apps', { ...WEB, instances: 2, files });
  report('shop_web', 'TASK_RUNNING');
  const { version } = await change('PUT', '/v2/apps/shop/web?force=true', { cmd: './serve 2' });
  const { json } = await get('apps/shop/web');
  expect(json).toMatchObject({ name: 'shop/web', kind: 'app', role: ROLE, version, number: 2, wanted: 2, ready: 2 });
  expect(json).toMatchObject({ ready_outdated: 2, definition: { kind: 'app', cmd: './serve 2', files } });
  const [old, fresh] = [json.tasks[0], json.tasks.at(-1)];
  expect(old).toMatchObject({ state: 'running', ready: true, outdated: true, host: 'a1', address: json.addresses[0] });
  expect(fresh).toMatchObject({ state: 'starting', ready: false, outdated: false });
  report(fresh.id, 'TASK_FAILED', EXIT_3);
  expect((await get('apps/shop%2Fweb')).json.ended_tasks).toMatchObject([
    { id: fresh.id, state: 'failed', exit_status: 3, agent_id: 'a1' },
  ]);
});

it('lists a pod among the apps, with a task for each container', async () => {
  const { change, get, report } = await startReadsPort();
  await change('POST', '/v2/pods', { ...POD, containers: [...POD.containers, { ...POD.containers[0], name: 'init' }] });
  report('shop_pod', 'TASK_RUNNING');
  report('.init.', 'TASK_FINISHED');
  expect((await get('apps')).json.items).toMatchObject([{ name: 'shop/pod', kind: 'pod' }]);
  expect((await get('apps/shop/pod')).json.tasks).toMatchObject([
    { container: 'main', state: 'running' },
    { container: 'init', state: 'succeeded', exit_status: 0, ready: false },
  ]);
});

it("returns each attempt of a run, and does not report an earlier attempt's exit status as the run's", async () => {
  const { change, get, report, world } = await startReadsPort();
  await change('PUT', '/mesoctl/v1/jobs/shop.report', { run: { cmd: 'x', cpus: 0.1, retries: 1 } });
  const { id } = await change('POST', '/mesoctl/v1/jobs/shop.report/runs', {});
  report(id, 'TASK_RUNNING');
  report(id, 'TASK_FAILED', EXIT_3);
  const retrying = (await get(`runs/${id}`)).json;
  expect(retrying.tasks).toEqual([
    expect.objectContaining({ id: `${id}.1`, state: 'failed', exit_status: 3 }),
    { id: `${id}.2`, state: 'waiting' },
  ]);
  expect([retrying.exit_status, retrying.verdict.state]).toEqual([undefined, 'pending']);
  world.advance(61_000);
  report(`${id}.2`, 'TASK_FINISHED');
  const { json } = await get('jobs/shop/report');
  expect(json).toMatchObject({ name: 'shop.report', definition: { kind: 'job', retries: 1 } });
  expect(json.runs).toMatchObject([{ id, attempt: 2, exit_status: 0, verdict: { code: 'completed' } }]);
  expect((await get('runs?job=shop/report')).json.items).toEqual(json.runs);
  expect((await get('runs?job=shop')).json.items).toEqual([]);
});

it.each([1, 2, 3, 10, 11])('pages the visible apps by name, %i at a time', async (limit) => {
  const { change, get } = await startReadsPort();
  const names = [...'hcjafbiedg'];
  const apps = names.flatMap((id) => [
    { id, cmd: 'x', instances: 0, role: ROLE },
    { id: `${id}2`, cmd: 'x', instances: 0, role: 'b' },
  ]);
  await change('PUT', '/v2/apps', apps, 'ops');
  const pages: string[][] = [];
  for (let after: string | undefined = ''; after !== undefined;) {
    const { items, next } = (await get(`apps?limit=${limit}&after=${after}`)).json;
    pages.push(items.map(({ name }: { name: string }) => name));
    after = next;
  }
  expect([pages.flat(), pages.length]).toEqual([names.toSorted(), Math.ceil(10 / limit)]);
});

it("answers 404 for another role's objects, as for those that do not exist", async () => {
  const { change, get } = await startReadsPort();
  await change('POST', '/v2/apps', { ...WEB, container: VOLUME });
  await change('PUT', '/mesoctl/v1/jobs/report', { run: { cmd: 'x', cpus: 0.1 } });
  const run = await change('POST', '/mesoctl/v1/jobs/report/runs', {});
  const [volume] = (await get('volumes')).json.items;
  expect(volume).toMatchObject({ app: 'shop/web', path: 'data', size_mb: 10, host: 'a1' });
  for (const path of ['apps/shop/web', 'jobs/report', `runs/${run.id}`, `volumes/${encodeURIComponent(volume.id)}`]) {
    const [own, other, missing] = [await get(path), await get(path, 'bob'), await get(`${path}x`)];
    expect([own.status, other.status, missing.status], path).toEqual([200, 404, 404]);
    expect(missing.json.error.message.replace('x"', '"')).toBe(other.json.error.message);
    const list = path.split('/')[0] ?? '';
    expect([(await get(list)).json.items.length, (await get(list, 'bob')).json], path).toEqual([1, { items: [] }]);
  }
  for (const task of [(await get('apps/shop/web')).json.tasks[0].id, run.taskId])
    expect((await get(`logs/${task}`, 'bob')).status).toBe(404);
});

it.each(['apps?limit=0', 'apps?limit=1e2', 'apps/web?wait=60', 'runs/x?after=x', 'logs/x?offset=-1', 'events?aftr=1'])(
  'refuses %s, and names the parameter',
  async (path) => {
    const { json, status } = await (await startReadsPort()).get(path);
    expect([status, json.error.details.fields[0].path]).toEqual([422, [/\?(\w+)/.exec(path)?.[1]]]);
  },
);
