/** Tests which task or executor `why app` blames when an instance waits for its reservation. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { explainOccupiedReservation } from '../../../src/views/explain/occupied-reservation.js';
import { Response } from '../../../src/wire/gen/agent.js';
import { encodeMessage } from '../../../src/wire/message-body.js';

const ID = 'db.instance-1';
const BUILT_IN = 'services-0123456789ab';

function usageOf(instanceId: string, frameworkId = 'F1') {
  const labels = { labels: [{ key: 'marathon_task_id', value: instanceId }] };
  const reservations = [{ type: 'DYNAMIC', role: 'shop', labels }];
  return {
    framework_id: { value: frameworkId },
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, reservations }],
  };
}

function withTask(id: string, use: object, list = 'launched_tasks') {
  const task = { name: id, task_id: { value: id }, agent_id: { value: 'S1' }, state: 'TASK_RUNNING', ...use };
  return { get_tasks: { [list]: [task] } };
}

function withExecutor(use: object) {
  return { get_executors: { executors: [{ executor_info: { executor_id: { value: 'e' }, ...use } }] } };
}

test.each([
  ['a task on its CPUs', withTask('t', usageOf(ID)), 'Task t'],
  ['an executor on its CPUs', withExecutor(usageOf(ID)), 'Executor e'],
  ['a task on another reservation', withTask('t', usageOf('db.instance-2')), undefined],
  ['a terminated task', withTask('t', usageOf(ID), 'terminated_tasks'), undefined],
  ['its own task', withTask(`${ID}._app.1`, usageOf(ID, BUILT_IN)), undefined],
  ['its own executor', withExecutor(usageOf(ID, BUILT_IN)), undefined],
  ['an agent that denies access', undefined, undefined],
])('explains a waiting instance with %s', async (_, state, occupant) => {
  const get_frameworks = { frameworks: [{ framework_info: { id: { value: 'F1' }, name: 'batch', user: 'ann' } }] };
  const server = createServer((__, response) => {
    response.writeHead(state === undefined ? 403 : 200, { 'content-type': 'application/x-protobuf' });
    response.end(encodeMessage('protobuf', Response, { type: 'GET_STATE', get_state: { get_frameworks, ...state } }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const agent = { ip: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const client = { accessToAgent: () => undefined, find: () => Promise.resolve({ matches: [{ agent }] }) };
  const report = {
    verdict: { code: 'volume-unavailable' },
    instances: [{ id: ID, phase: 'waiting' }],
    reservations: [{ instanceId: ID, place: { agentId: 'S1', host: 'node-1' } }],
  };
  const explanation = await explainOccupiedReservation(client as never, report as never, new AbortController().signal);
  expect(explanation?.summary).toBe(occupant && `${occupant} of framework "batch" occupies its reservation on node-1.`);
});
