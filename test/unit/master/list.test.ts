/** Tests LIST by comparing the output of list commands with the output that they compute from a full snapshot. */
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { assert } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { type ListFlags, parseListOptions } from '../../../src/cli/shared/list/list-options.js';
import { printList } from '../../../src/cli/shared/list/print-list.js';
import {
  AGENT_ENTITY_TYPE,
  type EntityType,
  OFFER_ENTITY_TYPE,
  TASK_ENTITY_TYPE,
} from '../../../src/cli/shared/sessions/entity-types.js';
import { EncodedTask } from '../../../src/daemon/master/core/model/encoded-task.js';
import type { FrameworkRecord } from '../../../src/daemon/master/core/model/framework.js';
import { TaskRecord } from '../../../src/daemon/master/core/model/task.js';
import { ListQueries } from '../../../src/daemon/master/http/extension/list.js';
import { evaluateList } from '../../../src/daemon/master/views/list-query.js';
import { getTableFields } from '../../../src/views/fields/index.js';
import type { TableName } from '../../../src/views/fields/rows.js';
import { MAX_COMPLETED_TASKS } from '../../../src/views/model/task-tracker.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { FakeCluster } from '../commands/support/fake-cluster.js';
import { FakeConsole } from '../commands/support/fake-console.js';
import { taskInfo } from './support/fake-scheduler.js';
import type { Harness } from './support/harness.js';
import { offeredPair, PARTITION_AWARE, runningPair } from './support/scenarios.js';

const STATES = ['TASK_RUNNING', 'TASK_FAILED', 'TASK_STARTING', 'TASK_RUNNING', 'TASK_FINISHED'] as const;

/** Has live, completed and unreachable tasks, a reused task id, offers, and an agent that has not re-registered. */
function mixedCluster(): Harness {
  const { store } = offeredPair().harness;
  const { harness, scheduler } = offeredPair(
    { capabilities: PARTITION_AWARE },
    { store, masterId: 'second' },
    { hostname: 'spare' },
  );
  for (let host = 0; host < 5; host++) {
    const agent = harness.agent({ hostname: `node-${12 - host}` }).register();
    harness.advance(2_000);
    const offer = scheduler.takeOffers().find(({ agent_id }) => agent_id.value === agent.id);
    assert(offer !== undefined, 'a new agent is offered');
    const ids = [`web.${host}`, host < 2 ? 'reused' : `db.${host}`, `etl.${host}`];
    scheduler.launch(offer, ...ids.map((id) => taskInfo(offer, id)));
    for (const [index, id] of ids.entries()) {
      const more = { healthy: host !== 3, message: `Command exited with status ${host}` };
      agent.update(id, STATES[(host + index) % STATES.length] ?? 'TASK_RUNNING', more);
      scheduler.acknowledge(scheduler.lastUpdate);
    }
    if (host === 2) agent.disconnect();
  }
  for (let round = 0; round < 4; round++) {
    harness.advance(25_000);
    for (const agent of harness.agents) if (agent.connectionId !== undefined) agent.pong();
  }
  return harness;
}

async function print<N extends TableName>(
  harness: Harness,
  noun: EntityType<N>,
  flags: Partial<ListFlags>,
  knowsList: boolean,
) {
  const { events } = harness.watch({ kinds: [...noun.kinds], snapshot_only: true });
  const client = new FakeCluster();
  let usedSnapshot = false;
  client.watch = async function* () {
    usedSnapshot = true;
    yield* events;
  };
  if (knowsList)
    client.callExtension = async (call) => {
      const list = await new ListQueries().run(
        { clock: harness, view: () => harness.core.view },
        call.list as api.Call_List,
      );
      if (isRejection(list)) throw new MesoError('BAD_INPUT', list.message, { details: { status: 400 } });
      return { type: 'LIST', list, info: events[0]?.subscribed?.info };
    };
  const console = new FakeConsole({ columns: 200 });
  const options = parseListOptions({ json: false, 'no-header': false, limit: 3, ...flags }, noun.table);
  await printList(noun, options, { client, console, timeoutMs: 60_000, nowMs: () => harness.now().unixMs });
  return { stdout: console.stdout, stderr: console.stderr, usedSnapshot };
}

