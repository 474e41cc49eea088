/** A real agent notices an older copy of its work directory and an emptied volume, and the scheduler's watcher learns of both. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import type { SchedulerAgent } from '../../src/services/placement/scheduler-agent.js';
import { AgentWatcher } from '../../src/services/shell/agent-watcher.js';
import { EXPECTED_VOLUMES_LABEL, REFUSED_VOLUMES_LABEL } from '../../src/wire/volume-identity.js';
import { agentOf, startAgentCluster, type Task } from '../e2e/agent-fixture.js';
import { create, disk, ROLE, reserve, VolumeFramework, volume } from '../e2e/volume-fixture.js';
import type { Json } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { silentLogger } from '../unit/http/fixture.js';

const stopped = new AbortController();
let cluster: Cluster;
let user: VolumeFramework;
let operator: OperatorClient;
let watching: Promise<unknown>;
let seen: SchedulerAgent | undefined;

beforeAll(async () => {
  cluster = await startAgentCluster();
  user = await VolumeFramework.subscribe(cluster);
  operator = new OperatorClient({ masters: cluster.master.address });
  const watcher = new AgentWatcher({
    operator,
    logger: silentLogger,
    signal: stopped.signal,
    post: (event) => {
      if (event.kind === 'agents') seen = event.changed[0] ?? seen;
    },
  });
  watching = watcher.run().catch(() => undefined);
});
afterAll(async () => {
  stopped.abort();
  await watching;
  operator?.close();
  await cluster?.stop();
});

const identityOf = (id: string) => seen?.volumes?.find((one) => one.id === id);
const generationOf = (id: string) => identityOf(id)?.generation ?? 0;
const fileOf = (id: string) => join(agentOf(cluster).workDir, 'volumes/roles/eng db', id, 'file');
const raisedAbove = (id: string, generation: number) =>
  until(`${id} is raised`, () => (generationOf(id) > generation ? generationOf(id) : undefined), {
    explain: () => cluster.logs(),
  });

async function createVolume(id: string): Promise<number> {
  await user.accept(await user.takeOffer(), reserve(`r-${id}`, disk(64)), create(`c-${id}`, volume(id, 64)));
  await user.finished(`r-${id}`, `c-${id}`);
  return raisedAbove(id, 0);
}

async function launch(command: string, expected: { id: string; generation: number; emptiedAt?: number }) {
  const offer = await user.takeOffer([volume(expected.id, 64)]);
  const { task, launch: operation } = user.task(offer, command, volume(expected.id, 64));
  const labels = [{ key: EXPECTED_VOLUMES_LABEL, value: JSON.stringify([expected]) }];
  operation.launch.task_infos[0].labels = { labels };
  await user.accept(offer, operation);
  return task;
}

async function refusalOf(task: Task): Promise<Json> {
  const { labels, message, state } = await task.ended();
  const found = labels?.labels.find(({ key }: Json) => key === REFUSED_VOLUMES_LABEL)?.value;
  return { state, message, found: found && JSON.parse(found) };
}

it('refuses a launch after an older copy of the work directory was put back', async () => {
  const agent = agentOf(cluster);
  const copy = join(cluster.scratchDir, 'snapshot');
  const created = await createVolume('v1');
  const first = await launch('echo one > data/file; sleep 1000', { id: 'v1', generation: created });
  await first.reaches('TASK_RUNNING');
  await until('the file is written', () => existsSync(fileOf('v1')) && readFileSync(fileOf('v1'), 'utf8') === 'one\n');
  await agent.kill();
  execFileSync('cp', ['-a', agent.workDir, copy]);
  await until('the agent is away', () => seen?.isAway);
  expect(seen?.volumes).toBeUndefined();
  await agent.restart();
  const snapshot = await raisedAbove('v1', created);
  await first.kill();
  await first.ended();
  const known = await raisedAbove('v1', snapshot);

  await agent.stop();
  await until('the agent is away', () => seen?.isAway);
  rmSync(agent.workDir, { recursive: true });
  execFileSync('mv', [copy, agent.workDir]);
  await agent.restart();
  await raisedAbove('v1', 0);
  expect(await refusalOf(await launch('echo two > data/file', { id: 'v1', generation: known }))).toMatchObject({
    state: 'TASK_FAILED',
    message: expect.stringContaining(`the volume 'v1' of role '${ROLE}' is older`),
    found: [{ generation: snapshot }],
  });
  expect([generationOf('v1'), readFileSync(fileOf('v1'), 'utf8')]).toEqual([snapshot, 'one\n']);
  const accepted = await launch('true', { id: 'v1', generation: snapshot });
  expect((await accepted.ended()).state).toBe('TASK_FINISHED');
  await raisedAbove('v1', known);
});

it('refuses the next launch after a volume was emptied under its first task', async () => {
  const expected = { id: 'v2', generation: await createVolume('v2'), emptiedAt: 0 };
  const first = await launch('while [ ! -e go ]; do sleep 0.1; done; touch data/file; sleep 1000', expected);
  await first.reaches('TASK_RUNNING');
  const launched = await raisedAbove('v2', expected.generation);
  execFileSync('touch', [join(first.sandbox, 'go')]);
  await raisedAbove('v2', launched);
  rmSync(fileOf('v2'));
  await first.kill();
  await first.ended();
  const refusal = await refusalOf(await launch('touch data/file', expected));
  expect([refusal.message, existsSync(fileOf('v2'))]).toEqual([expect.stringContaining('was found empty'), false]);
  expect(await until('the loss is reported', () => identityOf('v2')?.emptiedAt)).toBe(refusal.found[0].emptiedAt);
});
