import type { ServerResponse } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { SchedulerClient, type SchedulerClientOptions } from '../../../src/client/scheduler-client.js';
import type { SchedulerEvent } from '../../../src/client/scheduler-events.js';
import { ACKNOWLEDGEMENT_BATCHES_HEADER, type ExtendedCall } from '../../../src/wire/call-batches.js';
import { until } from '../http/fixture.js';
import { FakeMaster, type Handler, openStream, schedulerRecord, subscribedRecord } from './fake-master.js';

const FRAMEWORK = { user: 'me', name: 'test', roles: ['dev'], capabilities: [{ type: 'MULTI_ROLE' as const }] };
const QUICK = { firstMs: 1, maxMs: 5 };

const open: { close(): unknown }[] = [];
afterEach(async () => {
  for (const one of open.splice(0)) await one.close();
});

async function fakeMaster(handler: Handler): Promise<FakeMaster> {
  const master = await FakeMaster.start(handler);
  open.push(master);
  return master;
}

function clientOf(masters: string, options: Partial<SchedulerClientOptions> = {}): SchedulerClient {
  const client = new SchedulerClient({ masters, framework: FRAMEWORK, format: 'json', backOff: QUICK, ...options });
  open.unshift(client);
  return client;
}

/** Returns a handler that accepts subscriptions and all other calls. */
function accepting(onSubscribe: (response: ServerResponse) => void): Handler {
  return ({ call }, response) => {
    if (call.type !== 'SUBSCRIBE') {
      response.writeHead(call.type === 'UPDATE_FRAMEWORK' ? 200 : 202).end();
      return;
    }
    openStream(response);
    onSubscribe(response);
  };
}

async function next(events: AsyncGenerator<SchedulerEvent, void>): Promise<SchedulerEvent> {
  const { value, done } = await events.next();
  if (done === true) throw new Error('the events ended');
  return value;
}

async function codeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'resolved',
    (error: unknown) => (error instanceof MesoError ? error.code : String(error)),
  );
}