describe('a list command with a limit', () => {
  let harness: Harness;
  beforeAll(() => {
    harness = mixedCluster();
  });

  async function expectSameOutput<N extends TableName>(
    noun: EntityType<N>,
    flags: Partial<ListFlags>,
    usedSnapshot = false,
  ) {
    const expected = await print(harness, noun, flags, false);
    expect(await print(harness, noun, flags, true), JSON.stringify(flags)).toEqual({ ...expected, usedSnapshot });
    return expected;
  }

  it.each([TASK_ENTITY_TYPE, AGENT_ENTITY_TYPE, OFFER_ENTITY_TYPE] as unknown as EntityType<TableName>[])(
    'prints the same $many in every order',
    async (noun) => {
      expect((await expectSameOutput(noun, {})).stderr).toMatch(/3 of \d+, problems first/);
      for (const { key } of getTableFields(noun.table))
        for (const sort of [key, `-${key}`]) await expectSameOutput(noun, { sort, json: true }, key === 'display_host');
    },
  );

  it.each([
    'state=running',
    'state=unreachable',
    'reused',
    '!web node-1',
    'host==node-10',
    'why=exit',
    'age<103s',
    'mem>1M',
  ])('prints the same tasks, count and warning for the filter %s', async (filter) => {
    const { stdout, stderr } = await expectSameOutput(TASK_ENTITY_TYPE, { filter, output: 'wide' });
    expect(stdout).not.toBe('');
    expect(stderr).toContain('1 agent has not re-registered');
  });

  it.each(['display_host=node-10', 'display_host:node-10'])('loads a snapshot for the filter %s', async (filter) => {
    expect((await expectSameOutput(TASK_ENTITY_TYPE, { filter }, true)).stdout).toContain('node-10');
  });

  it('shows the version column if only an omitted agent has another version', async () => {
    const { stdout } = await expectSameOutput(AGENT_ENTITY_TYPE, { limit: 1 });
    expect(stdout).toContain('VERSION');
  });

  it('considers only the newest completed tasks, like a client', () => {
    const config = { maxCompletedTasksPerFramework: 2 * MAX_COMPLETED_TASKS };
    const pair = runningPair(['oldest', 'newer'], {}, { config });
    for (const id of ['oldest', 'newer']) {
      pair.harness.advance(1_000);
      pair.agent.update(id, 'TASK_FAILED');
      pair.scheduler.acknowledge(pair.scheduler.lastUpdate);
    }
    const { view } = pair.harness.core;
    const { completedTasks } = view.frameworks.get(pair.scheduler.id) as FrameworkRecord;
    const { message, resources } = completedTasks.find('newer') as TaskRecord;
    for (let index = 1; index < MAX_COMPLETED_TASKS; index++) {
      const task = new TaskRecord({ ...message, task_id: { value: `${index}` } }, resources, pair.harness.now().unixMs);
      task.location = 'completed';
      completedTasks.push(task);
    }
    const call = { kind: 'TASKS', limit: 5, filter: 'id=e' } as const;
    const { value } = evaluateList(view, { call, now: 0, hasTime: () => true }).next();
    expect(value).toMatchObject({ total: 1, objects: { tasks: [{ task_id: { value: 'newer' } }] } });
  });

  it.each([0, 1001])('loads a snapshot for --limit %i', async (limit) => {
    await expectSameOutput(TASK_ENTITY_TYPE, { limit }, true);
  });
});

describe('LIST', () => {
  const call = { kind: 'TASKS', limit: 1, filter: 'state=running' } as const;

  it('decodes only the tasks that it returns', () => {
    const { harness } = runningPair(['a', 'b', 'c']);
    const reads = vi.spyOn(EncodedTask.prototype, 'read');
    const { value } = evaluateList(harness.core.view, { call, now: 0, hasTime: () => true }).next();
    const count = reads.mock.calls.length;
    reads.mockRestore();
    expect([value, count]).toMatchObject([{ total: 3 }, 1]);
  });

  it('returns a task once and as it matched, if it completes during the scan', () => {
    const { harness, agent, scheduler } = runningPair(['a']);
    const scan = evaluateList(harness.core.view, { call: { ...call, filter: '' }, now: 0, hasTime: () => false });
    scan.next();
    scan.next();
    agent.update('a', 'TASK_FINISHED');
    scheduler.acknowledge(scheduler.lastUpdate);
    expect(scan.next().value).toMatchObject({ total: 1, objects: { tasks: [{ state: 'TASK_RUNNING' }] } });
  });

  it('limits the number and the duration of queries', async () => {
    const { harness } = runningPair(['a']);
    let calls = 0;
    const clock = { now: () => ({ monotonicMs: 3_000 * calls++, unixMs: 0 }) };
    const queries = new ListQueries();
    const run = () => queries.run({ clock, view: () => harness.core.view }, call);
    const results = await Promise.all(Array.from({ length: 17 }, run));
    expect([...results.slice(15), await run()]).toMatchObject([
      { code: 'conflict' },
      { code: 'unavailable' },
      { code: 'conflict' },
    ]);
  });
});
