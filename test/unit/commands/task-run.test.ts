/** The framework of `task launch` against a master that misbehaves on purpose. */
import { describe, expect, it } from 'vitest';
import { parseTaskRequest } from '../../../src/cli/workloads/launch/request/task-request.js';
import { parseAgentFilter } from '../../../src/cli/workloads/launch/request/where-request.js';
import { buildLaunchSpec } from '../../../src/cli/workloads/launch/requested-launch.js';
import { TaskRun, type TaskRunOptions } from '../../../src/cli/workloads/launch/task-run.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import { Response as OperatorResponse } from '../../../src/wire/gen/master.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import * as scheduler from '../../../src/wire/gen/scheduler.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { FakeMaster, openStream } from '../client/fake-master.js';
import { startScriptedMaster } from './support/scripted-master.js';

const SLEEP = parseTaskRequest(
  { words: ['sleep', '1'], cpus: '0.1', mem: '32', disk: '0', env: [], role: '*' },
  { userName: 'me', env: {} },
);

function runAll(master: FakeMaster, options: Partial<TaskRunOptions> = {}) {
  const said: string[] = [];
  const never = new AbortController().signal;
  const run = new TaskRun({
    masters: [{ host: '127.0.0.1', port: master.port }],
    launch: buildLaunchSpec(SLEEP),
    detach: false,
    fitTimeoutMs: 60_000,
    write: () => Promise.resolve(),
    printMessage: (line) => said.push(line),
    debug: () => undefined,
    interrupt: never,
    leave: never,
    ...options,
  }).run();
  return { run, said };
}

/** Runs a launch with a single task and returns that task's result. */
function runOn(master: FakeMaster, options: Partial<TaskRunOptions> = {}) {
  return { run: runAll(master, options).run.then(([only]) => only) };
}

function launchedTask(call: scheduler.Call): mesos.TaskInfo | undefined {
  return call.accept?.operations?.[0]?.launch?.task_infos?.[0];
}

const UUID = new Uint8Array(16).fill(7);