describe('SchedulerClient subscription', () => {
  it('delivers typed events however the bytes are split', async () => {
    const bytes = Buffer.concat([
      subscribedRecord(),
      schedulerRecord({ type: 'HEARTBEAT' }),
      schedulerRecord({
        type: 'OFFERS',
        offers: {
          offers: [
            {
              id: { value: 'O1' },
              framework_id: { value: 'fw-1' },
              agent_id: { value: 'S1' },
              hostname: 'zürich',
              resources: [],
            },
          ],
        },
      }),
      schedulerRecord({ type: 'RESCIND', rescind: { offer_id: { value: 'O1' } } }),
    ]);
    const master = await fakeMaster(
      accepting((response) => {
        // One byte at a time, each its own chunk.
        for (const byte of bytes) response.write(Buffer.of(byte));
      }),
    );
    const client = clientOf(master.address);
    const events = client.events();
    expect(await next(events)).toMatchObject({ type: 'SUBSCRIBED', subscribed: { framework_id: { value: 'fw-1' } } });
    expect(client.frameworkId).toEqual({ value: 'fw-1' });
    expect(client.isSubscribed).toBe(true);
    expect(await next(events)).toEqual({ type: 'HEARTBEAT' });
    const offers = await next(events);
    expect(offers).toMatchObject({ type: 'OFFERS', offers: [{ id: { value: 'O1' }, hostname: 'zürich' }] });
    expect(await next(events)).toEqual({ type: 'RESCIND', offerId: { value: 'O1' } });
    expect(master.seen[0]).toMatchObject({
      path: '/api/v1/scheduler',
      headers: { 'content-type': 'application/json', accept: 'application/json' },
      call: { type: 'SUBSCRIBE', subscribe: { framework_info: { name: 'test', roles: ['dev'] } } },
    });
    expect(master.seen[0]?.headers).not.toHaveProperty('mesos-stream-id');
  });

  it('follows a protocol-relative redirect to the leader', async () => {
    const leader = await fakeMaster(accepting((response) => response.write(subscribedRecord())));
    const follower = await fakeMaster((seen, response) => {
      response.writeHead(307, { Location: `//${leader.address}${seen.path}` }).end();
    });
    const client = clientOf(follower.address);
    expect(await next(client.events())).toMatchObject({ type: 'SUBSCRIBED' });
    expect(client.master).toEqual({ host: '127.0.0.1', port: leader.port });
    await client.revive();
    expect(leader.types).toEqual(['SUBSCRIBE', 'REVIVE']);
    expect(follower.types).toEqual(['SUBSCRIBE']);
  });

  it('skips an unreachable master and retries on 503', async () => {
    const dead = await FakeMaster.start(() => undefined);
    const deadAddress = dead.address;
    await dead.close();
    let refusals = 2;
    const master = await fakeMaster((seen, response) => {
      if (refusals > 0) {
        refusals -= 1;
        response.writeHead(503).end('No leader elected');
        return;
      }
      void accepting((stream) => stream.write(subscribedRecord()))(seen, response);
    });
    const client = clientOf(`${deadAddress},${master.address}`);
    expect(await next(client.events())).toMatchObject({ type: 'SUBSCRIBED' });
    expect(master.types).toHaveLength(3);
  });

  it('says which masters were tried when none answers', async () => {
    const dead = await FakeMaster.start(() => undefined);
    const { address } = dead;
    await dead.close();
    const error = await clientOf(address)
      .events()
      .next()
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(MesoError);
    expect(error).toMatchObject({ code: 'NO_MASTER', details: { tried: [{ address, reason: 'refused' }] } });
  });

  it('fails with NO_LEADER at the deadline when masters redirect to each other', async () => {
    const a = await fakeMaster((_, response) => void response.writeHead(307, { Location: `//${b.address}/` }).end());
    const b = await fakeMaster((_, response) => void response.writeHead(307, { Location: `//${a.address}/` }).end());
    const client = clientOf(a.address, { leaderTimeoutMs: 300 });
    expect(await codeOf(client.events().next())).toBe('NO_LEADER');
  });

  it.each([
    [400, 'BAD_INPUT'],
    [401, 'NOT_AUTHENTICATED'],
    [403, 'NOT_ALLOWED'],
    [500, 'PROTOCOL'],
  ])('throws for a refused SUBSCRIBE: %i is %s', async (status, code) => {
    const master = await fakeMaster((_, response) => void response.writeHead(status).end('because'));
    const error = await clientOf(master.address)
      .events()
      .next()
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code, details: { status } });
    expect((error as Error).message).toContain('because');
  });

  it('throws the message of an ERROR event and does not resubscribe', async () => {
    const master = await fakeMaster(
      accepting((response) => {
        response.write(subscribedRecord());
        response.end(schedulerRecord({ type: 'ERROR', error: { message: 'Framework failed over' } }));
      }),
    );
    const events = clientOf(master.address).events();
    await next(events);
    const error = await events.next().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'REFUSED' });
    expect((error as Error).message).toContain('Framework failed over');
    expect(master.types).toEqual(['SUBSCRIBE']);
  });

  it('can be iterated once', async () => {
    const master = await fakeMaster(accepting((response) => response.write(subscribedRecord())));
    const client = clientOf(master.address);
    await next(client.events());
    expect(await codeOf(client.events().next())).toBe('REFUSED');
  });
});

