/** Tests the storage of tasks outside the JavaScript heap. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { ArenaBlock, ByteArena } from '../../../src/daemon/master/core/model/byte-arena.js';
import { TaskRecord } from '../../../src/daemon/master/core/model/task.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

function randomIndexes(seed: number): (length: number) => number {
  const random = seededRandom(seed);
  return (length) => Math.floor(random.next() * length);
}

describe('ByteArena', () => {
  it.each([1, 2, 3])('keeps the content of live and released blocks through random changes (seed %i)', (seed) => {
    const below = randomIndexes(seed);
    const arena = new ByteArena();
    const blocks = Array.from({ length: 200 }, () => ({ block: new ArenaBlock(arena), expected: Buffer.alloc(0) }));
    for (let step = 0; step < 3_000; step++) {
      const entry = blocks[below(blocks.length)] as (typeof blocks)[number];
      const action = below(5);
      if (action === 0) entry.block.release();
      else if (action === 1) entry.block.retain();
      else {
        const prefixLength = below(entry.expected.length + 1);
        const suffix = Buffer.alloc(below(step % 100 === 0 ? 100_000 : 500), `${step},`);
        entry.block.rewrite(prefixLength, suffix);
        entry.expected = Buffer.concat([entry.expected.subarray(0, prefixLength), suffix]);
      }
      while (below(3) === 0) {
        const suffix = Buffer.alloc(below(500), `${step};`);
        entry.block.append(suffix);
        entry.expected = Buffer.concat([entry.expected, suffix]);
      }
    }
    expect(blocks.findIndex(({ block, expected }) => !expected.equals(block.read()))).toBe(-1);
  });

  it.each([0, 1_000])('does not let one block in 20 keep the space of the others, released %i writes later', (lag) => {
    const arena = new ByteArena();
    const blocks: ArenaBlock[] = [];
    for (let index = 0; index < 10_000 + lag; index++) {
      if (index < 10_000) blocks.push(new ArenaBlock(arena));
      blocks[index]?.rewrite(0, Buffer.alloc(400));
      if ((index - lag) % 20 !== 0) blocks[index - lag]?.release();
    }
    const slabs = new Set(blocks.filter((_, index) => index % 20 === 0).map((block) => block.read().buffer));
    expect([...slabs].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(2 * 500 * 400);
  });
});

const CPUS: mesos.Resource = { name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, allocation_info: { role: 'web' } };
const TASK: mesos.Task = {
  name: 'wéb',
  task_id: { value: 'task' },
  framework_id: { value: 'framework' },
  agent_id: { value: 'agent' },
  state: 'TASK_STAGING',
  resources: [CPUS, CPUS],
  status_update_state: 'TASK_STAGING',
  status_update_uuid: Uint8Array.of(0, 127, 128, 255),
  labels: { labels: [{ key: '日本', value: '' }, { key: 'flag' }] },
  discovery: { visibility: 'CLUSTER' },
  container: { type: 'MESOS', hostname: 'web' },
  user: 'www',
  health_check: { type: 'TCP', tcp: { port: 80 } },
  kill_policy: { grace_period: { nanoseconds: 2n ** 60n } },
  limits: { cpus: { value: Number.POSITIVE_INFINITY } },
};

describe('TaskRecord', () => {
  it('keeps the definitions of tasks apart that share their resource lists', () => {
    const below = randomIndexes(1);
    const arena = new ByteArena();
    const { agent_id, framework_id, name, state, task_id } = TASK;
    const lists = [[CPUS], [CPUS, CPUS]];
    const fields = ['labels', 'discovery', 'container', 'health_check', 'kill_policy'] as const;
    for (let step = 0; step < 500; step++) {
      const field = fields[below(3 * fields.length)];
      const plain = { agent_id, framework_id, name, state, task_id, resources: lists[below(2)] };
      const definition = field === undefined ? plain : { ...plain, [field]: TASK[field] };
      const task = new TaskRecord({ ...definition }, Resources.empty);
      task.encodeInto(arena);
      expect(task.message).toEqual(definition);
    }
  });

  it.each([0, 1, 2, 5, Number.POSITIVE_INFINITY])(
    'returns the same task if it is encoded after %d updates',
    (count) => {
      const below = randomIndexes(Math.min(count, 9));
      const someId = () => [undefined, { value: 'task' }, { value: 'agent' }, { value: 'executor' }][below(4)];
      const definition = { ...TASK, executor_id: count % 2 === 0 ? undefined : { value: 'executor' } };
      const task = new TaskRecord({ ...definition }, Resources.of([CPUS, CPUS]));
      const statuses: mesos.TaskStatus[] = [];
      for (let step = 0; step < 20; step++) {
        if (step === count) task.encodeInto(new ByteArena());
        const before = task.message;
        const status: mesos.TaskStatus = {
          task_id: someId() ?? TASK.task_id,
          agent_id: someId(),
          executor_id: someId(),
          state: below(2) === 0 ? 'TASK_STARTING' : 'TASK_RUNNING',
          healthy: [undefined, true, false][below(3)],
          timestamp: step,
        };
        task.recordStatus({ ...status, data: Uint8Array.of(1) });
        expect(before.statuses ?? []).toEqual(statuses);
        if (statuses.at(-1)?.state === status.state) statuses.pop();
        statuses.push(status);
        expect(task.message).toEqual({ ...definition, statuses });
        expect(task.lastStatus).toEqual(status);
        expect([task.healthy, task.firstStatusTimestamp]).toEqual([status.healthy, statuses[0]?.timestamp]);
      }
      task.setResources(Resources.of([CPUS]));
      expect(task.message).toEqual({ ...definition, statuses, resources: [CPUS] });
    },
  );
});
