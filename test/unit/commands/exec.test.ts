/** Tests the errors of `task exec`. test/containers/exec.test.ts covers the successful cases. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { execInTask } from '../../../src/cli/workloads/task/exec-task.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { agentOf, FakeCluster, taskOf } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

const server = createServer();
afterEach(() => new Promise((resolve) => server.close(resolve)));

/** Starts a fake agent that answers every call with `status` and `text`. */
async function startFakeAgent(status: number, text: string): Promise<api.Agent> {
  server.removeAllListeners('request').on('request', (request, response) => {
    request.resume().on('end', () => response.writeHead(status, { 'content-type': 'text/plain' }).end(text));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return agentOf(1, { port: (server.address() as AddressInfo).port });
}

class Cluster extends FakeCluster {
  override async find(request: api.Call_Find): Promise<api.Response_Find> {
    const found = await super.find(request);
    const container_status = { container_id: { value: 'c' } };
    const matches = (found.matches ?? []).map((match) => ({
      ...match,
      task_detail: {
        statuses: [{ task_id: { value: 'web.1' }, state: 'TASK_RUNNING', container_status }],
      } as unknown as api.Response_Match['task_detail'],
    }));
    return { ...found, matches };
  }
}

function exec(agent: api.Agent, task: Partial<api.Task> = {}, more: object = {}): Promise<number> {
  const client = new Cluster({ agents: [agent], tasks: [taskOf('web.1', task)] });
  const session = { client, console: new FakeConsole(), timeoutMs: 5_000, nowMs: () => 0 };
  const options = {
    reference: 'web',
    framework: undefined,
    words: ['sh'],
    misplaced: [],
    interactive: false,
    tty: false,
  };
  return execInTask({ ...options, ...more }, session);
}

it.each([
  [501, 'This agent does not support the call LAUNCH_NESTED_CONTAINER_SESSION yet'],
  // The response of release 650408f.
  [406, "Expecting 'Accept' to allow application/json or application/x-protobuf"],
])('task exec reports that the agent needs an upgrade when it responds with %i', async (status, text) => {
  const agent = await startFakeAgent(status, text);
  await expect(exec(agent)).rejects.toMatchObject({
    code: 'REFUSED',
    message: expect.stringMatching(/node-1 .*upgrade it first/),
  });
});

it("task exec reports the agent's reason for a rejection", async () => {
  const agent = await startFakeAgent(400, 'there is no user ann');
  await expect(exec(agent)).rejects.toMatchObject({
    code: 'LAUNCH_FAILED',
    message: 'node-1 cannot run the command in web.1: there is no user ann',
  });
});

it.each([
  [{ state: 'TASK_FINISHED' as const }, {}, 'REFUSED', 'web.1 is not running: it is FINISHED'],
  [{}, { state: 'UNREACHABLE' as const }, 'AGENT_UNREACHABLE', 'web.1 is on node-1, which cannot be reached'],
])('task exec in task %j on agent %j fails with %s', async (task, agent, code, message) => {
  await expect(exec(agentOf(1, agent), task)).rejects.toMatchObject({ code, message });
});

it.each([
  [{ words: [] }, 'mesoctl task exec -it web -- sh'],
  [{ words: [], misplaced: ['ls', '-l', '/tmp'] }, 'mesoctl task exec web -- ls -l /tmp'],
  [{ words: [], misplaced: ['cat a | wc'] }, "mesoctl task exec web -- 'cat a | wc'"],
])('task exec suggests the correct syntax for %j', async (more, suggestion) => {
  await expect(exec(agentOf(1), {}, more)).rejects.toMatchObject({ code: 'BAD_INPUT', suggestions: [suggestion] });
});
