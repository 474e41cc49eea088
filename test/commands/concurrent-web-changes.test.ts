/** The web UI's edits of the maintenance schedule and of quotas keep concurrent changes. */
import { once } from 'node:events';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import {
  type BrowserRequest,
  type MasterMessage,
  type ResponseFor,
  WEBSOCKET_PATH,
} from '../../src/views/web/protocol.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

let cluster: Cluster;
/** A plain socket, because a page gives up its connection after a few silent seconds, as on a busy machine. */
let socket: WebSocket;
const messages: MasterMessage[] = [];
let lastId = 0;

beforeAll(async () => {
  cluster = await startCluster({ agents: 0 });
  socket = new WebSocket(`ws://${cluster.master.address}${WEBSOCKET_PATH}`);
  socket.on('message', (data) => messages.push(JSON.parse(String(data))));
  await once(socket, 'message');
}, 120_000);

afterAll(async () => {
  socket?.terminate();
  await cluster?.stop();
});

async function ask<Request extends BrowserRequest>(question: Request): Promise<ResponseFor<Request>> {
  const id = ++lastId;
  socket.send(JSON.stringify({ type: 'ask', id, question }));
  const response = await until('the master responds', () => messages.find((one) => 'id' in one && one.id === id));
  if (response.type !== 'answer') throw new Error(JSON.stringify(response));
  return response.value as ResponseFor<Request>;
}

it('stores simultaneous changes of the schedule', async () => {
  const change = (hostname: string, window?: { startMs: number }) =>
    ask({ ask: 'changeSchedule', machines: [{ hostname }], window });
  await change('old', { startMs: 1 });
  await Promise.all([change('a', { startMs: 2 }), change('old'), change('b', { startMs: 3 })]);
  const { get_maintenance_schedule } = await ask({ ask: 'mesos', call: { type: 'GET_MAINTENANCE_SCHEDULE' } });
  const machines = get_maintenance_schedule?.schedule.windows?.flatMap(({ machine_ids = [] }) => machine_ids);
  expect(machines?.map(({ hostname }) => hostname).sort()).toEqual(['a', 'b']);
});

it('stores simultaneous changes of a quota', async () => {
  const change = (limits: Record<string, number | null>) =>
    ask({ ask: 'changeQuota', role: 'eng', guarantees: {}, limits, force: false });
  await change({ disk: 1 });
  await Promise.all([change({ cpus: 2 }), change({ disk: null }), change({ mem: 3 })]);
  const { get_quota } = await ask({ ask: 'mesos', call: { type: 'GET_QUOTA' } });
  expect(get_quota?.status.configs?.map(({ limits }) => limits)).toEqual([{ cpus: { value: 2 }, mem: { value: 3 } }]);
});
