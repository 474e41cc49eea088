// Tests both ends of the agent link over real sockets, against each other and against peers that violate the protocol.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { LinkAcceptor, type LinkLeadership } from '../../../src/daemon/link/link-acceptor.js';
import { LinkClient } from '../../../src/daemon/link/link-client.js';
import { LINK_PATH, LINK_UPGRADE_PROTOCOL, type LinkLimits } from '../../../src/daemon/link/link-protocol.js';
import { BATCH_LIMIT } from '../../../src/daemon/link/registration-queue.js';
import { PUBLIC_ACCESS } from '../../../src/http/auth/access.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer, type UpgradeHandler } from '../../../src/http/server.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import * as link from '../../../src/wire/gen/mesoctl-link.js';
import { encodeRecord, RecordDecoder } from '../../../src/wire/recordio.js';
import { type RawClient, rawClient, silentLogger, until } from '../http/fixture.js';

const LEADING: Extract<LinkLeadership, { readonly leading: true }> = {
  leading: true,
  term: 7,
  clusterId: 'c1',
  masterInfo: { id: 'm', ip: 1, port: 5050 },
  reregisterJitterMs: 12.4,
};
const HELLO: link.Hello = { min_version: 1, max_version: 1 };
const AGENT = { agent_info: { hostname: 'h' }, version: '1' };

interface Frame {
  readonly connectionId: number;
  readonly channel: number;
  readonly frame: link.AgentFrame;
  readonly isCaughtUp: boolean;
}

class Master {
  readonly frames: Frame[] = [];
  readonly closed: number[] = [];
  readonly sockets: Socket[] = [];
  leadership: LinkLeadership = LEADING;
  readonly acceptor: LinkAcceptor;
  readonly server: HttpServer;
  port = 0;
  readonly warnings: string[] = [];
  hellos = 0;
  #lastId = 0;

  constructor(options: { readonly limits?: Partial<LinkLimits>; readonly totalPingTimeoutMs?: number } = {}) {
    this.acceptor = new LinkAcceptor({
      clock: systemClock,
      logger: { ...silentLogger, warn: (_, message) => this.warnings.push(message) },
      limits: options.limits,
      totalPingTimeoutMs: options.totalPingTimeoutMs ?? 60_000,
      leadership: () => {
        this.hellos += 1;
        return this.leadership;
      },
      nextConnectionId: () => ++this.#lastId,
      observer: { onFrame: (frame) => this.frames.push(frame), onClosed: (id) => this.closed.push(id) },
    });
    const take: UpgradeHandler = (asked, socket, ...rest) => {
      this.sockets.push(socket);
      return this.acceptor.upgrade(asked, socket, ...rest);
    };
    this.server = new HttpServer({
      router: new Router(['master']),
      hostGuard: createHostGuard([]),
      logger: silentLogger,
      upgrades: new Map([[LINK_UPGRADE_PROTOCOL, { access: PUBLIC_ACCESS, take }]]),
    });
  }

  async listen(): Promise<string> {
    const { port } = await this.server.listen({ ip: '127.0.0.1', port: 0 });
    this.port = port;
    return `127.0.0.1:${port}`;
  }
}

type AgentLimits = Partial<LinkLimits> & { readonly noticeTimeoutMs?: number };

class Agent {
  readonly events: string[] = [];
  readonly frames: link.MasterFrame[] = [];
  readonly refusals: link.Refused[] = [];
  hello: Omit<link.Hello, 'min_version' | 'max_version'> = {};
  /** Calls of the `hello` callback: one per Hello, per Welcome, and per leader notice while the link is down. */
  hellosMade = 0;
  onLost: (() => void) | undefined;
  readonly client: LinkClient;

  constructor(masters: readonly string[], { noticeTimeoutMs, ...limits }: AgentLimits = {}) {
    this.client = new LinkClient({
      masters,
      hello: () => {
        this.hellosMade += 1;
        return this.hello;
      },
      clock: systemClock,
      random: seededRandom(1),
      logger: silentLogger,
      limits,
      noticeTimeoutMs,
      backoffMs: { min: 5, max: 50 },
      observer: {
        onUp: (welcome) => this.events.push(`up ${welcome.term} ${welcome.cluster_id} ${welcome.reregister_jitter_ms}`),
        onFrame: (_channel, frame) => this.frames.push(frame),
        onLost: (reason) => {
          this.events.push(`lost ${reason}`);
          this.onLost?.();
        },
        onRefused: (refused) => this.refusals.push(refused),
      },
    });
    this.client.start();
  }
}

