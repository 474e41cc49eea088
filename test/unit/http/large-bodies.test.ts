import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { CallDecoder } from '../../../src/http/large/call-decoder.js';
import { LargeBodyDecoder } from '../../../src/http/large/large-bodies.js';
import { splitTree, TreeAssembler } from '../../../src/http/large/tree-chunks.js';
import * as executor from '../../../src/wire/gen/executor.js';
import * as master from '../../../src/wire/gen/master.js';
import { encodeMessage } from '../../../src/wire/message-body.js';

function rebuilt(whole: object, most: number): { readonly pieces: number; readonly whole: object } {
  const assembly = new TreeAssembler();
  let pieces = 0;
  for (const piece of splitTree(whole, most)) {
    assembly.add(structuredClone(piece));
    pieces += 1;
  }
  return { pieces, whole: assembly.whole };
}

describe('splitTree and TreeAssembler', () => {
  it('round-trip any JSON object', async () => {
    const trees = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 5 }));
    await fc.assert(
      fc.property(trees, fc.integer({ min: 1, max: 50 }), (tree, most) => {
        const again = rebuilt(tree, most).whole;
        expect(again).toEqual(structuredClone(tree));
        expect(JSON.stringify(again)).toBe(JSON.stringify(tree));
      }),
      { numRuns: 500 },
    );
  });

  it('use a number of chunks proportional to the size', () => {
    const whole = { a: { list: Array.from({ length: 10_000 }, (_, i) => ({ i })) } };
    const { pieces } = rebuilt(whole, 1_000);
    expect(pieces).toBeGreaterThan(15);
    expect(pieces).toBeLessThan(40);
  });
});

it('LargeBodyDecoder rejects a body while its queue is full, and accepts it once the queue has drained', async () => {
  const decoder = new LargeBodyDecoder(createLogger({ name: 'test', level: 'silent' }));
  onTestFinished(() => decoder.close());
  // Two of these exceed the queue's 128 MiB. The worker rejects the first byte, so decoding costs nothing.
  const body = Buffer.alloc(65 * 1024 * 1024);
  const decode = () => decoder.decode('protobuf', master.Call, body);
  expect(await Promise.all([decode(), decode()])).toMatchObject([{ code: 'malformed' }, { code: 'unavailable' }]);
  expect(await decode()).toMatchObject({ code: 'malformed' });
});

describe('CallDecoder', () => {
  let calls: CallDecoder;
  beforeEach(() => {
    calls = new CallDecoder(createLogger({ name: 'test', level: 'silent' }));
  });
  afterEach(() => calls.close());

  const machines = (count: number): master.Call => ({
    type: 'UPDATE_MAINTENANCE_SCHEDULE',
    update_maintenance_schedule: {
      schedule: {
        windows: [
          {
            machine_ids: Array.from({ length: count }, (_, i) => ({ hostname: `node-${i}` })),
            unavailability: { start: { nanoseconds: 9_007_199_254_740_993n } },
          },
        ],
      },
    },
  });
  const bytesOf = (call: master.Call, format: 'json' | 'protobuf' = 'json') =>
    Buffer.from(encodeMessage(format, master.Call, call) as string);

  it.each(['json', 'protobuf'] as const)('decodes a large %s call', async (format) => {
    const call = machines(40_000);
    const body = bytesOf(call, format);
    expect(body.length).toBeGreaterThan(256 * 1024);
    expect(await calls.decode({}, format, master.Call, body)).toEqual(call);
  });

  it.each(['json', 'protobuf'] as const)(
    'decodes large bytes fields in several chunks of a %s call',
    async (format) => {
      const id = { value: 'x' };
      const all = [3_000_000, 100_001, 5].map((size) => randomBytes(size));
      const subscribe = { unacknowledged_tasks: all.map((data) => ({ name: 't', task_id: id, agent_id: id, data })) };
      const body = Buffer.from(encodeMessage(format, executor.Call, { executor_id: id, framework_id: id, subscribe }));
      const call = (await calls.decode({}, format, executor.Call, body)) as executor.Call;
      const tasks = call.subscribe?.unacknowledged_tasks;
      expect(tasks?.map(({ data }, i) => data && all[i]?.equals(data))).toEqual([true, true, true]);
    },
  );

  it('yields to the event loop between chunks', async () => {
    const body = bytesOf(machines(300_000));
    let turns = 0;
    let isOver = false;
    const turn = () => {
      turns += 1;
      if (!isOver) setImmediate(turn);
    };
    turn();
    await calls.decode({}, 'json', master.Call, body);
    isOver = true;
    expect(turns).toBeGreaterThan(100);
  });

  it('reports the position of a syntax error in a large call', async () => {
    const body = Buffer.concat([bytesOf(machines(40_000)), Buffer.from(']')]);
    const answer = await calls.decode({}, 'json', master.Call, body);
    expect(answer).toMatchObject({ code: 'malformed', message: expect.stringContaining('position') });
    expect(isRejection(answer)).toBe(true);
  });

  it('keeps the calls of a connection in order without blocking other connections', async () => {
    const order: string[] = [];
    const connection = {};
    const decode = async (name: string, to: object, body: Buffer) => {
      await calls.decode(to, 'json', master.Call, body);
      order.push(name);
    };
    const large = bytesOf(machines(40_000));
    const small = bytesOf({ type: 'GET_HEALTH' });
    await Promise.all([
      decode('1 large', connection, large),
      decode('2 small', connection, small),
      decode('3 large', connection, large),
      decode('4 small', connection, small),
      decode('other', {}, small),
    ]);
    expect(order).toEqual(['other', '1 large', '2 small', '3 large', '4 small']);
  });

  it('rejects pending and new large calls after close', async () => {
    const waiting = calls.decode({}, 'json', master.Call, bytesOf(machines(200_000)));
    await new Promise((resolve) => setTimeout(resolve, 1));
    calls.close();
    expect(await waiting).toMatchObject({ code: 'unavailable' });
    expect(await calls.decode({}, 'json', master.Call, bytesOf(machines(40_000)))).toMatchObject({
      code: 'unavailable',
    });
  });
});
