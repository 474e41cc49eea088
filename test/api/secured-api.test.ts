/** Bound accounts use the native API of a secured cluster of three masters, through a standby. */
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Address } from '../../src/net/address.js';
import { startHttpRequest } from '../../src/net/dial.js';
import { API_POLL, killServices, waitForServicesApi } from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { assertDescribed } from '../harness/openapi.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const LOG_FILE_BYTES = 2 ** 20;

let cluster: SecuredCluster;
let active: Daemon;
let standby: Address;
const tokens = new Map<string, string>();

async function send(
  path: string,
  { as = 'ann', body, to = standby }: { as?: string; body?: object; to?: Address } = {},
) {
  const method = body === undefined ? 'GET' : 'POST';
  const request = startHttpRequest(to, {
    method,
    path: `/mesoctl/v2/${path}`,
    headers: { authorization: `Bearer ${tokens.get(as)}`, 'content-type': 'application/json' },
    trust: { authorities: cluster.authorities, role: 'master' },
  });
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request.on('error', reject).on('response', resolve).end(JSON.stringify(body));
  });
  const text = Buffer.concat(await answer.toArray()).toString();
  const response = { status: answer.statusCode ?? 0, headers: new Headers(answer.headers as HeadersInit), text };
  assertDescribed(method, `https://master/mesoctl/v2/${path}`, response);
  return response;
}

async function json(path: string, body?: object) {
  const { status, text } = await send(path, { body });
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

/** Reads a log to its end mark. `start` is the offset of the first byte that the agent still has. */
async function readLog(task: string) {
  const parts: { readonly text: string; readonly start: number }[] = [];
  for (let offset = '0'; ;) {
    const { headers, status, text } = await send(`logs/${task}?offset=${offset}&wait=60s`);
    expect(status, text).toBe(200);
    parts.push({ text, start: Number(headers.get('mesoctl-offset')) });
    offset = headers.get('mesoctl-next-offset') ?? '';
    if (headers.get('mesoctl-end') === 'true')
      return { text: parts.map((part) => part.text).join(''), start: parts[0]?.start, parts, size: Number(offset) };
  }
}

async function runToEnd(document: object) {
  const { name } = await json('runs', { document: { kind: 'job', ...document } });
  return json(`runs/${name}?wait=60s`);
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({
    masters: 3,
    masterArgs: ['--services', '--services-port', '0'],
    agentArgs: ['--max-log-size', '1M', '--max-log-files', '2'],
  });
  for (const [name, level, role] of [
    ['ann', 'OPERATE', 'a'],
    ['vic', 'VIEW', 'a'],
    ['bob', 'OPERATE', 'b'],
  ] as const) {
    const { authorization } = await cluster.accessOf({ name, level, roles: { names: [role] } });
    tokens.set(name, authorization?.()?.replace('Bearer ', '') ?? '');
  }
  for (const master of cluster.daemons.masters) {
    const to = { host: '127.0.0.1', port: Number(new URL(await waitForServicesApi(master)).port) };
    const served = () => send('info', { to }).then((response) => response.status === 200 && response);
    const { headers } = await until('a scheduler is active', served, API_POLL);
    if (headers.has('x-marathon-via')) standby = to;
    else active = master;
  }
});

afterAll(() => cluster?.stop());

test("Python's urllib submits a job, waits, and reads its logs and events, which another role cannot see", async () => {
  const { stdout } = await execa('python3', [
    join(import.meta.dirname, 'urllib-client.py'),
    `https://127.0.0.1:${standby.port}`,
    join(cluster.master.workDir, 'security/ca.pem'),
    tokens.get('ann') ?? '',
    tokens.get('bob') ?? '',
  ]);
  const { codes, responses, ...seen } = JSON.parse(stdout);
  expect(seen).toMatchObject({
    run: {
      job: 'shop.report',
      role: 'a',
      exit_status: 3,
      verdict: { state: 'failed', code: 'run-failed' },
      tasks: [{ state: 'failed', exit_status: 3 }],
    },
    followed: 'one\ntwo\n',
    stderr: 'oops\n',
    other_statuses: [404, 404, 404],
    other_events: [],
  });
  expect(codes.at(-1)).toBe('run-failed');
  for (const { headers, method, status, text, url } of responses)
    assertDescribed(method, url, { status, text, headers: new Headers(headers) });
});