const masters: Master[] = [];
const agents: Agent[] = [];
const others: Server[] = [];

async function startMaster(options: ConstructorParameters<typeof Master>[0] = {}): Promise<[Master, string]> {
  const master = new Master(options);
  masters.push(master);
  return [master, await master.listen()];
}

function startAgent(addresses: readonly string[], limits: AgentLimits = {}): Agent {
  const agent = new Agent(addresses, limits);
  agents.push(agent);
  return agent;
}

afterEach(async () => {
  await Promise.all(agents.splice(0).map(({ client }) => client.close()));
  for (const master of masters.splice(0)) {
    master.acceptor.close();
    await master.server.close(10);
    expect(master.acceptor.connectionCount).toBe(0);
  }
  for (const other of others.splice(0)) {
    other.close();
    await once(other, 'close');
  }
});

function rawLink(port: number, records: readonly link.LinkRecord[], path = '/api/mesoctl/link'): RawClient {
  const client = rawClient(
    port,
    `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: ${LINK_UPGRADE_PROTOCOL}\r\n\r\n`,
  );
  for (const record of records) client.socket.write(encodeRecord(encodeProtobuf(link.LinkRecord, record)));
  return client;
}

/** The records in what a raw client received after the 101. */
function recordsOf(client: RawClient): link.LinkRecord[] {
  const text = client.text();
  const decoder = new RecordDecoder({ maxRecordBytes: 1e6 });
  const bytes = decoder.push(Buffer.from(text.slice(text.indexOf('\r\n\r\n') + 4), 'latin1'));
  if (isRejection(bytes)) throw new Error(bytes.message);
  return bytes.map((each) => {
    const record = decodeProtobuf(link.LinkRecord, each);
    if (isRejection(record)) throw new Error(record.message);
    return record;
  });
}