describe('SchedulerClient after a connection loss', () => {
  it('reconnects with the framework id and the suppressed roles, and a new stream id', async () => {
    let subscriptions = 0;
    const master = await fakeMaster(({ call }, response) => {
      if (call.type !== 'SUBSCRIBE') return void response.writeHead(202).end();
      subscriptions += 1;
      openStream(response, `stream-${subscriptions}`);
      response.write(subscribedRecord());
    });
    const client = clientOf(master.address);
    const events = client.events();
    await next(events);
    await client.suppress();
    master.cutConnections();
    expect(await next(events)).toMatchObject({ type: 'DISCONNECTED', error: { code: 'CONNECTION_LOST' } });
    expect(client.isSubscribed).toBe(false);
    expect(await codeOf(client.revive(['x']))).toBe('CONNECTION_LOST');
    expect(await next(events)).toMatchObject({ type: 'SUBSCRIBED' });
    const again = master.seen.filter(({ call }) => call.type === 'SUBSCRIBE')[1];
    expect(again?.call).toMatchObject({
      framework_id: { value: 'fw-1' },
      subscribe: { framework_info: { id: { value: 'fw-1' } }, suppressed_roles: ['dev'] },
    });
    await client.kill({ value: 't' });
    expect(master.seen.at(-1)?.headers['mesos-stream-id']).toBe('stream-2');
  });

  it('reconnects after five missed heartbeats', async () => {
    const master = await fakeMaster(
      accepting((response) => response.write(subscribedRecord({ heartbeatSeconds: 0.02 }))),
    );
    const events = clientOf(master.address).events();
    await next(events);
    const lost = await next(events);
    expect(lost).toMatchObject({ type: 'DISCONNECTED', error: { code: 'CONNECTION_LOST' } });
    expect(await next(events)).toMatchObject({ type: 'SUBSCRIBED' });
  });

  it('disconnects from a master that does not answer calls, and tries the other masters first', {
    timeout: 40_000,
  }, async () => {
    const hanging = await fakeMaster(({ call }, response) => {
      if (call.type === 'SUBSCRIBE') openStream(response);
      if (call.type === 'SUBSCRIBE') response.write(subscribedRecord());
    });
    const other = await fakeMaster(accepting((response) => response.write(subscribedRecord())));
    const client = clientOf(`${hanging.address},${other.address}`);
    const events = client.events();
    await next(events);
    const call = codeOf(client.revive());
    expect(await next(events)).toMatchObject({ type: 'DISCONNECTED', error: { code: 'CONNECTION_LOST' } });
    expect(await call).toBe('CONNECTION_LOST');
    expect((await next(events)).type).toBe('SUBSCRIBED');
    expect([hanging.types, other.types]).toEqual([['SUBSCRIBE', 'REVIVE'], ['SUBSCRIBE']]);
  });

  it('leaves an unresponsive master only once another master claims leadership', async () => {
    const silent = await fakeMaster(({ call }, response) => {
      if (call.type === 'SUBSCRIBE') openStream(response);
      if (call.type === 'SUBSCRIBE') response.write(subscribedRecord({ masterId: 'old' }));
    });
    // Successive /leader responses: the unresponsive master under another address, a follower of a third master, and a
    // new leader.
    const words = [
      ['old', true],
      ['third', false],
      ['new', true],
    ];
    const subscribing = accepting((response) => response.write(subscribedRecord({ masterId: 'new' })));
    const other = await fakeMaster((seen, response) => {
      if (seen.path !== '/leader') return subscribing(seen, response);
      const [id, self] = words.shift() ?? [];
      response.end(JSON.stringify({ leader: { id }, self }));
    });
    const client = clientOf(`${silent.address},${other.address}`);
    const events = client.events();
    await next(events);
    client.revive().catch(() => undefined);
    const error = { message: expect.stringContaining('is no longer the leader') };
    expect([await next(events), words]).toMatchObject([{ type: 'DISCONNECTED', error }, []]);
    expect(await next(events)).toMatchObject({ subscribed: { master_info: { id: 'new' } } });
  });

  it('stays with a slow leader that has a follower, even if a deposed master claims leadership', async () => {
    let answer: ServerResponse | undefined;
    const slow = await fakeMaster(({ call }, response) => {
      if (call.type === 'SUBSCRIBE') openStream(response);
      if (call.type === 'SUBSCRIBE') response.write(subscribedRecord({ masterId: 'slow' }));
      else answer = response;
    });
    // Both respond together, the follower first, so no timeout can leave the client with only the deposed master's
    // response.
    const asked = new Map<string, () => void>();
    const saying = (id: string, self: boolean) =>
      fakeMaster((_, response) => {
        asked.set(id, () => response.end(JSON.stringify({ leader: { id }, self })));
        if (asked.size < 2) return;
        for (const one of ['slow', 'deposed']) asked.get(one)?.();
        asked.clear();
      });
    const [deposed, follower] = [await saying('deposed', true), await saying('slow', false)];
    const client = clientOf([slow, deposed, follower].map(({ address }) => address).join());
    const events = client.events();
    await next(events);
    const revived = client.revive();
    let event: SchedulerEvent | undefined;
    void events.next().then(({ value }) => {
      event = value ?? undefined;
    });
    const isAskedAgain = () => answer !== undefined && deposed.seen.length > 1;
    await until('a second round, or the end', () => isAskedAgain() || event !== undefined);
    answer?.writeHead(202).end();
    await revived;
    expect([event, slow.types]).toEqual([undefined, ['SUBSCRIBE', 'REVIVE']]);
  });

  it('does not mistake a slow consumer for missed heartbeats', async () => {
    let response: ServerResponse | undefined;
    const master = await fakeMaster(
      accepting((stream) => {
        response = stream;
        stream.write(subscribedRecord({ heartbeatSeconds: 0.02 }));
      }),
    );
    const events = clientOf(master.address).events();
    await next(events);
    response?.write(schedulerRecord({ type: 'HEARTBEAT' }));
    // The consumer pauses for more than five heartbeat intervals.
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(await next(events)).toEqual({ type: 'HEARTBEAT' });
  });

  it('resubscribes after malformed bytes in the event stream', async () => {
    let stream: ServerResponse | undefined;
    const master = await fakeMaster(
      accepting((response) => {
        stream = response;
        response.write(subscribedRecord());
      }),
    );
    const events = clientOf(master.address).events();
    await next(events);
    stream?.write('<html>\n');
    expect(await next(events)).toMatchObject({ type: 'DISCONNECTED', error: { code: 'PROTOCOL' } });
    expect(await next(events)).toMatchObject({ type: 'SUBSCRIBED' });
  });

  it('backs off exponentially up to the limit', async () => {
    let subscriptions = 0;
    const master = await fakeMaster(({ call }, response) => {
      subscriptions += 1;
      if (call.type !== 'SUBSCRIBE' || subscriptions > 1) return void response.writeHead(500).end();
      openStream(response);
      response.write(subscribedRecord());
      setImmediate(() => response.destroy());
    });
    const events = clientOf(master.address, { backOff: { firstMs: 4, maxMs: 16 } }).events();
    await next(events);
    const waits: number[] = [];
    while (waits.length < 5) {
      const event = await next(events);
      if (event.type === 'DISCONNECTED') waits.push(event.retryInMs);
    }
    waits.forEach((wait, i) => {
      const step = Math.min(16, 4 * 2 ** i);
      expect(wait).toBeGreaterThanOrEqual(step / 2);
      expect(wait).toBeLessThanOrEqual(step);
    });
  });
});

