/**
 * Checks and health checks on a real agent. Commands run in the task's container; HTTP and TCP checks call a server in
 * this test, whose network the tasks share. See docs/reference/protocol.md#checks-of-tasks. test/unit/agent/checks.test.ts tests
 * the rules.
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, Framework, findMarked, startAgentCluster, type Task } from '../e2e/agent-fixture.js';
import type { Json } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const QUICK = { delay_seconds: 0, interval_seconds: 0.1, grace_period_seconds: 0 };

describe('task checks', () => {
  let cluster: Cluster;
  let framework: Framework;
  let answer = 200;
  const server = createServer((_request, response) => response.writeHead(answer).end());

  beforeAll(async () => {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    cluster = await startAgentCluster();
    framework = await Framework.subscribe(cluster);
  });
  afterAll(async () => {
    server.close();
    await cluster?.stop();
  });

  const port = () => (server.address() as AddressInfo).port;

  async function start(info: Json, command = 'exec sleep 1000'): Promise<Task> {
    const task = await framework.start(command, { info });
    await task.reaches('TASK_RUNNING');
    return task;
  }

  /** Acknowledges updates until a status satisfies `isSo`, and returns that status. */
  async function waitForStatus(task: Task, what: string, isSo: (status: Json) => boolean): Promise<Json> {
    return until(
      what,
      async () => {
        await framework.acknowledgeAll();
        return task.statuses().find(isSo);
      },
      { explain: () => JSON.stringify(task.statuses()) },
    );
  }

  it("report the exit code of a command in the task's container, and clean up after it", async () => {
    const seen = 'pwd; ps | grep -c "[s]leep 1000"; echo $MESOS_TASK_ID $DEEP >&2';
    const environment = { variables: [{ name: 'DEEP', value: '1' }] };
    // The rename is atomic, so the test never reads the partial output of the next check.
    const value = `(${seen}) > seen.tmp 2>&1; mv seen.tmp seen; test -e ready || exit 4`;
    const command = { command: { value, environment } };
    const task = await start({ check: { type: 'COMMAND', command, delay_seconds: 0, interval_seconds: 0.1 } });
    const code = (wanted: number) => (status: Json) => status.check_status?.command?.exit_code === wanted;
    const found = await waitForStatus(task, 'exit status 4', code(4));
    expect(found).toMatchObject({ state: 'TASK_RUNNING', reason: 'REASON_TASK_CHECK_STATUS_UPDATED' });
    expect(task.file('seen')).toMatch(new RegExp(`^${task.sandbox}\\n\\d+\\n${task.id} 1\\n$`));
    writeFileSync(join(task.sandbox, 'ready'), '');
    await waitForStatus(task, 'exit status 0', code(0));
    await task.kill();
    expect(await task.ended()).toMatchObject({ state: 'TASK_KILLED', check_status: { type: 'COMMAND', command: {} } });
    expect(task.statuses().map((status) => status.check_status?.command?.exit_code)).toEqual(
      [undefined, undefined, 4, 0, undefined, undefined].slice(0, task.statuses().length),
    );
    const logs = join(agentOf(cluster).workDir, 'checks');
    await until('the check processes are cleaned up', () => readdirSync(logs).length === 0);
  });

  it('kill a task after three failed HTTP health checks', async () => {
    answer = 200;
    const task = await start({ health_check: { ...QUICK, type: 'HTTP', http: { port: port(), path: '/ready' } } });
    await waitForStatus(task, 'healthy', ({ healthy }) => healthy === true);
    answer = 503;
    expect(await task.ended()).toMatchObject({ state: 'TASK_KILLED', healthy: false });
    expect(task.statuses().flatMap(({ healthy, message }) => (healthy === false ? [message] : []))).toEqual([
      ...[1, 2, 3].map((count) => `Health check failed (${count} of 3): received HTTP status 503`),
      'Command terminated with signal Terminated',
    ]);
  });

  it('pass a TCP health check, and fail a command that times out', async () => {
    const open = await start({ health_check: { ...QUICK, type: 'TCP', tcp: { port: port() } } });
    await waitForStatus(open, 'healthy', ({ healthy }) => healthy === true);
    await open.kill();
    await open.ended();
    const command = { value: 'exec sleep 1001' };
    const stuck = await start({ health_check: { ...QUICK, type: 'COMMAND', command, timeout_seconds: 0.3 } });
    const unhealthy = await waitForStatus(stuck, 'unhealthy', ({ healthy }) => healthy === false);
    expect(unhealthy.message).toBe('Health check failed (1 of 3): Command timed out after 300ms');
    expect(await stuck.ended()).toMatchObject({ state: 'TASK_KILLED', healthy: false });
    expect(findMarked('sleep\x001001')).toEqual([]);
  });

  it('resume with their failure count after kill -9 of the agent', async () => {
    answer = 200;
    const health_check = {
      ...QUICK,
      type: 'HTTP',
      http: { port: port() },
      consecutive_failures: 5,
      interval_seconds: 0.5,
    };
    const task = await start({ health_check });
    await waitForStatus(task, 'healthy', ({ healthy }) => healthy === true);
    answer = 500;
    await waitForStatus(task, 'two failures', ({ message }) => message?.includes('(2 of 5)'));
    await agentOf(cluster).kill();
    await agentOf(cluster).restart();
    await task.ended();
    const counts = task.statuses().flatMap(({ message }) => /\((\d) of 5\)/.exec(message ?? '')?.[1] ?? []);
    expect([...new Set(counts)]).toEqual(['1', '2', '3', '4', '5']);
  });
});