describe('handshake and frames', () => {
  test('a frame confirms the receipt of frames only if none of its channel is still in flight', async () => {
    const [master, address] = await startMaster();
    const agent = startAgent([address]);
    await until('up', () => agent.client.isUp);
    agent.client.send(1, { pong: {} });
    await until('the first frame', () => master.frames.length === 1);
    for (const round of [1, 2]) {
      master.acceptor.send(master.frames[0]?.connectionId ?? 0, 1, { ping: { connected: true } });
      agent.client.send(1, { pong: {} });
      await until('the ping', () => agent.frames.length === round);
      agent.client.send(1, { pong: {} });
      await until('both frames', () => master.frames.length === 1 + 2 * round);
    }
    expect(master.frames.map(({ isCaughtUp }) => isCaughtUp)).toEqual([false, false, true, false, true]);
  });

  test('an agent is welcomed, frames go both ways in order, several channels share a link', async () => {
    const [master, address] = await startMaster();
    const agent = startAgent([address]);
    await until('up', () => agent.client.isUp);
    expect(agent.events).toEqual(['up 7 c1 12']);
    for (let i = 0; i < 100; i++) agent.client.send(1 + (i % 3), { pong: {} });
    await until('frames', () => master.frames.length === 100);
    expect(master.frames.map((received) => received.channel)).toEqual(
      Array.from({ length: 100 }, (_, i) => 1 + (i % 3)),
    );
    const connectionId = master.frames[0]?.connectionId ?? 0;
    for (let i = 0; i < 50; i++)
      expect(master.acceptor.send(connectionId, 2, { ping: { connected: i % 2 === 0 } })).toBe(true);
    await until('answers', () => agent.frames.length === 50);
    expect(agent.frames.map((frame) => Number(frame.sequence))).toEqual(Array.from({ length: 50 }, (_, i) => i + 1));
  });

  test('delivers a 3 MB registration', async () => {
    const [master, address] = await startMaster();
    const agent = startAgent([address]);
    await until('up', () => agent.client.isUp);
    const version = 'v'.repeat(3_000_000);
    agent.client.send(1, { register: { ...AGENT, version } });
    await until('the frame', () => master.frames.length === 1);
    expect(master.frames[0]?.frame.register?.version).toBe(version);
  });

  test('close resolves after the master has read the last frame', async () => {
    const [master, address] = await startMaster();
    const agent = startAgent([address]);
    await until('up', () => agent.client.isUp);
    agent.client.send(1, { unregister: {} });
    await agent.client.close();
    expect(master.frames).toMatchObject([{ frame: { unregister: {} } }]);
    expect(master.closed).toHaveLength(1);
  });

  test('closing the last channel closes the connection, and the agent reconnects', async () => {
    const [master, address] = await startMaster();
    const agent = startAgent([address]);
    await until('up', () => agent.client.isUp);
    agent.client.send(1, { pong: {} });
    agent.client.send(2, { pong: {} });
    await until('frames', () => master.frames.length === 2);
    const connectionId = master.frames[0]?.connectionId ?? 0;
    master.acceptor.closeChannel(connectionId, 1);
    expect(master.acceptor.send(connectionId, 1, { ping: { connected: true } })).toBe(false);
    agent.client.send(1, { pong: {} });
    agent.client.send(2, { pong: {} });
    await until('the frame of the open channel', () => master.frames.length === 3);
    expect(master.frames[2]?.channel).toBe(2);
    expect(agent.events).toHaveLength(1);
    master.acceptor.closeChannel(connectionId, 2);
    await until('the agent reconnects', () => agent.events.length === 3);
    expect(agent.events.slice(1)).toEqual(['lost peer-closed', 'up 7 c1 12']);
    expect(master.closed).toEqual([connectionId]);
    agent.client.send(1, { pong: {} });
    await until('a frame on the new connection', () => master.frames.length === 4);
    expect(master.frames[3]?.connectionId).not.toBe(connectionId);
  });
});

describe('queued registrations', () => {
  const large = (version: string): link.Reregister => ({ ...AGENT, version, full: 'x'.repeat(BATCH_LIMIT.bytes / 16) });
  const said = ({ channel, frame }: Frame) => `${channel} ${frame.reregister?.version ?? 'pong'}`;

  test('do not block other channels, keep channel order, and are replaced by newer ones', async () => {
    const [master, address] = await startMaster();
    const { client } = startAgent([address]);
    await until('the link is up', () => client.isUp);
    // About 20 KB in one write, which the master reads in one event-loop tick.
    const last = BATCH_LIMIT.count + 3;
    for (let channel = 1; channel < last - 1; channel++) client.send(channel, { reregister: AGENT });
    client.send(last - 1, { reregister: large('old') });
    client.send(last, { reregister: large('hurried') });
    client.send(last - 1, { reregister: large('new') });
    client.send(1, { pong: {} });
    client.send(last, { pong: {} });
    await until('all agents are connected', () => master.frames.length === last + 2);
    expect(master.frames.slice(BATCH_LIMIT.count).map(said)).toEqual([
      '1 pong',
      `${last} hurried`,
      `${last} pong`,
      `${last - 2} 1`,
      `${last - 1} new`,
    ]);
    expect(master.frames.at(-1)?.frame.reregister).toEqual(large('new'));
  });

  test('close the link if they cannot be decoded when dequeued', async () => {
    const [master] = await startMaster();
    const raw = rawLink(master.port, [{ hello: HELLO }]);
    await until('Welcome arrives', () => master.hellos === 1);
    const agent = { channel: 1, sequence: 1, term: LEADING.term, reregister: large('1') };
    // Corrupt the last byte of a string so that it is invalid UTF-8.
    const bytes = encodeProtobuf(link.LinkRecord, { agent });
    raw.socket.write(encodeRecord(bytes.fill(0xff, bytes.length - 1)));
    await until('the connection closes', () => master.closed.length === 1);
    expect(master.frames).toEqual([]);
  });
});

