// Tests peer transports over real sockets, against each other and against peers that violate the protocol.
import { Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import type { PeerRecord } from '../../../../src/wire/gen/mesoctl-peer.js';
import {
  closeAll,
  dialRaw,
  listenRaw,
  type RawPeer,
  rawHello,
  startMember,
  startPair,
  TestMember,
  until,
} from './fixture.js';

afterEach(closeAll);

describe('delivery', () => {
  test('messages arrive in order, with sender and receiver', async () => {
    const [a, b] = await startPair();
    for (let round = 1; round <= 500; round++) a.heartbeat('b', round);
    await until('all', () => b.messages.length === 500);
    expect(b.rounds()).toEqual(Array.from({ length: 500 }, (_, i) => i + 1));
    expect(b.messages[0]).toMatchObject({ from: 'a', to: 'b' });
  });

  test('messages to one peer in one tick are coalesced into one write', async () => {
    const [a, b] = await startPair();
    const writes: number[] = [];
    const write = Socket.prototype.write;
    Socket.prototype.write = function (this: Socket, ...args: Parameters<typeof write>) {
      writes.push((args[0] as unknown as Uint8Array).length);
      return write.apply(this, args);
    } as typeof write;
    try {
      for (let round = 0; round < 200; round++) a.heartbeat('b', round);
      a.append('b', 10_000);
      await until('all', () => b.messages.length === 201);
    } finally {
      Socket.prototype.write = write;
    }
    expect(writes.length).toBe(1);
    expect(writes[0]).toBeGreaterThan(10_000);
  });

  test('large messages arrive complete', async () => {
    const [a, b] = await startPair();
    for (const bytes of [3_000_000, 1, 5_000_000]) a.append('b', bytes);
    await until('all', () => b.messages.length === 3);
    const lengths = b.messages.map((message) => {
      const body = message.kind === 'append' ? message.entries[0]?.body : undefined;
      return body?.kind === 'data' ? body.data.length : undefined;
    });
    expect(lengths).toEqual([3_000_000, 1, 5_000_000]);
  });

  test("bootstrap messages arrive with the sender's announcement", async () => {
    const [a, b] = await startPair();
    a.transport.sendBootstrap('b', { kind: 'admit', clusterId: 'c' });
    await until('it', () => b.bootstrap.length === 1);
    expect(b.bootstrap).toEqual([{ from: a.announcement, message: { kind: 'admit', clusterId: 'c' } }]);
  });

  test('messages to an unknown peer are dropped', async () => {
    const a = await startMember();
    a.heartbeat('nobody', 1);
    a.transport.sendBootstrap('nobody', { kind: 'admit', clusterId: 'c' });
    expect(a.transport.connected().size).toBe(0);
  });
});

describe('peer announcements', () => {
  test('arrive once per connection, and changes arrive before later messages', async () => {
    const [a, b] = await startPair();
    await until('both directions', () => a.announcements.length === 2 && b.announcements.length === 2);
    expect(a.announcements).toEqual([b.announcement, b.announcement]);
    b.announce({ bootstrapState: 'promised', clusterId: 'c1' });
    b.transport.sendBootstrap('a', { kind: 'promise', clusterId: 'c1', isGranted: true, promised: 'c1' });
    await until('the promise', () => a.bootstrap.length === 1);
    expect(a.bootstrap[0]?.from).toMatchObject({ bootstrapState: 'promised', clusterId: 'c1' });
    await until('the change, on both connections', () => a.announcements.length === 4);
    expect(a.announcements.at(-1)).toEqual(b.announcement);
    expect(a.troubles).toEqual([]);
  });

  test('include a change made during the handshake', async () => {
    const a = await startMember();
    const peers: RawPeer[] = [];
    const { address } = await listenRaw((peer) => peers.push(peer));
    a.transport.setAddresses([address]);
    await until('Hello', () => peers[0]?.find('hello') !== undefined);
    a.announce({ features: 9 });
    peers[0]?.say(rawHello('b'));
    await until('the change', () => peers[0]?.find('introduction') !== undefined);
    expect(peers[0]?.find('introduction')?.features).toBe(9);
  });

  test('cause a disconnect if the peer changes its id', async () => {
    const a = await startMember();
    const peer = await dialRaw(a.port);
    peer.say(rawHello('b'), {});
    peer.socket.destroy();
    const second = await dialRaw(a.port);
    second.say(rawHello('b'));
    await until('Hello', () => second.find('hello') !== undefined);
    second.say({ introduction: { member: { id: 'c', name: '', address: '' }, standing: 'EMPTY', features: 1 } });
    await until('the end', () => second.isClosed);
    expect(second.find('refused')?.message).toContain('changed its member ID');
  });
});

describe('the peer handshake', () => {
  const inCluster = (clusterId: string) => ({ announcement: { bootstrapState: 'member', clusterId } }) as const;

  test('rejects a member of another cluster, and both sides report it', async () => {
    const a = await startMember({ id: 'a', ...inCluster('c1') });
    const b = await startMember({ id: 'b', ...inCluster('c2') });
    a.transport.setAddresses([b.address]);
    await until('both know', () => a.troubles.length > 0 && b.troubles.length > 0);
    expect(a.troubles[0]).toMatchObject({ address: b.address, code: 'wrong-cluster' });
    expect(a.troubles[0]?.detail).toMatch(/cluster c[12].*c[12]/);
    expect(b.codes()).toEqual(['wrong-cluster']);
    expect([...a.announcements, ...b.announcements]).toEqual([]);
  });

  test('tolerates a promise to another cluster, but disconnects once the peer joins it', async () => {
    const [a, b] = await startPair(inCluster('c1'), { announcement: { bootstrapState: 'promised', clusterId: 'c2' } });
    b.announce({ bootstrapState: 'member' });
    await until('they part', () => a.disconnected.length > 0 && b.disconnected.length > 0);
    expect(a.disconnected).toEqual(['b']);
    expect(b.disconnected).toEqual(['a']);
    expect(a.codes()).toContain('wrong-cluster');
  });

  test.each([
    ['another credential', 'secret', 'Secret'],
    ['a prefix of it', 'secret', 'secre'],
    ['none', 'secret', undefined],
    ['one where none is asked', undefined, 'secret'],
    ['an empty one where none is asked', undefined, ''],
  ])('rejects a credential mismatch: %s', async (_what, own, other) => {
    const options = (text: string | undefined) => (text === undefined ? {} : { credential: Buffer.from(text) });
    const a = await startMember({ id: 'a', ...options(own) });
    const b = await startMember({ id: 'b', ...options(other) });
    b.transport.setAddresses([a.address]);
    await until('both know', () => a.troubles.length > 0 && b.troubles.length > 0);
    expect(a.codes()).toEqual(['credential']);
    expect(b.troubles[0]).toMatchObject({ address: a.address, code: 'credential' });
    expect(a.announcements).toEqual([]);
  });

  test('accepts the correct credential', async () => {
    const credential = Buffer.from('secret');
    const [a] = await startPair({ credential }, { credential });
    expect(a.troubles).toEqual([]);
  });

  test('rejects an incompatible version before checking the rest of the Hello', async () => {
    const a = await startMember();
    const peer = await dialRaw(a.port);
    peer.say({ hello: { min_version: 2, max_version: 7 } });
    await until('the end', () => peer.isClosed);
    expect(peer.find('refused')).toMatchObject({ code: 1 });
    expect(peer.find('refused')?.message).toContain('2 to 7');
    expect(a.codes()).toEqual(['version']);
  });

  test('reports the reason that a rejecting peer gave', async () => {
    const a = await startMember();
    const { address } = await listenRaw((peer) => peer.say({ refused: { code: 1, message: 'too\nold' } }));
    a.transport.setAddresses([address]);
    await until('trouble', () => a.troubles.length > 0);
    expect(a.troubles[0]).toEqual({ address, code: 'version', detail: 'refused: too old' });
  });

  test('detects a connection to itself', async () => {
    const a = await startMember();
    a.transport.setAddresses([a.address]);
    await until('trouble', () => a.troubles.length > 0);
    expect(a.troubles).toEqual([
      { address: a.address, code: 'self', detail: expect.stringContaining('its own address') },
    ]);
    expect(a.announcements).toEqual([]);
  });

  test('detects another process with the same member id', async () => {
    const a = await startMember({ id: 'a' });
    const copy = await startMember({ id: 'a' });
    copy.transport.setAddresses([a.address]);
    await until('both know', () => a.troubles.length > 0 && copy.troubles.length > 0);
    expect(copy.troubles[0]?.detail).toContain('was its work directory copied?');
  });
});

describe('peer connection lifecycle', () => {
  test('reports a disconnect once, when the last connection in either direction closes', async () => {
    const [a, b] = await startPair();
    b.transport.setAddresses([]);
    await until('the one direction closed', () => !b.transport.connected().has('a'));
    a.heartbeat('b', 1);
    await until('the other still works', () => b.messages.length === 1);
    expect([...a.disconnected, ...b.disconnected]).toEqual([]);
    a.transport.setAddresses([]);
    await until('both know', () => a.disconnected.length > 0 && b.disconnected.length > 0);
    expect([a.disconnected, b.disconnected]).toEqual([['b'], ['a']]);
  });

  test('flushes queued messages to an address that is removed', async () => {
    const [a, b] = await startPair();
    for (let round = 1; round <= 50; round++) a.heartbeat('b', round);
    a.append('b', 3_000_000);
    a.transport.setAddresses([]);
    expect(a.transport.connected().size).toBe(0);
    await until('all', () => b.messages.length === 51);
  });

  test('redials a stopped member until it has restarted', async () => {
    const [a, b] = await startPair();
    const { port } = b;
    await b.transport.close();
    await until('the loss', () => a.disconnected.length === 1);
    await until('trouble', () => a.codes().includes('unreachable'));
    const again = await startMember({ id: 'b', port });
    again.transport.setAddresses([a.address]);
    await until('it is back', () => a.transport.connected().has('b') && again.transport.connected().has('a'));
    a.heartbeat('b', 7);
    await until('it works', () => again.messages.length === 1);
    expect(a.disconnected).toEqual(['b']);
    expect(b.disconnected).toEqual([]);
  });

  test('silently replaces the connections of a restarted peer, and rejects its old process', async () => {
    const a = await startMember();
    const instance = (fill: number) => ({ instance: new Uint8Array(16).fill(fill) });
    const first = await dialRaw(a.port);
    first.say(rawHello('b', instance(1)));
    await until('Hello', () => first.find('hello') !== undefined);
    const second = await dialRaw(a.port);
    second.say(rawHello('b', instance(2)));
    await until('the first is closed', () => first.isClosed);
    expect(a.disconnected).toEqual([]);
    expect(a.announcements.length).toBe(2);
    const third = await dialRaw(a.port);
    third.say(rawHello('b', instance(1)));
    await until('it is refused', () => third.isClosed);
    expect(third.find('refused')?.message).toContain('two processes');
    expect(a.codes()).toEqual(['protocol']);
    second.socket.destroy();
    await until('the loss', () => a.disconnected.length === 1);
    // The second process is gone, so the first is accepted again, with several connections.
    const back = [await dialRaw(a.port), await dialRaw(a.port)];
    for (const peer of back) {
      peer.say(rawHello('b', instance(1)));
      await until('Hello', () => peer.find('hello') !== undefined);
    }
  });

  test('reports "twin" when dialling a process with the same member id', async () => {
    const [a, copy] = [await startMember(), await startMember()];
    copy.transport.setAddresses([a.address]);
    await until('it knows', () => copy.codes().includes('twin'));
    expect(copy.troubles.find(({ code }) => code === 'twin')?.address).toBe(a.address);
    expect(a.codes()).toEqual(['protocol']);
  });

  test('reports the announcement of a rejected member of another cluster', async () => {
    const bootstrapState = 'member';
    const a = await startMember({ announcement: { bootstrapState, clusterId: 'one' } });
    const b = await startMember({ id: 'b', announcement: { bootstrapState, clusterId: 'two' } });
    b.transport.setAddresses([a.address]);
    await until('it hears', () => a.otherClusterPeers.length > 0);
    expect(a.otherClusterPeers[0]).toMatchObject({ member: { id: 'b' }, clusterId: 'two' });
    expect(a.announcements).toEqual([]);
  });

  test('two connections of one process may be open at once', async () => {
    const a = await startMember();
    const first = await dialRaw(a.port);
    const second = await dialRaw(a.port);
    for (const peer of [first, second]) peer.say(rawHello('b'));
    await until('both', () => a.announcements.length === 2);
    first.socket.destroy();
    second.say({ heartbeat: { term: 1, commit: 0, round: 3 } });
    await until('the other works', () => a.messages.length === 1);
    expect(a.disconnected).toEqual([]);
  });
});

describe('slow and silent peers', () => {
  const LIMITS = { maxQueuedBytes: 200_000, maxFrameBytes: 150_000 };

  /** A peer that takes part in the handshake and then reads no more. */
  async function stuckPeer(): Promise<{ address: string; peers: RawPeer[] }> {
    const peers: RawPeer[] = [];
    const { address } = await listenRaw((peer) => {
      peers.push(peer);
      peer.say(rawHello('stuck'));
      peer.socket.once('data', () => peer.socket.pause());
    });
    return { address, peers };
  }

  test('a stalled peer has a bounded queue, loses messages and does not block other peers', async () => {
    const [a, b] = await startPair({ limits: LIMITS });
    const { address } = await stuckPeer();
    a.transport.setAddresses([b.address, address]);
    await until('both', () => a.transport.connected().has('stuck'));
    const statusOf = () => a.transport.status().find((one) => one.address === address);
    const sent = 400;
    for (let i = 0; i < sent; i++) {
      a.append('stuck', 100_000);
      a.heartbeat('b', i);
      expect(statusOf()?.queuedBytes).toBeLessThanOrEqual(LIMITS.maxQueuedBytes);
      if (i % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await until('the other gets all', () => b.messages.length === sent);
    expect(b.rounds()).toEqual(Array.from({ length: sent }, (_, i) => i));
    expect(statusOf()?.droppedMessages).toBeGreaterThan(100);
    expect(a.troubles.filter(({ code }) => code === 'queue-full').length).toBe(1);
    expect(a.disconnected).toEqual([]);
  });

  test('an oversized message is dropped and counted', async () => {
    const [a, b] = await startPair({ limits: LIMITS });
    a.append('b', 150_001);
    a.heartbeat('b', 1);
    await until('what follows', () => b.messages.length === 1);
    expect(a.transport.status()).toMatchObject([{ id: 'b', droppedMessages: 1 }]);
  });

  test('a stalled peer is disconnected if an announcement cannot be queued', async () => {
    const a = await startMember({ limits: LIMITS });
    const { address } = await stuckPeer();
    a.transport.setAddresses([address]);
    await until('it', () => a.transport.connected().has('stuck'));
    while (a.transport.status()[0]?.droppedMessages === 0) {
      a.append('stuck', 100_000);
      a.append('stuck', 10);
      for (let i = 0; i < 4_000; i++) a.heartbeat('stuck', i);
      await new Promise((resolve) => setImmediate(resolve));
    }
    a.announce({ features: 2 });
    expect(a.disconnected).toEqual(['stuck']);
  });

  test('idle connections are kept alive in both directions', async () => {
    const limits = { idleTimeoutMs: 120 };
    const [a, b] = await startPair({ limits }, { limits });
    const peer = await dialRaw(a.port);
    peer.say(rawHello('c'));
    const keepAlives = () => peer.records.filter((record) => record.keep_alive !== undefined).length;
    const timer = setInterval(() => peer.say({ keep_alive: {} }), 20);
    try {
      await until('ten', () => keepAlives() >= 10);
    } finally {
      clearInterval(timer);
    }
    expect([...a.disconnected, ...b.disconnected]).toEqual([]);
    expect([...a.troubles, ...b.troubles]).toEqual([]);
  });

  test('a silent peer is disconnected on both inbound and outbound connections', async () => {
    const a = await startMember({ limits: { idleTimeoutMs: 120 } });
    const accepted: RawPeer[] = [];
    const { address } = await listenRaw((peer) => {
      accepted.push(peer);
      peer.say(rawHello('b'));
    });
    a.transport.setAddresses([address]);
    const dialled = await dialRaw(a.port);
    dialled.say(rawHello('c'));
    await until('both connections are dropped', () => a.disconnected.includes('b') && a.disconnected.includes('c'));
    await until('for them as well', () => dialled.isClosed && accepted[0]?.isClosed === true);
    expect(a.troubles.every(({ code, detail }) => code === 'unreachable' && detail.includes('read timed out'))).toBe(
      true,
    );
  });

  test('a peer that writes but does not read is disconnected', async () => {
    const a = await startMember({ limits: { idleTimeoutMs: 120, maxQueuedBytes: 64_000_000 } });
    const peers: RawPeer[] = [];
    const { address } = await listenRaw((peer) => {
      peers.push(peer);
      peer.say(rawHello('b'));
      peer.socket.once('data', () => peer.socket.pause());
    });
    a.transport.setAddresses([address]);
    const timer = setInterval(() => peers[0]?.say({ keep_alive: {} }), 20);
    try {
      await until('it', () => a.transport.connected().has('b'));
      for (let i = 0; i < 6; i++) a.append('b', 8_000_000);
      await until('the connection is dropped', () => a.disconnected.includes('b'));
    } finally {
      clearInterval(timer);
    }
    expect(a.troubles[0]?.detail).toContain('write timed out');
  });

  test('an outbound connection times out if the peer sends no Hello', async () => {
    const a = await startMember({ limits: { helloTimeoutMs: 60 } });
    const { address } = await listenRaw(() => undefined);
    a.transport.setAddresses([address]);
    await until('trouble', () => a.troubles.length > 0);
    expect(a.troubles[0]).toMatchObject({ address, code: 'unreachable', detail: expect.stringContaining('Hello') });
  });
});

describe('unidentified connections', () => {
  test('are closed after the Hello timeout', async () => {
    const a = await startMember({ limits: { helloTimeoutMs: 60 } });
    const peer = await dialRaw(a.port);
    await until('the end', () => peer.isClosed);
    expect(a.codes()).toEqual(['protocol']);
  });

  test('are limited by evicting the oldest', async () => {
    const a = await startMember({ limits: { maxUnidentified: 2, helloTimeoutMs: 60_000 } });
    const peers = [await dialRaw(a.port), await dialRaw(a.port), await dialRaw(a.port)];
    await until('the first connection is closed', () => peers[0]?.isClosed === true);
    peers[2]?.say(rawHello('b'));
    await until('the last connection is accepted', () => a.announcements.length === 1);
    expect(peers[1]?.isClosed).toBe(false);
  });

  test('are closed if known peers use all connection slots', async () => {
    const a = await startMember({ limits: { maxAccepted: 1, helloTimeoutMs: 60_000 } });
    const known = await dialRaw(a.port);
    known.say(rawHello('b'));
    await until('it', () => a.announcements.length === 1);
    const other = await dialRaw(a.port);
    await until('the connection is closed', () => other.isClosed);
    expect(known.isClosed).toBe(false);
  });

  test.each([
    ['an HTTP request', 'GET / HTTP/1.1\r\n\r\n', 'decimal number'],
    ['an oversized Hello', `${17 * 1024}\n`, 'exceeds the limit'],
    ['an unterminated length prefix', '9'.repeat(100), 'digits'],
  ])('are rejected with a reason for sending %s', async (_what, text, message) => {
    const a = await startMember();
    const peer = await dialRaw(a.port);
    peer.socket.write(text);
    await until('the end', () => peer.isClosed);
    expect(peer.find('refused')?.message).toContain(message);
    expect(a.troubles[0]).toMatchObject({ address: '127.0.0.1', code: 'protocol' });
  });

  test.each<[string, PeerRecord[], string]>([
    ['a message before Hello', [{ heartbeat: { term: 1, commit: 0, round: 1 } }], 'only after the handshake'],
    ['a keep-alive before Hello', [{ keep_alive: {} }], 'must be Hello'],
    ['Hello without a peer status', [{ hello: { min_version: 1, max_version: 1 } }], 'has no peer announcement'],
    ['two Hellos', [rawHello('b'), rawHello('b')], 'duplicate Hello record'],
    [
      'a control character in its name',
      [
        rawHello('b', {
          introduction: { member: { id: 'b', name: '\u001b[2J', address: '' }, standing: 'EMPTY', features: 1 },
        }),
      ],
      'control characters',
    ],
  ])('are closed for %s', async (_what, records, message) => {
    const a = await startMember();
    const peer = await dialRaw(a.port);
    peer.say(...records);
    await until('the end', () => peer.isClosed);
    expect(peer.find('refused')?.message).toContain(message);
    expect(a.codes()).toEqual(['protocol']);
    expect(a.messages).toEqual([]);
  });
});

describe('protocol violations by known peers', () => {
  test.each<[string, PeerRecord | Buffer, string]>([
    ['an invalid message', { heartbeat: { term: 0, commit: 0, round: 1 } }, 'the term is 0'],
    ['an oversized frame', Buffer.from(`${17 * 1024 * 1024}\n`), 'exceeds the limit'],
    ['bytes that are not a record', Buffer.from('4\nabcd'), 'protobuf'],
  ])('disconnects a peer that sends %s', async (_what, sent, message) => {
    const a = await startMember();
    const peer = await dialRaw(a.port);
    peer.say(rawHello('b'));
    await until('Hello', () => peer.find('hello') !== undefined);
    if (Buffer.isBuffer(sent)) peer.socket.write(sent);
    else peer.say(sent);
    await until('the end', () => peer.isClosed);
    expect(peer.find('refused')?.message).toContain(message);
    expect(a.disconnected).toEqual(['b']);
    expect(a.codes()).toEqual(['protocol']);
  });

  test('rejects Raft messages from the accepting side of a connection', async () => {
    const a = await startMember();
    const { address } = await listenRaw((peer) => {
      peer.say(rawHello('b'), { heartbeat: { term: 1, commit: 0, round: 1 } });
    });
    a.transport.setAddresses([address]);
    await until('trouble', () => a.troubles.length > 0);
    expect(a.troubles[0]).toMatchObject({
      address,
      code: 'protocol',
      detail: expect.stringContaining('only the connecting peer'),
    });
    expect(a.messages).toEqual([]);
  });

  test('does not affect other peers', async () => {
    const [a, b] = await startPair();
    const peer = await dialRaw(a.port);
    peer.say(rawHello('c'), { heartbeat: { term: 0, commit: 0, round: 1 } });
    await until('it is gone', () => peer.isClosed);
    b.heartbeat('a', 5);
    await until('b works', () => a.messages.length === 1);
    expect(a.disconnected).not.toContain('b');
  });
});

describe('addresses', () => {
  test('a port in use says which flag to change', async () => {
    const a = await startMember();
    const other = new TestMember({ id: 'b', port: a.port });
    const error = await other.transport.listen().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(MesoError);
    expect(error).toMatchObject({ code: 'PORT_IN_USE', suggestions: [expect.stringContaining('--raft-port')] });
  });

  test.each(['nonsense', '127.0.0.1', '127.0.0.1:0', '127.0.0.1:70000', ':80'])(
    '%s is reported as an invalid address',
    async (address) => {
      const a = await startMember();
      a.transport.setAddresses([address]);
      expect(a.troubles).toMatchObject([
        { address, code: 'unreachable', detail: expect.stringContaining('HOST:PORT') },
      ]);
    },
  );

  test('a repeated connection error is reported only once', async () => {
    const a = await startMember();
    let attempts = 0;
    const { address } = await listenRaw((peer) => {
      attempts += 1;
      peer.socket.destroy();
    });
    a.transport.setAddresses([address]);
    await until('ten attempts', () => attempts >= 10);
    expect(a.codes()).toEqual(['unreachable']);
  });

  test('a peer that dials in is dialled back at once', async () => {
    const a = await startMember({
      id: 'a',
      limits: { reconnectMinMs: 600_000, reconnectMaxMs: 600_000, loopbackReconnectMaxMs: 600_000 },
    });
    const { address, server } = await listenRaw(() => undefined);
    await new Promise((resolve) => server.close(resolve));
    a.transport.setAddresses([address]);
    await until('the failure', () => a.troubles.length === 1);
    const b = await startMember({ id: 'b', port: Number(address.split(':')[1]) });
    b.transport.setAddresses([a.address]);
    await until('both directions', () => a.transport.connected().has('b'));
  });
});
