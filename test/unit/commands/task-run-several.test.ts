/** Tests the placement, queueing, output and exit status of a launch with several tasks. */
import { describe, expect, it } from 'vitest';
import { PrefixedLineWriter } from '../../../src/cli/shared/logs/labelled-lines.js';
import { packTasksIntoOffers } from '../../../src/cli/workloads/launch/fill-offers.js';
import { parseLaunchFile } from '../../../src/cli/workloads/launch/launch-file.js';
import type { LaunchSpec } from '../../../src/cli/workloads/launch/launch-part.js';
import { combineTaskExitStatuses } from '../../../src/cli/workloads/launch/report-result.js';
import { parseTaskRequest, type TaskRequestInput } from '../../../src/cli/workloads/launch/request/task-request.js';
import { buildLaunchSpec } from '../../../src/cli/workloads/launch/requested-launch.js';
import { TaskRun, type TaskRunOptions, type TaskRunResult } from '../../../src/cli/workloads/launch/task-run.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import type * as scheduler from '../../../src/wire/gen/scheduler.js';
import type { FakeMaster } from '../client/fake-master.js';
import { startScriptedMaster } from './support/scripted-master.js';

function instances(count: number, input: Partial<TaskRequestInput> = {}): LaunchSpec {
  const given = { words: ['web'], cpus: '0.5', mem: '32', env: [], role: '*', ...input };
  return buildLaunchSpec(parseTaskRequest(given, { userName: 'me', env: {} }), { instances: count });
}