describe('rejections and redirects', () => {
  test.each([
    ['VERSION', { min_version: 9, max_version: 9 }],
    ['CLUSTER', { ...HELLO, cluster_id: 'other' }],
    ['LOWER_TERM', { ...HELLO, highest_term: 8 }],
  ])('the master rejects an incompatible Hello with %s', async (code, hello) => {
    const [master] = await startMaster();
    const client = rawLink(master.port, [{ hello }]);
    await client.ended;
    expect(recordsOf(client)[0]?.refused?.code).toBe(code);
    expect(master.closed).toEqual([]);
  });

  test('a rejected agent receives the reason and keeps retrying', async () => {
    const [master, address] = await startMaster();
    const agent = new Agent([address]);
    agents.push(agent);
    agent.hello = { cluster_id: 'other' };
    await until('refused twice', () => agent.refusals.length >= 2);
    expect(agent.refusals[0]?.code).toBe('CLUSTER');
    expect(master.warnings).toEqual([expect.stringContaining('rejecting agents from another cluster')]);
    agent.hello = { cluster_id: 'c1' };
    await until('up', () => agent.client.isUp);
    expect(master.acceptor.connectionCount).toBe(1);
  });

  test('a follower redirects the agent to the leader', async () => {
    const [leader, leaderAddress] = await startMaster();
    const [follower, followerAddress] = await startMaster();
    follower.leadership = {
      leading: false,
      message: 'not me',
      leader: { ip: '127.0.0.1', port: leader.port },
    };
    const agent = startAgent([followerAddress]);
    await until('up', () => agent.client.isUp);
    expect(agent.refusals).toEqual([]);
    expect(leader.acceptor.connectionCount).toBe(1);
    expect(leaderAddress).toContain(String(leader.port));
  });

  test('an agent in a redirect loop between two masters connects once one leads', async () => {
    const [one, oneAddress] = await startMaster();
    const [two] = await startMaster();
    one.leadership = { leading: false, message: 'two', leader: { ip: '127.0.0.1', port: two.port } };
    two.leadership = { leading: false, message: 'one', leader: { ip: '127.0.0.1', port: one.port } };
    const agent = startAgent([oneAddress]);
    const startMs = performance.now();
    await until('some time', () => performance.now() - startMs > 200);
    expect(agent.events).toEqual([]);
    one.leadership = LEADING;
    await until('up', () => agent.client.isUp);
  });

  test('a 307 is followed', async () => {
    const [leader] = await startMaster();
    const redirector = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.resume();
      socket.end(`HTTP/1.1 307 X\r\nLocation: //127.0.0.1:${leader.port}/api\r\nContent-Length: 0\r\n\r\n`);
    });
    others.push(redirector);
    await new Promise<void>((resolve) => redirector.listen(0, '127.0.0.1', resolve));
    const { port } = redirector.address() as { port: number };
    const agent = startAgent([`127.0.0.1:${port}`]);
    await until('up', () => agent.client.isUp);
  });

  test('unreachable masters are skipped', async () => {
    const [, address] = await startMaster();
    const dead = createServer();
    await new Promise<void>((resolve) => dead.listen(0, '127.0.0.1', resolve));
    const { port } = dead.address() as { port: number };
    dead.close();
    const agent = startAgent([`127.0.0.1:${port}`, address]);
    await until('up', () => agent.client.isUp);
  });

  test.each(['Content-Length: 5', 'Transfer-Encoding: chunked'])('an upgrade with %s is refused', async (header) => {
    const [master] = await startMaster();
    const client = rawClient(
      master.port,
      `GET ${LINK_PATH} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: ${LINK_UPGRADE_PROTOCOL}\r\n${header}\r\n\r\n`,
    );
    await until('the response arrives', () => client.text() !== '');
    expect(client.text()).toMatch(/^HTTP\/1.1 400 .*must not have a body$/s);
    await client.ended;
  });

  test('a wrong path, protocol or Host header gets an HTTP error', async () => {
    const [master] = await startMaster();
    const wrongPath = rawLink(master.port, [], '/other');
    const wrongProtocol = rawClient(
      master.port,
      'GET /api/mesoctl/link HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
    );
    const foreign = rawClient(
      master.port,
      `GET /api/mesoctl/link HTTP/1.1\r\nHost: evil.example\r\nConnection: Upgrade\r\nUpgrade: ${LINK_UPGRADE_PROTOCOL}\r\n\r\n`,
    );
    await Promise.all([wrongPath.ended, wrongProtocol.ended, foreign.ended]);
    expect(wrongPath.text()).toMatch(/^HTTP\/1.1 400 /);
    expect(wrongProtocol.text()).toMatch(/^HTTP\/1.1 400 /);
    expect(foreign.text()).toMatch(/^HTTP\/1.1 403 /);
  });
});