test('reads a rotated log by offset, and says where its retained output starts', async () => {
  const { tasks } = await runToEnd({ name: 'verbose', cmd: 'seq 800000' });
  const expected = `${Array.from({ length: 800_000 }, (_, i) => i + 1).join('\n')}\n`;
  const { parts, size, start, text } = await readLog(tasks[0].id);
  expect([size, text === expected.slice(start)]).toEqual([expected.length, true]);
  expect(start).toBeGreaterThan(0);
  expect(text.length).toBeGreaterThan(LOG_FILE_BYTES);
  expect(Math.max(...parts.map((part) => part.text.length))).toBeLessThanOrEqual(2 ** 20);
});

test('pages the indexes of an array, each with its exit status and its log', async () => {
  const cmd = 'echo index $MESOCTL_ARRAY_INDEX; exit $MESOCTL_ARRAY_INDEX';
  const { counts, id } = await runToEnd({ name: 'array', array: '0-2', cmd });
  expect(counts).toMatchObject({ total: 3, succeeded: 1, failed: 2 });
  const first = await json(`runs/${id}?limit=2`);
  const last = await json(`runs/${id}?limit=2&after=${first.next}`);
  expect([...first.tasks, ...last.tasks]).toMatchObject([0, 1, 2].map((index) => ({ index, exit_status: index })));
  expect(last.next).toBeUndefined();
  expect((await readLog(last.tasks[0].id)).text).toBe('index 2\n');
});

test("reads each container of a running pod, with the caller's permissions at the agent", async () => {
  const containers = { one: { cmd: 'echo first; sleep 1000' }, two: { cmd: 'echo second; sleep 1000' } };
  await json('apply', { documents: [{ kind: 'pod', name: 'shop/pod', containers }] });
  const { tasks } = await json('apps/shop/pod');
  expect(tasks).toMatchObject([{ container: 'one' }, { container: 'two' }]);
  const logs = await Promise.all(tasks.map(({ id }: { id: string }) => send(`logs/${id}?wait=60s`)));
  expect(logs.map(({ headers, text }) => [text, headers.get('mesoctl-end')])).toEqual([
    ['first\n', 'false'],
    ['second\n', 'false'],
  ]);
  const silent = await send(`logs/${tasks[0].id}?offset=6&wait=300ms`);
  expect([silent.status, silent.text, silent.headers.get('mesoctl-next-offset')]).toEqual([200, '', '6']);
  // Level view may see the pod, but the agent does not let it into sandboxes.
  const statuses = ['apps/shop/pod', `logs/${tasks[0].id}`].map(
    async (path) => (await send(path, { as: 'vic' })).status,
  );
  expect(await Promise.all(statuses)).toEqual([200, 403]);
});

test("a takeover resets the event reader, and keeps an ended run's log readable", async () => {
  const { tasks } = await runToEnd({ name: 'before', cmd: 'echo kept' });
  let { cursor } = await json('events');
  await killServices(active);
  const page = await until(
    'the reader is reset',
    async () => {
      const { status, text } = await send(`events?after=${cursor}&wait=60s`);
      expect([200, 503]).toContain(status);
      cursor = JSON.parse(text).cursor ?? cursor;
      return JSON.parse(text).reset === true && JSON.parse(text);
    },
    API_POLL,
  );
  expect(page.events).toEqual([]);
  const { id } = await runToEnd({ name: 'after', cmd: 'true' });
  const next = await json(`events?after=${cursor}&wait=60s`);
  expect(next).toMatchObject({ reset: false, events: expect.arrayContaining([expect.objectContaining({ name: id })]) });
  expect((await readLog(tasks[0].id)).text).toBe('kept\n');
});