function runOn(master: FakeMaster, options: Partial<TaskRunOptions> & Pick<TaskRunOptions, 'launch'>) {
  const said: string[] = [];
  const never = new AbortController().signal;
  const run = new TaskRun({
    masters: [{ host: '127.0.0.1', port: master.port }],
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

/** Returns the task ids in an ACCEPT or KILL call. */
function tasksOf({ accept, kill }: scheduler.Call): readonly string[] {
  const infos = (accept?.operations ?? []).flatMap(({ launch, launch_group }) => [
    ...(launch?.task_infos ?? []),
    ...(launch_group?.task_group.tasks ?? []),
  ]);
  return [...infos.map(({ task_id }) => task_id.value), ...(kill === undefined ? [] : [kill.task_id.value])];
}

let uuids = 0;
function update(value: string, state: mesos.TaskState, more: Partial<mesos.TaskStatus> = {}): scheduler.Event {
  const uuid = new Uint8Array(16).fill(++uuids);
  const status: mesos.TaskStatus = { task_id: { value }, agent_id: { value: 'S' }, state, uuid, ...more };
  return { type: 'UPDATE', update: { status } };
}

const kindsOf = (results: readonly TaskRunResult[]) => results.map(({ kind }) => kind);

describe('several tasks', () => {
  it('queue behind each other beyond the fit timeout when only some fit at once', async () => {
    const launched: (readonly string[])[] = [];
    const { master, offer } = await startScriptedMaster((call, send) => {
      const ids = tasksOf(call);
      if (call.type !== 'ACCEPT') return;
      launched.push(ids);
      for (const id of ids) send(update(id, 'TASK_RUNNING'));
      const end = () => {
        for (const id of ids) send(update(id, 'TASK_FINISHED'));
        if (launched.length === 1) offer();
      };
      setTimeout(end, 300);
    });
    // This timeout expires long before the first two tasks finish. It must not apply while the launch's own tasks hold
    // the resources.
    const { run, said } = runOn(master, { launch: instances(3), fitTimeoutMs: 100 });
    expect(kindsOf(await run)).toEqual(['ended', 'ended', 'ended']);
    expect(launched.map((ids) => ids.map((id) => id.slice(0, -9)))).toEqual([['web.1', 'web.2'], ['web.3']]);
    expect(said.join()).toContain('web.3 has waited');
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it('keep running with --detach even if one of them was never placed', async () => {
    const { master } = await startScriptedMaster((call, send) => {
      if (call.type === 'ACCEPT') for (const id of tasksOf(call)) send(update(id, 'TASK_RUNNING'));
    });
    const results = await runOn(master, { launch: instances(3), detach: true, fitTimeoutMs: 300 }).run;
    expect(kindsOf(results)).toEqual(['detached', 'detached', 'unplaced']);
    expect(master.types).not.toContain('TEARDOWN');
    expect(() => combineTaskExitStatuses(results, undefined, () => undefined)).toThrow('web.3 has waited');
  });

  it('are killed on Ctrl-C, and pending ones are never launched', async () => {
    const interrupt = new AbortController();
    const killed: string[] = [];
    const { master } = await startScriptedMaster((call, send) => {
      const ids = tasksOf(call);
      for (const id of ids) send(update(id, call.type === 'KILL' ? 'TASK_KILLED' : 'TASK_RUNNING'));
      if (call.type === 'KILL') killed.push(...ids);
      if (call.type === 'ACKNOWLEDGE') interrupt.abort({ signal: 2 });
    });
    const results = await runOn(master, { launch: instances(3), interrupt: interrupt.signal }).run;
    expect(kindsOf(results)).toEqual(['ended', 'ended', 'left']);
    expect(killed).toHaveLength(2);
    expect(master.types.at(-1)).toBe('TEARDOWN');
  });

  it('of a group are relaunched together with new ids after TASK_DROPPED', async () => {
    const text = `tasks:
      - {name: a, task_id: {value: a}, command: {value: x}}
      - {name: b, task_id: {value: b}, command: {value: x}}`;
    const launched: (readonly string[])[] = [];
    const { master } = await startScriptedMaster((call, send) => {
      const ids = tasksOf(call);
      if (call.type !== 'ACCEPT') return;
      launched.push(ids);
      const state = launched.length === 1 ? 'TASK_DROPPED' : 'TASK_FINISHED';
      for (const id of ids) send(update(id, state));
      if (state === 'TASK_DROPPED') for (const id of ids) send(update(id, state));
    });
    const launch = parseLaunchFile(text, { file: 'f', role: '*', userName: 'me' });
    expect(kindsOf(await runOn(master, { launch }).run)).toEqual(['ended', 'ended']);
    expect(launched).toEqual([
      ['a', 'b'],
      [expect.stringMatching(/^a\.\w{8}$/), expect.stringMatching(/^b\.\w{8}$/)],
    ]);
  });

  it('get their number in MESOCTL_INSTANCE unless the user sets it', () => {
    const numbersOf = (launch: LaunchSpec) =>
      launch.parts.map(({ tasks: [task] }) => task?.describe([]).command?.environment?.variables?.[0]?.value);
    expect(numbersOf(instances(2))).toEqual(['1', '2']);
    expect(numbersOf(instances(2, { env: ['MESOCTL_INSTANCE=x'] }))).toEqual(['x', 'x']);
  });
});

describe('offers', () => {
  const offerOf = (value: string, cpus: number): mesos.Offer => ({
    id: { value },
    framework_id: { value: 'F' },
    agent_id: { value },
    hostname: value,
    resources: [
      { name: 'cpus', type: 'SCALAR', scalar: { value: cpus } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 1000 } },
      { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 8080, end: 8081 }] } },
    ],
  });
  const countsOf = async (launch: LaunchSpec, offers: readonly mesos.Offer[]) =>
    (await packTasksIntoOffers(offers, launch.parts, () => Promise.reject(new Error('nothing to choose')))).map(
      ({ parts }) => parts.length,
    );

  it('are filled evenly and within their capacity', async () => {
    const offers = [offerOf('a', 2), offerOf('b', 4), offerOf('c', 0.6)];
    expect(await countsOf(instances(5), offers)).toEqual([2, 2, 1]);
    expect(await countsOf(instances(50), offers)).toEqual([4, 8, 1]);
    const samePort = instances(3, { resources: 'ports:[8080-8080]' });
    expect(await countsOf(samePort, offers.slice(0, 2))).toEqual([1, 1]);
  });

  it('are evaluated lazily, only until one is chosen', async () => {
    let tries = 0;
    const parts = instances(2, { networks: ['web'] }).parts.map((part) => ({
      ...part,
      tasks: part.tasks.map((task) => ({ ...task, describe: () => task.describe([tries++]) })),
    }));
    const offers = Array.from({ length: 100 }, (_, i) => offerOf(String(i), 2));
    const filled = await packTasksIntoOffers(offers, parts, ([first]) => Promise.resolve(first));
    expect(filled.slice(0, 3).map((offer) => offer.parts.length)).toEqual([1, 1, 0]);
    expect(tries).toBe(2);
  });
});

describe('the output of several tasks', () => {
  it('is written as whole lines prefixed with the task name', async () => {
    const out: string[] = [];
    const lines = new PrefixedLineWriter('web.1', 6, (stream, data) => {
      out.push(`${stream} ${Buffer.from(data)}`);
      return Promise.resolve();
    });
    const write = (text: string) => lines.write('stdout', Buffer.from(text));
    await write('one\ntw');
    await write('o');
    await lines.write('stderr', Buffer.from('oh'));
    await write('\n\nthree');
    await lines.flush();
    await lines.flush();
    expect(out).toEqual([
      'stdout web.1  | one\n',
      'stdout web.1  | two\nweb.1  | \n',
      'stdout web.1  | three\n',
      'stderr web.1  | oh\n',
    ]);
  });

  it('does not buffer an unterminated line without limit', async () => {
    let size = 0;
    const lines = new PrefixedLineWriter('x', 1, (_, data) => {
      size += data.length;
      return Promise.resolve();
    });
    for (let i = 0; i < 100; i++) await lines.write('stdout', new Uint8Array(2 ** 16));
    expect(size).toBeGreaterThan(2 ** 22);
  });
});

describe('the exit status', () => {
  const ended = (exitStatus: number, isKilled = false): TaskRunResult => {
    const placement = { taskId: 'x', frameworkId: 'F', agentId: 'S', hostname: 'h', agent: undefined, sandbox: '' };
    return { kind: 'ended', outcome: { exitStatus }, isKilled, placement };
  };
  const statusOf = (...results: readonly TaskRunResult[]) =>
    combineTaskExitStatuses(results, undefined, () => undefined);

  it('is that of the first failed task, preferring one that was not killed', () => {
    expect(statusOf(ended(0), ended(0))).toBe(0);
    expect(statusOf(ended(0), ended(143, true), ended(3), ended(4))).toBe(3);
    expect(statusOf(ended(0), ended(143, true))).toBe(143);
    expect(combineTaskExitStatuses([ended(3)], 2, () => undefined)).toBe(130);
  });
});
