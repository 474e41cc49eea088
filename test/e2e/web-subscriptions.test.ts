/** Tests a web UI client against a generated cluster, through the socket, web thread, model and connection together. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { openFetchTransport } from '../../src/views/web/live/fetch-transport.js';
import { MasterConnection } from '../../src/views/web/live/master-connection.js';
import { connectTab } from '../harness/web-backend-client.js';
import { startWebCluster, type WebCluster } from '../harness/web-cluster.js';

let cluster: WebCluster;
let link: MasterConnection;

beforeAll(async () => {
  cluster = await startWebCluster({ agents: 20, tasks: 300, eventsPerSecond: 50 });
  link = connectTab(cluster.port);
});

afterAll(async () => {
  link.sleep();
  await cluster.close();
});

const soon = { timeout: 60_000, interval: 50 };

test('web UI subscriptions receive a snapshot and then live updates', async () => {
  const onChange = vi.fn();
  const part = link.open({ part: 'cluster' }, onChange);
  const totals = link.open({ part: 'totals' }, onChange);
  const tasks = link.open({ part: 'table', table: 'tasks', from: 0, count: 50, facts: ['resources'] }, onChange);
  await vi.waitFor(() => expect(part.value?.connection.kind).toBe('live'), soon);
  await vi.waitFor(() => expect(tasks.value?.rows).toHaveLength(50), soon);
  expect(totals.value?.agentCount).toBe(20);
  const before = tasks.value;
  await vi.waitFor(() => expect(tasks.value).not.toBe(before), soon);
  expect(tasks.value?.rows).toHaveLength(50);
  expect(tasks.value?.rows[0]?.cells).toHaveProperty('state');
  expect(tasks.value?.rows[0]?.facts).toHaveProperty('resources.cpus');
  // Heartbeats keep resetting the silence. The test waits for one instead of limiting how late it may be.
  await vi.waitFor(() => expect(link.silence()).toBeLessThan(3), soon);
  for (const open of [part, totals, tasks]) open.close();
});

test('a table subscription can change its window, sort order and filter', async () => {
  const agents = link.open({ part: 'table', table: 'agents', from: 0, count: 5, columns: ['host'] }, () => undefined);
  await vi.waitFor(() => expect(agents.value?.rows).toHaveLength(5), soon);
  agents.change({
    part: 'table',
    table: 'agents',
    from: 3,
    count: 4,
    columns: ['host'],
    order: { column: 'host', descending: false },
  });
  await vi.waitFor(() => expect(agents.value?.from).toBe(3), soon);
  const hosts = agents.value?.rows.map(({ cells }) => cells.host) ?? [];
  expect(hosts).toEqual([...hosts].sort());
  agents.change({ part: 'table', table: 'agents', from: 0, count: 4, filter: 'host=none', columns: ['host'] });
  await vi.waitFor(() => expect(agents.value?.size).toBe(0), soon);
  expect(agents.value?.total).toBe(20);
  agents.close();
});

test('the groups of the agent map add up to the whole cluster', async () => {
  const map = link.open({ part: 'map', by: 'rack' }, () => undefined);
  await vi.waitFor(() => expect(map.value?.rows).toHaveLength(20), soon);
  const groups = map.value?.groups ?? [];
  expect(groups.map(({ key }) => key)).toEqual([...new Set(map.value?.rows.map(({ group }) => group))]);
  expect(groups.reduce((sum, { agents }) => sum + agents, 0)).toBe(20);
  // Each rack has one agent, so its shares are that agent's.
  expect(groups.map(({ shares }) => shares)).toEqual(map.value?.rows.map(({ shares }) => shares));
  expect(groups[0]?.shares).toMatchObject({ CPU: expect.any(Number), Memory: expect.any(Number) });
  map.close();
});

test('valid web UI queries get responses, and invalid ones are rejected', async () => {
  const info = await link.ask({ ask: 'mesoctl', call: { type: 'GET_INFO' } });
  expect(info.info?.term).toBeGreaterThan(0);
  const fields = await link.ask({ ask: 'fields', table: 'tasks' });
  expect(fields.find(({ key }) => key === 'state')?.words).toContain('RUNNING');
  await expect(link.ask({ ask: 'mesoctl', call: { type: 'SUBSCRIBE' } })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  await expect(link.ask({ ask: 'files', task: 'no/task', path: '' })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(link.ask({ ask: 'nothing' } as never)).rejects.toMatchObject({ code: 'BAD_INPUT' });
});

test('a running task has log and usage subscriptions', async () => {
  const tasks = link.open(
    { part: 'table', table: 'tasks', from: 0, count: 1, filter: 'state=running' },
    () => undefined,
  );
  await vi.waitFor(() => expect(tasks.value?.rows).toHaveLength(1), soon);
  const task = tasks.value?.rows[0]?.key ?? '';
  const log = link.open({ part: 'log', task, file: 'stdout' }, () => undefined);
  const usage = link.open({ part: 'usage', task }, () => undefined);
  await vi.waitFor(() => expect(log.value?.rows.length).toBeGreaterThan(100), soon);
  await vi.waitFor(() => expect(usage.value?.cpus).toBeGreaterThan(0), soon);
  for (const part of [tasks, log, usage]) part.close();
});

test('subscriptions and queries also work without a WebSocket', async () => {
  const other = new MasterConnection((events) => openFetchTransport(`http://127.0.0.1:${cluster.port}`, events));
  const totals = other.open({ part: 'totals' }, () => undefined);
  await vi.waitFor(() => expect(totals.value?.agentCount).toBe(20), soon);
  const before = totals.value;
  await vi.waitFor(() => expect(totals.value).not.toBe(before), soon);
  expect(await other.ask({ ask: 'fields', table: 'roles' })).not.toHaveLength(0);
  other.sleep();
  const lost = await fetch(`http://127.0.0.1:${cluster.port}/ui/stream`, { method: 'POST', body: '{}' });
  expect(lost.status).toBe(404);
});

test('a POST that the browser resends is executed once', async () => {
  const send = globalThis.fetch;
  vi.stubGlobal('fetch', async (url: string, request: RequestInit) => {
    if (request.method === 'POST') await send(url, request);
    return send(url, request);
  });
  const lines: string[] = [];
  const transport = openFetchTransport(`http://127.0.0.1:${cluster.port}`, {
    onOpen: () => transport.send(JSON.stringify({ type: 'ask', id: 1, question: { ask: 'fields', table: 'roles' } })),
    onText: (line) => lines.push(line),
    onClose: () => undefined,
  });
  const answersTo = (id: number) => lines.filter((line) => JSON.parse(line).id === id).length;
  try {
    await vi.waitFor(() => expect(answersTo(1)).toBeGreaterThan(0), soon);
    transport.send(JSON.stringify({ type: 'ask', id: 2, question: { ask: 'fields', table: 'roles' } }));
    await vi.waitFor(() => expect(answersTo(2)).toBeGreaterThan(0), soon);
    expect(answersTo(1)).toBe(1);
  } finally {
    transport.close();
    vi.unstubAllGlobals();
  }
});
