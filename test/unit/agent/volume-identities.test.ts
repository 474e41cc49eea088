/** A complete agent checks the volumes of a launch, and reports their identities. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { EXPECTED_VOLUMES_LABEL, REFUSED_VOLUMES_LABEL } from '../../../src/wire/volume-identity.js';
import { until } from '../http/fixture.js';
import { AgentFixture } from './agent-fixture.js';
import { AGENT_ID, BOOT_ID, CoreHarness, FRAMEWORK_ID, frameworkInfo, taskInfo, welcome } from './core-harness.js';
import { FakeContainerizer, FakeMachine } from './fake-containerizer.js';

const VOLUME: mesos.Resource = {
  ...{ name: 'disk', type: 'SCALAR', scalar: { value: 64 }, reservations: [{ type: 'STATIC', role: 'eng' }] },
  disk: { persistence: { id: 'v' }, volume: { container_path: 'data', mode: 'RW' } },
};

let fixture: AgentFixture;
let machine: FakeMachine;

const start = () =>
  fixture.start(
    { bootId: BOOT_ID, createContainerizer: async ({ events }) => new FakeContainerizer(machine, events) },
    { resources: 'cpus:4;mem:1024;disk(eng):1024' },
  );
const reported = () =>
  fixture.master.frames.flatMap((frame) => (frame.reregister ?? frame).volume_identities?.volumes ?? []).at(-1)
    ?.generation ?? 0;
const expecting = (generation: number) => ({
  labels: { labels: [{ key: EXPECTED_VOLUMES_LABEL, value: JSON.stringify([{ id: 'v', generation }]) }] },
});
const withVolume = { resources: [{ name: 'cpus', type: 'SCALAR' as const, scalar: { value: 1 } }, VOLUME] };

async function listed(): Promise<{ generation: number; written_at?: number }> {
  return ((await (await fetch(`${fixture.agent?.url}/volumes`)).json()) as { volumes: [never] }).volumes[0];
}

async function refusalOf(taskId: string): Promise<unknown> {
  const find = () =>
    fixture.master.statuses.find(({ state, task_id }) => task_id.value === taskId && /FAILED|KILLED/.test(state));
  await until(`${taskId} terminates`, () => find() !== undefined);
  expect(find()?.source).toBe('SOURCE_AGENT');
  return JSON.parse(find()?.labels?.labels?.find(({ key }) => key === REFUSED_VOLUMES_LABEL)?.value ?? 'null');
}

beforeEach(async () => {
  fixture = new AgentFixture();
  machine = new FakeMachine();
  await fixture.master.listen();
  await start();
  const info: mesos.Offer_Operation = { type: 'CREATE', create: { volumes: [VOLUME] } };
  fixture.master.send({ apply_operation: { framework_id: { value: FRAMEWORK_ID }, uuid: new Uint8Array(16), info } });
  await until('the volume exists', () => fixture.master.frames.some(({ operation_update }) => operation_update));
  await until('the volume is reported', () => reported() > 0);
});
afterEach(() => fixture.close());

test('reports a raise at the launch and at the exit of a writer, also across a restart', async () => {
  const created = reported();
  fixture.master.run('t', 'sleep 9', { ...withVolume, ...expecting(created) });
  await fixture.master.waitFor('t', 'TASK_RUNNING');
  const launched = reported();
  expect(launched).toBeGreaterThan(created);
  await fixture.agent?.stop();
  fixture.master.frames.length = 0;
  await start();
  expect([reported(), await listed()]).toMatchObject([
    launched,
    { generation: launched, written_at: expect.any(Number) },
  ]);
  await machine.end(machine.findByTask('t') ?? '', { waitStatus: 0 });
  await until('the exit is reported', () => reported() > launched);
});

test('raises nothing for a writer that exited while the agent was down, as on an older disk', async () => {
  fixture.master.run('t', 'sleep 9', withVolume);
  await fixture.master.waitFor('t', 'TASK_RUNNING');
  const launched = reported();
  await fixture.agent?.stop();
  await machine.end(machine.findByTask('t') ?? '', { waitStatus: 0 });
  await start();
  await fixture.master.waitFor('t', 'TASK_FINISHED');
  fixture.master.run('next', 'true', { ...withVolume, ...expecting(launched + 1) });
  expect(await refusalOf('next')).toMatchObject([{ generation: launched }]);
});

test('refuses each launch on an older disk, and starts no container', async () => {
  const generation = reported();
  for (const taskId of ['first', 'second']) {
    fixture.master.run(taskId, 'true', { ...withVolume, ...expecting(generation + 1) });
    expect(await refusalOf(taskId)).toEqual([{ role: 'eng', id: 'v', generation }]);
  }
  expect(machine.running.size).toBe(0);
});

test('refuses a whole task group if one of its tasks has the label', async () => {
  const generation = reported();
  const executor = { type: 'DEFAULT' as const, executor_id: { value: 'pod' }, ...withVolume };
  const tasks = [taskInfo('t1', { executor }), taskInfo('t2', { executor, ...expecting(generation + 1) })];
  fixture.master.send({
    run_tasks: { framework_info: frameworkInfo(), tasks, executor, group: true, launch_executor: true },
  });
  for (const taskId of ['t1', 't2']) expect(await refusalOf(taskId)).toMatchObject([{ generation }]);
  expect([machine.running.size, (await listed()).generation]).toEqual([0, generation]);
});

test('replaces a damaged identity file when it starts', async () => {
  const created = reported();
  await fixture.agent?.stop();
  const directory = join(fixture.workDir, 'volumes/identities');
  for (const name of readdirSync(directory)) writeFileSync(join(directory, name), 'damaged');
  await start();
  expect(reported()).toBeGreaterThan(created);
});

test('reports a change during its registration once it is registered', () => {
  const agent = new CoreHarness({ joined: false });
  const set = (generation: number) =>
    agent.post({ kind: 'volume-identities', identities: [{ role: 'r', id: 'v', generation }] });
  set(1);
  agent.post({ kind: 'link-up', welcome: welcome() });
  agent.advance(0);
  set(2);
  const master_info = welcome().master_info;
  agent.frame({ registered: { agent_id: { value: AGENT_ID }, master_info, reregistered: false } });
  expect(agent.sent.flatMap((frame) => (frame.register ?? frame).volume_identities ?? [])).toMatchObject([
    { sequence: 1, volumes: [{ generation: 1 }] },
    { sequence: 2, volumes: [{ generation: 2 }] },
  ]);
});
