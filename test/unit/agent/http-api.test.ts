// Tests of the agent's HTTP routes without real containers: unsupported calls, usage and container filters.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AGENT_PROCESS_NAME } from '../../../src/daemon/agent/drivers/process-names.js';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { addAgentRoutes } from '../../../src/daemon/agent/http/routes.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import { silentLogger } from '../http/fixture.js';

const task = (frameworkId: string, taskId: string) => ({
  frameworkId,
  taskId,
  executorId: taskId,
  container: { id: `${frameworkId}-${taskId}`, phase: 'running' },
  statuses: [],
  info: { resources: [] },
});
const framework = (id: string) => {
  const tasks = ['t1', 't2'].map((taskId) => task(id, taskId));
  return {
    info: { name: id, user: 'root' },
    completedExecutors: [],
    completedTasks: [{ container: { id: `${id}-child`, parentId: `${id}-t1` } }],
    tasks: new Map(tasks.map((one) => [one.taskId, one])),
    executors: new Map(tasks.map((one) => [one.taskId, { ...one, tasks: new Map([[one.taskId, one]]) }])),
  };
};
const view = { frameworks: new Map(['f', 'g'].map((id) => [id, framework(id)])), completedFrameworks: new Map() };
const site = {
  findView: () => view,
  containers: { find: () => undefined },
  usage: () => Promise.resolve(undefined),
  status: () => Promise.resolve(undefined),
  findUsage: (id: string) => (['f-t1', 'f-child'].includes(id) ? [{ at: 8, cpus: undefined, memBytes: 64 }] : []),
} as unknown as AgentHandlerContext;

const router = new Router([AGENT_PROCESS_NAME]);
addAgentRoutes(router, site);
const server = new HttpServer({ router, hostGuard: createHostGuard([]), logger: silentLogger });
let url = '';

beforeAll(async () => {
  url = `http://127.0.0.1:${(await server.listen({ ip: '127.0.0.1', port: 0 })).port}`;
});
afterAll(() => server.close(100));

it('CONTAINER_USAGE returns the samples for a container ID', async () => {
  const ask = async (call: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(call) };
    const answer = await fetch(`${url}/api/mesoctl/v1`, init);
    return answer.status === 200 ? await answer.json() : answer.status;
  };
  const of = (value: string) => ({ type: 'CONTAINER_USAGE', container_usage: { container_id: { value } } });
  expect(await ask(of('f-t1'))).toEqual({ type: 'CONTAINER_USAGE', usage: [{ time: 8, mem_bytes: 64 }] });
  expect(await ask(of('gone'))).toEqual({ type: 'CONTAINER_USAGE' });
  const below = (parent: object) =>
    ask({ type: 'CONTAINER_USAGE', container_usage: { container_id: { value: 'f-child', parent } } });
  expect(await below({ value: 'f-t1' })).toHaveProperty('usage');
  expect(await ask(of('f-child'))).toEqual({ type: 'CONTAINER_USAGE' });
  expect(await below({ value: 'g-t1' })).toEqual({ type: 'CONTAINER_USAGE' });
  expect(await below({ value: 'f-t1', parent: { value: 'g-t1' } })).toEqual({ type: 'CONTAINER_USAGE' });
  expect(await ask({ type: 'CONTAINER_USAGE' })).toBe(400);
  expect(await ask({ type: 'UNKNOWN' })).toBe(501);
});

describe('unsupported agent calls', () => {
  const JSON_TYPE = 'application/json';
  const RECORDIO = 'application/recordio';

  it.each<[string, string, object, object, string]>([
    ['a resource provider', '/api/v1/resource_provider', { 'content-type': JSON_TYPE }, {}, 'resource providers'],
  ])('a call from %s gets 501', async (_what, path, headers, call, text) => {
    const init = { method: 'POST', headers: { ...headers }, body: JSON.stringify(call) };
    const answer = await fetch(url + path, init);
    expect([answer.status, await answer.text()]).toEqual([501, expect.stringContaining(text)]);
  });

  it('malformed requests get 4xx instead of 501', async () => {
    const status = async (headers: object, call: object) =>
      (await fetch(`${url}/api/v1`, { method: 'POST', headers: { ...headers }, body: JSON.stringify(call) })).status;
    expect(await status({ 'content-type': RECORDIO }, {})).toBe(400);
    expect(await status({ 'content-type': JSON_TYPE, accept: RECORDIO }, { type: 'GET_HEALTH' })).toBe(406);
    expect(await status({ 'content-type': JSON_TYPE }, { type: 'ATTACH_CONTAINER_OUTPUT' })).toBe(400);
  });
});

// Mesos' Http::_containers accepts container_id alone, framework_id alone, or framework_id with executor_id.
describe('/containers', () => {
  it.each([
    ['', 4],
    ['?container_id=f-t1', 1],
    ['?framework_id=f', 2],
    ['?framework_id=f&executor_id=t1', 1],
    ['?framework_id=none', 0],
  ])('with the query "%s" returns %i containers', async (query, count) => {
    const answer = await fetch(`${url}/containers${query}`);
    expect([answer.status, ((await answer.json()) as unknown[]).length]).toEqual([200, count]);
  });

  it.each(['executor_id=t1', 'container_id=f-t1&framework_id=f', 'container_id=f-t1&executor_id=t1'])(
    '?%s is 400',
    async (query) => {
      const answer = await fetch(`${url}/containers?${query}`);
      expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining('container_id only')]);
    },
  );
});