describe('broken peers', () => {
  const frame = (over: Partial<link.AgentFrame>): link.LinkRecord => ({
    agent: { channel: 1, sequence: 1, term: 7, pong: {}, ...over },
  });

  test.each([
    ['a frame before Hello', [frame({})], 0],
    ['a sequence gap', [{ hello: HELLO }, frame({}), frame({ sequence: 3 })], 1],
    ['a repeated frame', [{ hello: HELLO }, frame({}), frame({})], 1],
    ['a sequence that does not start at 1', [{ hello: HELLO }, frame({ sequence: 2 })], 0],
    ['a higher term', [{ hello: HELLO }, frame({ term: 8 })], 0],
    ['a record of the other direction', [{ hello: HELLO }, { welcome: welcome(7) }], 0],
  ] as readonly (readonly [string, readonly link.LinkRecord[], number])[])(
    '%s closes the link',
    async (_what, records, delivered) => {
      const [master] = await startMaster();
      const client = rawLink(master.port, records);
      await client.ended;
      expect(master.frames).toHaveLength(delivered);
      expect(master.acceptor.connectionCount).toBe(0);
    },
  );

  test('a frame with a lower term is dropped without closing the link', async () => {
    const [master] = await startMaster();
    const client = rawLink(master.port, [{ hello: HELLO }, frame({ term: 6 }), frame({ sequence: 2 })]);
    await until('the second frame', () => master.frames.length === 1);
    expect(Number(master.frames[0]?.frame.sequence)).toBe(2);
    expect(master.acceptor.connectionCount).toBe(1);
    client.socket.destroy();
    await until('closed', () => master.closed.length === 1);
  });

  test('garbage, a huge Hello and silence close the link', async () => {
    const [master] = await startMaster({ limits: { helloTimeoutMs: 100, maxHelloBytes: 1000 } });
    const garbage = rawLink(master.port, []);
    garbage.socket.write('not a number\n');
    const huge = rawLink(master.port, []);
    huge.socket.write('2000\n');
    const silent = rawLink(master.port, []);
    await Promise.all([garbage.ended, huge.ended, silent.ended]);
    expect(master.acceptor.connectionCount).toBe(0);
  });

  test('the master disconnects an idle agent', async () => {
    const [master] = await startMaster({ totalPingTimeoutMs: 100 });
    const client = rawLink(master.port, [{ hello: HELLO }, frame({})]);
    await client.ended;
    expect(master.closed).toHaveLength(1);
  });

  test('the agent disconnects from an idle master', async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => {
      sockets.push(socket);
      socket.on('error', () => undefined);
      socket.once('data', () => {
        socket.write('HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: mesoctl-link/1\r\n\r\n');
        socket.write(
          encodeRecord(
            encodeProtobuf(link.LinkRecord, { welcome: { ...welcome(7), total_ping_timeout_seconds: 0.1 } }),
          ),
        );
      });
    });
    others.push(silent);
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const { port } = silent.address() as { port: number };
    const agent = startAgent([`127.0.0.1:${port}`]);
    await until('lost', () => agent.events.includes('lost idle'));
    const closed = agent.client.close();
    for (const socket of sockets) socket.destroy();
    await closed;
  });

  test('an agent that has seen a higher term is rejected with LOWER_TERM', async () => {
    const [, address] = await startMaster();
    const agent = new Agent([address]);
    agents.push(agent);
    agent.hello = { highest_term: 9 };
    await until('refused', () => agent.refusals.length > 0);
    expect(agent.refusals[0]?.code).toBe('LOWER_TERM');
    expect(agent.client.isUp).toBe(false);
  });

  test('an agent that connects during master shutdown gets 503', async () => {
    const [master] = await startMaster();
    master.acceptor.close();
    const headers = { Connection: 'Upgrade', Upgrade: LINK_UPGRADE_PROTOCOL };
    const asked = request({ host: '127.0.0.1', port: master.port, path: LINK_PATH, headers }).end();
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    response.resume();
    expect(response.statusCode).toBe(503);
  });

  test('exceeding the send queue limit closes the link', async () => {
    const [master] = await startMaster({ limits: { maxQueuedBytes: 1_000_000 } });
    const client = rawLink(master.port, [{ hello: HELLO }, frame({})]);
    await until('the frame', () => master.frames.length === 1);
    client.socket.pause();
    const connectionId = master.frames[0]?.connectionId ?? 0;
    const message = { shutdown: { message: 'x'.repeat(100_000) } };
    let sent = 0;
    while (master.acceptor.send(connectionId, 1, message)) {
      sent += 1;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(sent).toBeGreaterThan(8);
    expect(master.closed).toEqual([connectionId]);
    client.socket.destroy();
  });
});