describe('SchedulerClient shutdown', () => {
  it.each(['close', 'signal', 'teardown'] as const)(
    'by %s finishes the event iterator and closes the connections',
    async (how) => {
      const master = await fakeMaster(accepting((response) => response.write(subscribedRecord())));
      const abort = new AbortController();
      const client = clientOf(master.address, { signal: abort.signal });
      const events = client.events();
      await next(events);
      const rest = events.next();
      if (how === 'close') client.close();
      else if (how === 'signal') abort.abort();
      else await client.teardown();
      expect(await rest).toEqual({ done: true, value: undefined });
      expect(master.types.includes('TEARDOWN')).toBe(how === 'teardown');
      await expect.poll(() => master.sockets.size).toBe(0);
    },
  );

  it('by leaving the loop closes the stream', async () => {
    const master = await fakeMaster(accepting((response) => response.write(subscribedRecord())));
    const client = clientOf(master.address);
    for await (const event of client.events()) if (event.type === 'SUBSCRIBED') break;
    expect(client.isSubscribed).toBe(false);
    await expect.poll(() => master.sockets.size).toBe(0);
  });
});

describe('SchedulerClient calls', () => {
  async function subscribed(handler?: Handler) {
    const standard = accepting((response) => response.write(subscribedRecord()));
    const master = await fakeMaster((seen, response) =>
      handler === undefined || seen.call.type === 'SUBSCRIBE' ? standard(seen, response) : handler(seen, response),
    );
    const client = clientOf(master.address);
    const events = client.events();
    await next(events);
    return { master, client };
  }

  it('carry the framework id and stream id in the format of the scheduler API', async () => {
    const { master, client } = await subscribed();
    const status = { task_id: { value: 't' }, agent_id: { value: 'S1' }, state: 'TASK_RUNNING' as const };
    await client.acknowledge(status);
    await client.acknowledge({ ...status, uuid: new Uint8Array(16) });
    await client.decline([{ value: 'O1' }], { refuse_seconds: 1 });
    await client.kill({ value: 't' }, { agentId: { value: 'S1' } });
    await client.reconcile([{ task_id: { value: 't' } }]);
    await client.message({ value: 'S1' }, { value: 'e' }, Buffer.from('hi'));
    await client.updateFramework({ framework_info: { ...FRAMEWORK, roles: ['other'] }, suppressed_roles: ['other'] });
    expect(master.types).toEqual([
      'SUBSCRIBE',
      'ACKNOWLEDGE',
      'DECLINE',
      'KILL',
      'RECONCILE',
      'MESSAGE',
      'UPDATE_FRAMEWORK',
    ]);
    for (const { call, headers } of master.seen.slice(1)) {
      expect(call.framework_id).toEqual({ value: 'fw-1' });
      expect(headers['mesos-stream-id']).toBe('stream-1');
    }
    expect(master.seen[1]?.call.acknowledge).toMatchObject({
      agent_id: { value: 'S1' },
      uuid: 'AAAAAAAAAAAAAAAAAAAAAA==',
    });
    expect(master.seen[6]?.call.update_framework).toMatchObject({
      framework_info: { id: { value: 'fw-1' }, roles: ['other'] },
    });
  });

  it('arrive in the order in which they were made', async () => {
    const { master, client } = await subscribed(async (_, response) => {
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 10));
      response.writeHead(202).end();
    });
    const ids = Array.from({ length: 20 }, (_, i) => String(i));
    await Promise.all(ids.map((value) => client.kill({ value })));
    expect(master.seen.slice(1).map(({ call }) => (call.kill as { task_id: { value: string } }).task_id.value)).toEqual(
      ids,
    );
  });

  it("fail with the master's reason when they are rejected", async () => {
    const { client } = await subscribed((_, response) => void response.writeHead(400).end('Framework cannot be found'));
    const error = await client.revive().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'BAD_INPUT' });
    expect((error as Error).message).toContain('Framework cannot be found');
  });

  it('fail with OUTCOME_UNKNOWN if they may have arrived and are not idempotent', async () => {
    const { client } = await subscribed((_, response) => void response.destroy());
    expect(await codeOf(client.launch([{ value: 'O1' }], []))).toBe('OUTCOME_UNKNOWN');
    expect(await codeOf(client.kill({ value: 't' }))).toBe('CONNECTION_LOST');
  });
});

