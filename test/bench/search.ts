/**
 * Measures the web UI's search, from the requests of one keystroke until every source has responded. It uses a real
 * master and scheduler, and speaks the browser's protocol. Each app has one running instance on an emulated agent and one
 * route, and every twentieth is accompanied by a job. The first query follows the overview's first data.
 * Run: npm run bench -- search [AGENTS] [APPS] [ROUNDS]
 */
import { strict as assert } from 'node:assert';
import { WebSocket } from 'ws';
import { type BrowserMessage, type MasterMessage, WEBSOCKET_PATH } from '../../src/views/web/protocol.js';
import { SEARCH_SOURCES, type SearchResponse } from '../../src/views/web/search-protocol.js';
import { until } from '../harness/process.mjs';
import { printHeader, printRuns } from './report.js';
import { LONG_DEADLINE, ServicesBenchCluster } from './services-cluster.js';

const [agents = 10_000, apps = 10_000, rounds = 7] = process.argv.slice(2).map(Number);
/** Larger requests can cost the scheduler its lease on a busy machine. */
const APPS_PER_REQUEST = 100;
const APPS_PER_JOB = 20;
/** The cluster has no accounts, so a browser would not query these sources. */
const SOURCES = SEARCH_SOURCES.filter((source) => !['accounts', 'teams', 'tokens'].includes(source));
/** The first text matches every app, route, task and agent, which costs the most. */
const TEXTS = ['e', `service${apps - 1}`, `emulated-${agents - 1}`, 'xyzzy'];

async function deployWorkloads(): Promise<void> {
  const all = Array.from({ length: apps }, (_, i) => ({
    id: `/group${i % 100}/service${i}`,
    cmd: 'serve',
    cpus: 0.1,
    mem: 64,
    portDefinitions: [{ port: 0 }],
    routes: [`https://service${i}.example.com`],
  }));
  for (let i = 0; i < apps; i += APPS_PER_REQUEST)
    await cluster.send('PUT', '/v2/apps', all.slice(i, i + APPS_PER_REQUEST));
  await cluster.deployed(apps);
  for (let i = 0; i < apps / APPS_PER_JOB; i++)
    await cluster.send('POST', '/v1/jobs', { id: `report${i}`, run: { cmd: 'true', cpus: 0.1, mem: 64, disk: 0 } });
}

/** Connects as a browser tab does, and resolves to a function that runs one search. */
async function openTab(socket: WebSocket): Promise<(text: string) => Promise<readonly SearchResponse[]>> {
  const waiting = new Map<number, (message: MasterMessage) => void>();
  const send = (message: BrowserMessage) => socket.send(JSON.stringify(message));
  let isLive = false;
  let lastId = 1;
  socket.on('open', () => send({ type: 'open', id: 1, part: { part: 'cluster' } }));
  socket.on('message', (data) => {
    const message = JSON.parse(String(data)) as MasterMessage;
    if ('id' in message) waiting.get(message.id)?.(message);
    else if (message.type === 'update')
      isLive ||= (message.parts?.[1]?.connection as { readonly kind: string } | undefined)?.kind === 'live';
  });
  const openedMs = performance.now();
  await until('the tab has live data', () => isLive, { ...LONG_DEADLINE, pollMs: 5 });
  console.log(`first live data of the tab: ${Math.round(performance.now() - openedMs)} ms`);
  return (text) =>
    Promise.all(
      SOURCES.map(async (source) => {
        const id = ++lastId;
        const response = new Promise<MasterMessage>((resolve) => waiting.set(id, resolve));
        send({ type: 'ask', id, question: { ask: 'search', source, text } });
        const message = await response;
        assert.ok(message.type === 'answer', `${source}: ${JSON.stringify(message)}`);
        return message.value as SearchResponse;
      }),
    );
}

async function measure(socket: WebSocket): Promise<void> {
  const search = await openTab(socket);
  const time = async (text: string) => {
    const startedMs = performance.now();
    const responses = await search(text);
    const elapsedMs = performance.now() - startedMs;
    assert.equal(
      responses.some(({ results }) => results.length > 0),
      text !== 'xyzzy',
    );
    return elapsedMs;
  };
  console.log(`first query: ${Math.round(await time('e'))} ms`);
  for (const text of TEXTS) {
    const times: number[] = [];
    for (let i = 0; i < rounds; i++) times.push(await time(text));
    printRuns(`"${text}"`, times, 'ms');
  }
}

printHeader(`search in ${agents} agents and ${apps} apps`);
const cluster = await ServicesBenchCluster.start(agents);
let socket: WebSocket | undefined;
try {
  await deployWorkloads();
  socket = new WebSocket(`ws://${cluster.master.address}${WEBSOCKET_PATH}`);
  await measure(socket);
} catch (error) {
  console.error(cluster.master.log().slice(-4_000));
  throw error;
} finally {
  socket?.terminate();
  await cluster.stop();
}