function welcome(term: number): link.Welcome {
  return {
    version: 1,
    cluster_id: 'c1',
    term,
    master_info: { id: 'm', ip: 1, port: 5050 },
    total_ping_timeout_seconds: 60,
    reregister_jitter_ms: 0,
  };
}

describe('leader notices', () => {
  async function startLeader(term: number): Promise<[Master, string]> {
    const started = await startMaster();
    started[0].leadership = { ...LEADING, term };
    return started;
  }

  async function startFollower(): Promise<[Master, string]> {
    const started = await startMaster();
    started[0].leadership = { leading: false, message: 'elsewhere' };
    return started;
  }

  test('an agent leaves a silent leader when another master announces a new one', async () => {
    const [, silent] = await startLeader(3);
    const [follower, followerAt] = await startFollower();
    const [next, nextAt] = await startLeader(4);
    const agent = startAgent([silent, followerAt]);
    await until('the link is up', () => agent.events.some((event) => event.startsWith('up 3 ')));
    await until('the agent opens a watch', () => follower.acceptor.connectionCount === 1);
    follower.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: next.port } });
    await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
    expect(nextAt).toBe(`127.0.0.1:${next.port}`);
    expect(agent.events.map((event) => event.split(' ').slice(0, 2).join(' '))).toEqual([
      'up 3',
      'lost closed',
      'up 4',
    ]);
  });

  test('frames queued for a hung leader are dropped when the leader changes', async () => {
    const [hung, hungAt] = await startLeader(3);
    const [follower, followerAt] = await startFollower();
    const [next] = await startLeader(4);
    const agent = startAgent([hungAt, followerAt]);
    await until('the link is up', () => agent.client.isUp);
    await until('the agent opens a watch', () => follower.acceptor.connectionCount === 1);
    agent.client.send(1, { pong: {} });
    await until('the frame arrives', () => hung.frames.length === 1);
    for (const socket of hung.sockets) socket.pause();
    // This exceeds the kernel's socket buffers.
    agent.client.send(1, { register: { ...AGENT, version: 'v'.repeat(64 * 1024 * 1024) } });
    follower.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: next.port } });
    await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
    for (const socket of hung.sockets) socket.resume();
    await until('the old link is read to its end', () => hung.closed.length === 1);
    expect(hung.frames.length).toBe(1);
  });

  test('an agent watches another master when the watched one becomes leader', async () => {
    const [first, firstAt] = await startLeader(3);
    const [second, secondAt] = await startFollower();
    const agent = startAgent([firstAt, secondAt]);
    await until('the agent opens a watch', () => second.acceptor.connectionCount === 1);
    second.leadership = { ...LEADING, term: 4 };
    first.leadership = { leading: false, message: 'elsewhere' };
    second.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: second.port } });
    await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
    await until('the agent watches the other master', () => first.acceptor.connectionCount === 1);
    await until('the old watch is gone', () => second.acceptor.connectionCount === 1);
  });

  test.each(['hangs', 'exits'])(
    'the watch becomes the link if its master succeeds a leader that %s',
    async (failure) => {
      const [first, firstAt] = await startLeader(3);
      const [second, secondAt] = await startFollower();
      const agent = startAgent([firstAt, secondAt], { noticeTimeoutMs: 600_000 });
      await until('the link and the watch are open', () => agent.client.isUp && second.hellos === 1);
      if (failure === 'exits') first.acceptor.close();
      await until('the agent notices an exit', () => agent.client.isUp === (failure === 'hangs'));
      second.leadership = { ...LEADING, term: 4 };
      const notice = { term: 4, address: { ip: '127.0.0.1', port: second.port }, accepts_link: true };
      // The second notice crosses the agent's Hello.
      for (let i = 0; i < 2; i++) second.acceptor.announceLeader(notice);
      await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
      agent.client.send(1, { register: { ...AGENT, version: 'v'.repeat(1024 * 1024) } });
      await until('the large frame arrives', () => second.frames.length === 1);
      expect(second.sockets).toHaveLength(1);
    },
  );

  test('an agent whose watched master has already lost its new leadership follows the redirect', async () => {
    const [, firstAt] = await startLeader(3);
    const [second, secondAt] = await startFollower();
    const [third] = await startLeader(5);
    const agent = startAgent([firstAt, secondAt]);
    await until('the link and the watch are open', () => agent.client.isUp && second.hellos === 1);
    second.leadership = { leading: false, message: 'elsewhere', leader: { ip: '127.0.0.1', port: third.port } };
    second.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: second.port }, accepts_link: true });
    await until('the agent has a new link', () => agent.events.length === 3);
    expect(agent.events).toEqual(['up 3 c1 12', 'lost closed', 'up 5 c1 12']);
  });

  test('an agent that loses its leader waits for a notice and then connects once', async () => {
    const [dying, dyingAt] = await startLeader(3);
    const [follower, followerAt] = await startFollower();
    const [next] = await startLeader(4);
    const agent = startAgent([dyingAt, followerAt], { noticeTimeoutMs: 600_000 });
    await until('the link is up', () => agent.client.isUp);
    await until('the agent opens a watch', () => follower.hellos === 1);
    agent.onLost = () => follower.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: next.port } });
    dying.acceptor.close();
    await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
    expect([follower.hellos, next.hellos]).toEqual([1, 1]);
  });

  test('an agent of a large cluster also waits for a notice of a late batch', async () => {
    const [dying, dyingAt] = await startMaster({ totalPingTimeoutMs: 9_000_000 });
    dying.leadership = { ...LEADING, term: 3, agentCount: 1_000_000 };
    const [follower, followerAt] = await startFollower();
    const [next] = await startLeader(4);
    const agent = startAgent([dyingAt, followerAt], { noticeTimeoutMs: 1 });
    await until('the link and the watch are open', () => agent.client.isUp && follower.hellos === 1);
    const notice = { term: 4, address: { ip: '127.0.0.1', port: next.port } };
    agent.onLost = () => setTimeout(() => follower.acceptor.announceLeader(notice), 200);
    dying.acceptor.close();
    await until('the agent moves to another master', () => agent.events.some((event) => event.startsWith('up 4 ')));
    expect([follower.hellos, next.hellos]).toEqual([1, 1]);
  });

  test('an agent reconnects to the same leader if no notice arrives', async () => {
    const [leader, leaderAt] = await startLeader(3);
    const [follower, followerAt] = await startFollower();
    const agent = startAgent([leaderAt, followerAt], { noticeTimeoutMs: 20 });
    await until('the link and the watch are open', () => agent.client.isUp && follower.hellos === 1);
    agent.client.send(1, { pong: {} });
    await until('the frame arrives', () => leader.frames.length === 1);
    leader.acceptor.closeChannel(leader.frames[0]?.connectionId ?? 0, 1);
    await until('the agent reconnects', () => agent.events.length === 3);
    expect(agent.events.slice(1)).toEqual(['lost peer-closed', 'up 3 c1 12']);
  });

  test('an elected master holds connections until it is ready, and its notice causes no reconnect', async () => {
    const [elected, electedAt] = await startMaster();
    elected.leadership = { leading: false, message: 'not yet', isElected: true };
    const [follower, followerAt] = await startFollower();
    for (const { acceptor } of [elected, follower])
      acceptor.announceLeader({ term: 7, address: { ip: '127.0.0.1', port: elected.port } });
    const agent = startAgent([electedAt, followerAt]);
    await until('the agent has sent Hello and learned the leader', () => elected.hellos >= 1 && agent.hellosMade >= 2);
    elected.leadership = LEADING;
    elected.acceptor.processPendingHellos();
    await until('the link is up', () => agent.client.isUp);
    agent.client.send(1, { pong: {} });
    await until('the frame arrives', () => elected.frames.length === 1);
    expect(elected.frames[0]?.connectionId).toBe(1);
  });

  test('a stale notice is ignored, and a new watcher receives the latest notice', async () => {
    const [, leaderAt] = await startLeader(5);
    const [follower, followerAt] = await startFollower();
    follower.acceptor.announceLeader({ term: 4, address: { ip: '127.0.0.1', port: 1 } });
    const agent = startAgent([leaderAt, followerAt]);
    await until('the agent opens a watch', () => follower.acceptor.connectionCount === 1);
    const raw = rawLink(follower.port, [{ hello: { min_version: 1, max_version: 1, watch: true } }]);
    await until('the new leader is announced', () =>
      recordsOf(raw).some((record) => Number(record.leader?.term) === 4),
    );
    expect(agent.events.map((event) => event.split(' ')[0])).toEqual(['up']);
    raw.socket.destroy();
  });
});