describe('SchedulerClient acknowledgement batches', () => {
  it.each([
    [true, [101, 2, 0, 1]],
    [false, [...Array.from({ length: 103 }, () => 1), 0, 1]],
  ])('keep the order of calls, and depend on the support of the master (%s)', async (isSupported, sizes) => {
    const master = await fakeMaster((seen, response) => {
      if (isSupported)
        response.setHeader(ACKNOWLEDGEMENT_BATCHES_HEADER, seen.headers[ACKNOWLEDGEMENT_BATCHES_HEADER] ?? '');
      return accepting(() => response.write(subscribedRecord()))(seen, response);
    });
    const client = clientOf(master.address, { acknowledgementBatches: true });
    await next(client.events());
    const ids = Array.from({ length: 103 }, (_, at) => `t${at}`);
    const acknowledge = (value: string) =>
      client.acknowledge({
        task_id: { value },
        state: 'TASK_RUNNING',
        agent_id: { value: 'a' },
        uuid: new Uint8Array(16),
      });
    await Promise.all([...ids.map(acknowledge), client.revive(), acknowledge('last')]);
    const batches = master.seen.slice(1).map(({ call }) => {
      const { acknowledge: first = [], more_acknowledgements = [] } = call as ExtendedCall;
      return [first, more_acknowledgements].flat();
    });
    expect(batches.map(({ length }) => length)).toEqual(sizes);
    expect(batches.flat().map(({ task_id }) => task_id.value)).toEqual([...ids, 'last']);
  });
});