describe('TaskRun', () => {
  /**
   * Starts a master that drops the connection once the task is running. `onReconcile` then answers each RECONCILE call,
   * numbered from 1.
   */
  async function lostAndFound(
    onReconcile: (times: number, publish: (more: Partial<mesos.TaskStatus>) => void) => void,
  ) {
    let taskId: mesos.TaskID = { value: '' };
    let times = 0;
    const { master, cut } = await startScriptedMaster((call, send) => {
      const publish = (more: Partial<mesos.TaskStatus>) => {
        const status: mesos.TaskStatus = { task_id: taskId, agent_id: { value: 'S' }, state: 'TASK_FAILED', ...more };
        send({ type: 'UPDATE', update: { status } });
      };
      const task = launchedTask(call);
      if (task !== undefined) {
        taskId = task.task_id;
        publish({ state: 'TASK_RUNNING', uuid: UUID });
      }
      if (call.type === 'ACKNOWLEDGE' && call.acknowledge?.uuid[0] === 7) cut();
      if (call.type === 'RECONCILE') onReconcile(++times, publish);
    });
    return master;
  }
  const SECOND_HAND = { reason: 'REASON_RECONCILIATION', message: 'latest known state' } as const;
  const OWN_WORD = { message: 'Command exited with status 5', uuid: new Uint8Array(16).fill(8) };

  it("waits for the agent's update when reconciliation returns only the terminal state", async () => {
    const master = await lostAndFound((_, publish) => {
      publish(SECOND_HAND);
      publish(OWN_WORD);
    });
    expect(await runOn(master).run).toMatchObject({ kind: 'ended', outcome: { exitStatus: 5 } });
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it("keeps waiting for the agent's update when the first heartbeat causes a second RECONCILE", async () => {
    const master = await lostAndFound((times, publish) => {
      publish(SECOND_HAND);
      if (times === 2) publish(OWN_WORD);
    });
    expect(await runOn(master).run).toMatchObject({ kind: 'ended', outcome: { exitStatus: 5 } });
    expect(master.types.filter((type) => type === 'RECONCILE')).toHaveLength(2);
  });

  it("falls back to the reconciled state when the agent's update does not arrive in time", async () => {
    const master = await lostAndFound((_, publish) => publish(SECOND_HAND));
    expect(await runOn(master, { agentUpdateTimeoutMs: 0 }).run).toMatchObject({
      kind: 'ended',
      outcome: { exitStatus: 125, problem: expect.stringContaining('latest known state') },
    });
  });

  it('reports an unreachable master once, however often it retries', async () => {
    const leave = new AbortController();
    const { master } = await startScriptedMaster((call, send) => {
      const task = launchedTask(call);
      if (task === undefined) return;
      const status = { task_id: task.task_id, agent_id: { value: 'S' }, uuid: UUID };
      send({ type: 'UPDATE', update: { status: { ...status, state: 'TASK_RUNNING' } } });
    });
    const { run, said } = runAll(master, { leave: leave.signal });
    await expect.poll(() => master.types).toContain('ACKNOWLEDGE');
    await master.close();
    const told = () => said.filter((line) => line.includes('retrying'));
    await expect
      .poll(told, { timeout: 10_000 })
      .toContainEqual(expect.stringMatching(/^cannot reach any master.*\(refused\); /));
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    leave.abort({ signal: 2 });
    await run;
    expect(told()).toEqual([...new Set(told())]);
  });

  it('relaunches a dropped task with a new id and fails after five attempts', async () => {
    const ids = new Set<string>();
    const { master } = await startScriptedMaster((call, send) => {
      const task = launchedTask(call);
      if (task === undefined) return;
      ids.add(task.task_id.value);
      const status: mesos.TaskStatus = { task_id: task.task_id, state: 'TASK_DROPPED', message: 'offer is gone' };
      send({ type: 'UPDATE', update: { status } });
    });
    expect(await runOn(master).run).toMatchObject({
      kind: 'ended',
      outcome: { exitStatus: 125, problem: expect.stringContaining('offer is gone') },
    });
    expect(ids.size).toBe(5);
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it('does not relaunch a task that the agent dropped because its setup failed', async () => {
    const { master } = await startScriptedMaster((call, send) => {
      const task = launchedTask(call);
      if (task === undefined) return;
      const status = { task_id: task.task_id, state: 'TASK_DROPPED', reason: 'REASON_EXECUTOR_TERMINATED' } as const;
      send({ type: 'UPDATE', update: { status } });
    });
    expect(await runOn(master).run).toMatchObject({ kind: 'ended', outcome: { exitStatus: 125 } });
    expect(master.types.filter((type) => type === 'ACCEPT')).toHaveLength(1);
  });

  it.concurrent.for([
    { gpus: [4, 8], fallsBack: true },
    { gpus: [4, 0], fallsBack: false },
    { gpus: [4, 0], where: 'hostname=h4', fallsBack: true },
    { gpus: [4, 0], where: 'hostname~h.', fallsBack: false },
    { gpus: [], fallsBack: false },
  ])(
    'requests GPU agents only if there are no others: $gpus $where',
    async ({ fallsBack, gpus, where }, { expect, onTestFinished }) => {
      const agents = gpus.map((value) => ({
        agent_info: { hostname: `h${value}` },
        active: true,
        version: '1',
        total_resources: [{ name: 'gpus', type: 'SCALAR' as const, scalar: { value } }],
      }));
      const master = await FakeMaster.start(({ call, path }, response) => {
        if (call.type === 'SUBSCRIBE') {
          openStream(response);
          const subscribed = { framework_id: { value: 'fw' }, heartbeat_interval_seconds: 15 };
          response.write(encodeRecord(encodeProtobuf(scheduler.Event, { type: 'SUBSCRIBED', subscribed })));
          const excluded = {
            id: { value: 'o' },
            framework_id: { value: 'fw' },
            agent_id: { value: 'S' },
            hostname: 'cpu',
          };
          if (where)
            response.write(
              encodeRecord(encodeProtobuf(scheduler.Event, { type: 'OFFERS', offers: { offers: [excluded] } })),
            );
        } else if (path === '/api/v1') {
          response.writeHead(200, { 'Content-Type': 'application/x-protobuf' });
          response.end(encodeProtobuf(OperatorResponse, { type: 'GET_AGENTS', get_agents: { agents } }));
        } else response.writeHead(202).end();
      });
      onTestFinished(() => master.close());
      const interrupt = new AbortController();
      const launch = buildLaunchSpec({ ...SLEEP, where: where ? parseAgentFilter([where]) : undefined });
      const { run } = runAll(master, { interrupt: interrupt.signal, launch });
      await expect
        .poll(() => master.seen.map(({ call, path }) => call.type ?? path), { timeout: 20_000 })
        .toContain(fallsBack ? 'UPDATE_FRAMEWORK' : '/api/v1');
      await new Promise((resolve) => setTimeout(resolve, 300));
      interrupt.abort();
      await run;
      const capabilities = master.seen.flatMap(
        ({ call }) => (call as scheduler.Call).update_framework?.framework_info.capabilities ?? [],
      );
      expect(capabilities.some(({ type }) => type === 'GPU_RESOURCES')).toBe(fallsBack);
    },
  );

  it('sends no call if it is interrupted before it starts', async () => {
    const { master } = await startScriptedMaster(() => undefined);
    const abort = new AbortController();
    abort.abort({ signal: 2 });
    expect(await runOn(master, { interrupt: abort.signal }).run).toEqual({ kind: 'left', placement: undefined });
    expect(master.types).toEqual([]);
  });

  it('does not relaunch a dropped task after an interrupt', async () => {
    const abort = new AbortController();
    const { master } = await startScriptedMaster((call, send) => {
      const task = launchedTask(call);
      if (task === undefined) return;
      abort.abort({ signal: 2 });
      send({ type: 'UPDATE', update: { status: { task_id: task.task_id, state: 'TASK_DROPPED' } } });
    });
    expect(await runOn(master, { interrupt: abort.signal }).run).toMatchObject({
      kind: 'left',
      placement: { agentId: 'S' },
    });
    expect(master.types.filter((type) => type === 'ACCEPT')).toHaveLength(1);
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it('fails with NO_FIT and the requested resources when no offer fits in time', async () => {
    const { master } = await startScriptedMaster(() => undefined);
    const request = parseTaskRequest(
      { words: ['big'], cpus: '64', mem: '32', disk: '0', env: [], role: '*' },
      { userName: 'me', env: {} },
    );
    await expect(runOn(master, { launch: buildLaunchSpec(request), fitTimeoutMs: 50 }).run).rejects.toMatchObject({
      code: 'NO_FIT',
      message: expect.stringContaining('cpus 64, mem 32M'),
    });
    expect(master.types).toContain('DECLINE');
    expect(master.types).not.toContain('ACCEPT');
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it('does not tear down the framework when it detaches', async () => {
    const { master } = await startScriptedMaster((call, send) => {
      const task = launchedTask(call);
      if (task === undefined) return;
      const status: mesos.TaskStatus = {
        task_id: task.task_id,
        agent_id: { value: 'S' },
        state: 'TASK_RUNNING',
        uuid: UUID,
      };
      send({ type: 'UPDATE', update: { status } });
    });
    expect(await runOn(master, { detach: true }).run).toMatchObject({
      kind: 'detached',
      placement: { frameworkId: 'fw', hostname: 'h' },
    });
    expect(master.types).toContain('ACKNOWLEDGE');
    expect(master.types).not.toContain('TEARDOWN');
    const subscribe = master.seen[0]?.call as scheduler.Call;
    expect(subscribe.subscribe?.framework_info.failover_timeout).toBeGreaterThan(86_400);
  });
});