describe("a cluster restored from a snapshot of the agent's cluster", () => {
  const RESTORED = { ...LEADING, term: 2, clusterId: 'c2', succeeds: (id: string) => id === 'c1' };
  const OLD = { cluster_id: 'c1', highest_term: 9 };

  function agentOfOld(addresses: readonly string[]): Agent {
    const agent = startAgent(addresses);
    agent.hello = OLD;
    return agent;
  }

  test('is joined despite its lower term when no other master responds', async () => {
    const [gone, goneAt] = await startMaster();
    await gone.server.close(10);
    const [restored, restoredAt] = await startMaster();
    restored.leadership = RESTORED;
    const agent = agentOfOld([goneAt, restoredAt]);
    await until('the agent follows the leader', () => agent.client.isUp);
    expect(agent.events).toEqual(['up 2 c2 12']);
    expect(restored.warnings).toEqual([]);
  });

  test.each([
    ['a master of the old cluster', 'c1'],
    ['a master that reports no cluster id', undefined],
  ])('is not joined while %s responds, only after it stops', async (_, clusterId) => {
    const [old, oldAt] = await startMaster();
    old.leadership = { leading: false, message: 'No leader is elected yet', clusterId };
    const [restored, restoredAt] = await startMaster();
    restored.leadership = RESTORED;
    const agent = agentOfOld([restoredAt, oldAt]);
    await until('the agent is rejected repeatedly', () => agent.refusals.length >= 5);
    expect(agent.events).toEqual([]);
    old.acceptor.close();
    await old.server.close(10);
    await until('the agent follows the leader', () => agent.client.isUp);
    expect(agent.events).toEqual(['up 2 c2 12']);
  });

  test('is not joined unless it claims to be the successor', async () => {
    const [other, otherAt] = await startMaster();
    other.leadership = { ...RESTORED, succeeds: () => false };
    const agent = agentOfOld([otherAt]);
    await until('the agent is rejected', () => agent.refusals.length >= 3);
    expect(agent.refusals[0]).toMatchObject({ code: 'CLUSTER', cluster_id: 'c2' });
    expect(agent.events).toEqual([]);
  });

  test('rejects an agent of an older release', async () => {
    const [restored] = await startMaster();
    restored.leadership = RESTORED;
    const raw = rawLink(restored.port, [{ hello: { ...HELLO, ...OLD } }]);
    await until('the response arrives', () => recordsOf(raw).length === 1);
    expect(recordsOf(raw)).toMatchObject([{ refused: { code: 'CLUSTER', succeeds: true } }]);
    raw.socket.destroy();
  });
});
