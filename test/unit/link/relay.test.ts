// Tests relayed agent links across leader changes and standby failures.
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { seededRandom } from '../../../src/base/random.js';
import { type DialOutcome, dialLink } from '../../../src/daemon/link/link-dial.js';
import { LINK_UPGRADE_PROTOCOL, switchingProtocolsResponse } from '../../../src/daemon/link/link-protocol.js';
import { computeRelayTimingConfig, heartbeatIntervalFor } from '../../../src/daemon/link/relay/relay-times.js';
import { TRUNK_UPGRADE_PROTOCOL } from '../../../src/daemon/link/relay/trunk.js';
import { shouldRelayAgentLinks } from '../../../src/daemon/master/term/agent-relay.js';
import type { TlsTrustConfig } from '../../../src/net/trust.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as link from '../../../src/wire/gen/mesoctl-link.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { identityOf, newAuthority, ringOf } from '../../harness/identities.js';
import { until } from '../http/fixture.js';
import {
  addCleanup,
  FakeAgent,
  FakeMaster,
  type FakeMasterOptions,
  PING_TIMEOUT_MS,
  runCleanups,
  TIMES,
} from './relay-fixture.js';

afterEach(runCleanups);

/** Starts three masters. The first leads in term 1. */
async function startThree(options: (at: number) => FakeMasterOptions = () => ({})) {
  const start = (at: number) => FakeMaster.start(options(at));
  const [a, b, c] = await Promise.all([start(0), start(1), start(2)]);
  a.lead(1);
  b.follow(a, 1);
  c.follow(a, 1);
  return [a, b, c] as const;
}

async function up(agent: FakeAgent, event: string): Promise<FakeAgent> {
  await until(`${event} after ${agent.events.join(', ')}`, () => agent.last === event);
  return agent;
}

/** Sends a pong and returns the frame as the leader received it. */
async function pong(agent: FakeAgent, leader: FakeMaster) {
  const before = leader.frames.length;
  agent.client.send(1, { pong: {} });
  await until('the frame', () => leader.frames.length > before);
  return assertPresent(leader.frames.at(-1), 'a frame');
}

const message = (bytes: number) => ({
  framework_id: { value: 'f' },
  executor_id: { value: 'e' },
  data: new Uint8Array(bytes),
});

describe('a standby', () => {
  test("relays its agents' frames in both directions", async () => {
    const [a, b, c] = await startThree();
    const agents = await Promise.all([1, 2, 3].map(() => up(new FakeAgent([b, c]), 'up 1 carried')));
    for (let i = 0; i < 50; i++) for (const { client } of agents) client.send(1 + (i % 2), { pong: {} });
    await until('all frames', () => a.frames.length === 150);
    const ids = new Set(a.frames.map(({ connectionId }) => connectionId));
    expect(ids.size).toBe(3);
    for (const id of ids) for (let i = 0; i < 20; i++) a.acceptor.send(id, 1, { ping: { connected: true } });
    await until('all responses arrive', () => agents.every(({ frames }) => frames.length === 20));
    expect(agents.map(({ events }) => events)).toEqual(agents.map(() => ['up 1 carried']));
    expect(a.sockets.links).toEqual([]);
    expect(b.held).toMatchObject({ own: 0, carried: 3 });
    expect(a.relay.counts().byStandby).toEqual(new Map([['standby:5050', 3]]));
    b.clock.advance(TIMES.graceMs);
    await until('the log', () => b.logs.some((line) => line.includes('"carried":3')));
  });

  test('propagates link closure from the agent to the leader and vice versa', async () => {
    const [a, b, c] = await startThree();
    const leaving = await up(new FakeAgent([b, c]), 'up 1 carried');
    const staying = await up(new FakeAgent([b, c]), 'up 1 carried');
    const [left, stays] = [await pong(leaving, a), await pong(staying, a)];
    await leaving.client.close();
    await until('the connection closes', () => a.closed.length > 0);
    expect(a.closed).toEqual([left.connectionId]);
    a.acceptor.send(stays.connectionId, 1, { shutdown: { message: 'last words' } });
    a.acceptor.closeChannel(stays.connectionId, 1);
    await until('the link is lost', () => staying.events.includes('lost peer-closed'));
    expect(staying.frames).toMatchObject([{ shutdown: { message: 'last words' } }]);
  });

  test("forwards the leader's rejection to the agent", async () => {
    const [, b, c] = await startThree();
    const agent = new FakeAgent([b, c], { hello: () => ({ cluster_id: 'another' }) });
    await up(agent, 'refused CLUSTER');
  });

  test('redirects an agent that knows no other master to the leader', async () => {
    const [a, b] = await startThree();
    await up(new FakeAgent([b]), 'up 1');
    expect(a.held.own).toBe(0);
  });

  test.each(['leader', 'standby'])('does not relay if the %s runs an older release', async (older) => {
    const [a, b, c] = await startThree((at) => ({ relays: (at === 0) !== (older === 'leader') }));
    await up(new FakeAgent([b, c]), 'up 1');
    expect(a.sockets.links).toHaveLength(1);
  });

  test('gets a share of the agents, which spread across all masters', async () => {
    const masters = await startThree();
    const random = seededRandom(1);
    const agents = Array.from({ length: 30 }, () => new FakeAgent(masters, { random }));
    await until('all', () => agents.every(({ client }) => client.isUp));
    for (const { held } of masters) expect(held.own + held.carried).toBeGreaterThan(4);
  });
});

describe('after a leader change', () => {
  test('all agents reach the new leader over their existing connections', async () => {
    const [a, b, c] = await startThree();
    const ofLeader = await up(new FakeAgent([a, c]), 'up 1');
    const ofNext = await up(new FakeAgent([b, c]), 'up 1 carried');
    const ofOther = await up(new FakeAgent([c, b]), 'up 1 carried');
    await until('the watch', () => c.held.watching === 1);
    const [atB, atC] = [[...b.sockets.links], [...c.sockets.links]];
    await a.die();
    await until('all wait', () => b.held.waiting === 1 && c.held.waiting === 2);
    b.recover();
    c.follow(b, 2);
    await until('the standby is paused', () => b.sockets.trunks.length > 1);
    b.lead(2);
    await Promise.all([up(ofLeader, 'up 2 carried'), up(ofNext, 'up 2'), up(ofOther, 'up 2 carried')]);
    expect(ofOther.events).toEqual(['up 1 carried', 'lost term-over', 'up 2 carried']);
    expect([b.held.own, c.held.carried]).toEqual([1, 2]);
    // The only new connection that may exist by now is the watch of the new leader's own agent.
    expect(b.sockets.links).toEqual(atB);
    expect(atC.filter(({ destroyed }) => !destroyed)).toHaveLength(2);
    for (const agent of [ofLeader, ofNext, ofOther])
      expect((await pong(agent, b)).frame).toMatchObject({ term: 2, sequence: 1 });
  });

  test('the deposed leader relays its agents, and no frame of the old term arrives', async () => {
    const [a, b, c] = await startThree();
    const agent = await up(new FakeAgent([a, c], { noticeTimeoutMs: 60_000 }), 'up 1');
    await until('the watch', () => c.held.watching === 1);
    // If the link was slow to connect, the watch has tried this master too.
    const socketsBefore = [...a.sockets.links];
    await pong(agent, a);
    agent.client.send(1, { pong: {} });
    b.lead(2);
    a.follow(b, 2);
    await until('the link is lost', () => agent.events.includes('lost term-over'));
    c.follow(b, 2);
    await up(agent, 'up 2 carried');
    await pong(agent, b);
    expect(b.frames.map(({ frame }) => frame)).toMatchObject([{ term: 2, sequence: 1 }]);
    expect(a.sockets.links).toEqual(socketsBefore);
    await until('the watch has ended', () => c.held.watching === 0);
    expect(a.held.carried).toBe(1);
  });

  test.each(['hangs', 'is cut off'])(
    'agents of an old leader that %s move to the master that they watch',
    async (how) => {
      const [a, b, c] = await startThree();
      const agent = await up(new FakeAgent([a, c], { noticeTimeoutMs: 20 }), 'up 1');
      await until('the watch', () => c.held.watching === 1);
      if (how === 'is cut off') {
        a.loseLeader();
        await up(agent, 'lost term-over');
      }
      b.lead(2);
      c.follow(b, 2);
      await up(agent, 'up 2 carried');
      expect(c.sockets.links).toHaveLength(1);
      expect(c.held.carried).toBe(1);
    },
  );

  test('agents connect directly to a new leader that runs an older release', async () => {
    const [a, b, c] = await startThree((at) => ({ relays: at !== 2 }));
    const agent = await up(new FakeAgent([b, a]), 'up 1 carried');
    c.lead(2);
    for (const master of [a, b]) master.follow(c, 2);
    await up(agent, 'up 2');
    expect(b.logs.join()).toContain('cannot relay agents; redirecting them to the leader');
  });
});

describe('failover of relayed agents', () => {
  test.each(['stop', 'die'] as const)('moves them to another master when their standby exits (%s)', async (how) => {
    const [a, b, c] = await startThree();
    const agent = await up(new FakeAgent([b, c]), 'up 1 carried');
    const { connectionId } = await pong(agent, a);
    await b[how]();
    await until('the agent moves to another master', () => c.held.carried === 1 && agent.events.length === 3);
    await until('the leader has noticed', () => a.closed.includes(connectionId));
  });

  test('does not retry the lost standby first, even if they reached it through a watch', async () => {
    const [a, b, c] = await startThree();
    const agent = await up(new FakeAgent([a, c, b]), 'up 1');
    await until('the watch', () => c.held.watching === 1);
    await a.die();
    b.lead(2);
    c.follow(b, 2);
    await up(agent, 'up 2 carried');
    const before = agent.events.length;
    for (const socket of c.sockets.links) socket.destroy();
    await until('the agent reconnects', () => agent.events.length === before + 2);
    expect(agent.last).toBe('up 2');
  });

  test('connects to the leader when all configured masters are down', async () => {
    const [, b, c] = await startThree();
    const agent = await up(new FakeAgent([b, c]), 'up 1 carried');
    await c.stop();
    await b.stop();
    await up(agent, 'up 1');
  });

  test('starts only after their standby has been leaderless for the grace period', async () => {
    const [a, b, c] = await startThree();
    const agent = await up(new FakeAgent([b, c]), 'up 1 carried');
    b.loseLeader();
    await pong(agent, a);
    c.lead(2);
    await a.die();
    await until('it waits', () => b.held.waiting === 1 && agent.last === 'lost term-over');
    expect(c.held.own).toBe(0);
    b.clock.advance(TIMES.graceMs + 1);
    await up(agent, 'up 2');
  });

  test('starts when their standby stops receiving data from the leader', async () => {
    const [a, b, c] = await startThree();
    const agent = await up(new FakeAgent([b, c]), 'up 1 carried');
    b.loseLeader();
    for (const trunk of a.sockets.trunks) trunk.cork();
    await until('the agent moves to another master', () => {
      if (!agent.events.includes('lost term-over')) b.clock.advance(TIMES.graceMs);
      return c.held.carried === 1;
    });
  });

  test('starts when their standby is silent for longer than its announced interval', async () => {
    const [, , c] = await startThree();
    const masterInfo = { id: 'm', ip: 0, port: 1 };
    const welcome = { version: 1, cluster_id: 'c', term: 1, master_info: masterInfo, is_carried: true };
    const records: link.LinkRecord[] = [
      { welcome: { ...welcome, total_ping_timeout_seconds: 600, reregister_jitter_ms: 0 } },
    ];
    const sockets: Socket[] = [];
    const hanging = createServer((socket) => {
      sockets.push(socket.on('error', () => undefined));
      const said = [{ held: { silence_ms: 50 } }, ...records].map((one) =>
        encodeRecord(encodeProtobuf(link.LinkRecord, one)),
      );
      socket.write(
        Buffer.concat([Buffer.from(switchingProtocolsResponse(LINK_UPGRADE_PROTOCOL, { holds: true })), ...said]),
      );
    });
    await once(hanging.listen(0, '127.0.0.1'), 'listening');
    addCleanup(() => [hanging.close(), ...sockets.map((socket) => socket.destroy())]);
    const agent = new FakeAgent([{ address: `127.0.0.1:${(hanging.address() as { port: number }).port}` }, c]);
    await until('the agent moves to another master', () => agent.events.length === 3);
    expect(agent.events).toEqual(['up 1 carried', 'lost idle', 'up 1 carried']);
  });

  test('is prevented by heartbeats from the standby', async () => {
    const [, b, c] = await startThree();
    await up(new FakeAgent([b, c]), 'up 1 carried');
    const socket = assertPresent(b.sockets.links[0], 'its connection');
    const before = socket.bytesWritten;
    b.clock.advance(heartbeatIntervalFor(1, TIMES));
    await until('a record arrives', () => socket.bytesWritten > before);
  });

  test('includes the leader closing the links of a silent standby', async () => {
    const [a, b, c] = await startThree();
    const { connectionId } = await pong(await up(new FakeAgent([b, c]), 'up 1 carried'), a);
    for (const trunk of a.sockets.trunks) trunk.pause();
    a.clock.advance(TIMES.graceMs + 1);
    await until('the connection closes', () => a.closed.includes(connectionId));
  });

  test('does not start when the leader stalls after reading its input', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const [a, b, c] = await startThree();
    await pong(await up(new FakeAgent([b, c]), 'up 1 carried'), a);
    vi.advanceTimersByTime(TIMES.sweepMs);
    a.clock.advance(TIMES.graceMs + 1);
    for (const trunk of a.sockets.trunks) trunk.pause();
    await nextTurn();
    expect(a.closed).toEqual([]);
    vi.advanceTimersByTime(TIMES.sweepMs);
    await nextTurn();
    expect(a.closed).toHaveLength(1);
  });

  test('completes before the last ping at any cluster size', () => {
    const times = computeRelayTimingConfig(75_000);
    const spreadMs = 75_000 / 3;
    expect(heartbeatIntervalFor(10, times) + times.graceMs).toBe(10_000);
    expect(heartbeatIntervalFor(1e6, times) + times.graceMs + spreadMs).toBeLessThan(60_000);
  });
});

describe('other relayed agents are not disconnected', () => {
  const limits = { maxHelloBytes: 1_000, maxRecordBytes: 200_000, maxQueuedBytes: 400_000 };

  async function startTwoAgents() {
    const [a, b, c] = await startThree(() => ({ limits }));
    const bad = await up(new FakeAgent([b, c]), 'up 1 carried');
    const good = await up(new FakeAgent([b, c]), 'up 1 carried');
    const { connectionId } = await pong(bad, a);
    const expectOnlyOneEnded = async () => {
      await until('the connection closes', () => a.closed.includes(connectionId));
      await pong(good, a);
      expect(good.events).toEqual(['up 1 carried']);
    };
    return { a, b, bad, good, connectionId, expectOnlyOneEnded };
  }

  test('by an oversized record from one agent', async () => {
    const { bad, expectOnlyOneEnded } = await startTwoAgents();
    bad.client.send(1, { executor_message: message(limits.maxRecordBytes) });
    await expectOnlyOneEnded();
  });

  test('by an oversized record to one agent', async () => {
    const { a, connectionId, expectOnlyOneEnded } = await startTwoAgents();
    expect(a.acceptor.send(connectionId, 1, { framework_message: message(limits.maxRecordBytes) })).toBe(false);
    await expectOnlyOneEnded();
  });

  test.each([
    ['a malformed record', Uint8Array.of(0xff, 0xff)],
    ['a sequence gap', encodeProtobuf(link.LinkRecord, { agent: { channel: 1, sequence: 9, term: 1, pong: {} } })],
  ])('by one agent that sends %s', async (_what, payload) => {
    const { b, expectOnlyOneEnded } = await startTwoAgents();
    b.sockets.links[0]?.push(encodeRecord(payload));
    await expectOnlyOneEnded();
  });

  test('by one agent that stops reading', async () => {
    const { a, b, connectionId, expectOnlyOneEnded } = await startTwoAgents();
    b.sockets.links[0]?.cork();
    await until('its queue is full', () => !a.acceptor.send(connectionId, 1, { framework_message: message(50_000) }));
    await expectOnlyOneEnded();
    expect(b.logs.join()).toContain('queue-full');
  });

  test('by one agent that sends too fast, which is paused without losing frames', async () => {
    const { a, b, bad, good } = await startTwoAgents();
    for (const trunk of a.sockets.trunks) trunk.pause();
    const [ofBad, ofGood] = b.sockets.links;
    // This exceeds the kernel's socket buffers.
    const sent = 400;
    for (let i = 0; i < sent; i++) bad.client.send(2, { executor_message: message(50_000) });
    await until('reading is paused', () => ofBad?.isPaused() === true && ofBad.readableLength > 0);
    expect(ofGood?.isPaused()).toBe(false);
    for (const trunk of a.sockets.trunks) trunk.resume();
    await until('all data arrives', () => a.frames.filter(({ channel }) => channel === 2).length === sent);
    expect([bad.events, good.events]).toEqual([['up 1 carried'], ['up 1 carried']]);
  });
});

describe('in a secured cluster', () => {
  const authority = newAuthority();
  const ID = '00000000-0000-4000-8000-00000000000a';
  const STANDBY = '00000000-0000-4000-8000-00000000000b';
  const DAY_MS = 86_400_000;

  async function startSecured() {
    const rings = [undefined, STANDBY, undefined].map((id) => ringOf(authority, 'master', { id }));
    const masters = await startThree((at) => ({ keys: rings[at], reconnectJitterMs: 3 * PING_TIMEOUT_MS + 3 }));
    const trust: TlsTrustConfig = { keys: ringOf(authority, 'agent', { id: ID, days: 1 }), role: 'master' };
    const agent = await up(new FakeAgent([masters[1], masters[2]], { trust }), 'up 1 carried');
    const change = (at: number, changes: object) => rings[at]?.replace({ ...rings[at].identity, ...changes });
    return { masters, agent, change };
  }

  test("the leader learns a relayed agent's node ID and address, and reconnect jitter is capped", async () => {
    const { agent, masters } = await startSecured();
    expect(await pong(agent, masters[0])).toMatchObject({
      nodeId: ID,
      remoteIp: '127.0.0.1',
      caller: { proof: 'certificate' },
    });
    expect(agent.welcome?.reconnect_jitter_ms).toBe(PING_TIMEOUT_MS / 3);
  });

  test('only a master with the same cluster ID and term may open a trunk', async () => {
    const [a] = (await startSecured()).masters;
    const statusOf = (trust: TlsTrustConfig, more: Readonly<Record<string, string>> = {}) =>
      new Promise((resolve) => {
        const headers = { Upgrade: TRUNK_UPGRADE_PROTOCOL, 'mesoctl-cluster': 'c', 'mesoctl-term': '1', ...more };
        dialLink(a.address, { timeoutMs: 60_000, headers, trust: { ...trust, role: 'master' } }, (outcome) => {
          if (outcome.kind === 'connected') outcome.socket.destroy();
          resolve(outcome.kind === 'failed' ? outcome.status : outcome.kind);
        });
      });
    const authorities = [authority.certificate];
    const keys = ringOf(authority, 'master');
    expect(await statusOf({ keys })).toBe('connected');
    expect(await statusOf({ authorities })).toBe(401);
    expect(await statusOf({ keys: ringOf(authority, 'agent') })).toBe(401);
    expect(await statusOf({ keys: ringOf(newAuthority(), 'master', { authorities }) })).toBe(401);
    expect(await statusOf({ keys }, { 'mesoctl-cluster': 'restored' })).toBe(409);
    expect(await statusOf({ keys }, { 'mesoctl-term': '2' })).toBe(409);
  });

  test('a link closes when the standby learns that the agent was revoked', async () => {
    const { agent, change } = await startSecured();
    change(1, { revoked: new Set([ID]) });
    await up(agent, 'lost peer-closed');
  });

  test('the leader rejects a revoked agent that the standby still accepts', async () => {
    const { agent, change, masters } = await startSecured();
    const [a, b] = masters;
    change(0, { revoked: new Set([ID]) });
    a.lead(2);
    b.follow(a, 2);
    await until('the connection closes', () => b.sockets.links[0]?.destroyed === true);
    expect(agent.events).toEqual(['up 1 carried', 'lost term-over']);
  });

  test('the leader rejects a certificate of a retired CA that the standby still trusts', async () => {
    const { agent, change, masters } = await startSecured();
    const [a, b] = masters;
    const next = newAuthority();
    change(0, { authorities: [next.certificate] });
    change(1, { authorities: [next.certificate, authority.certificate] });
    const through = (keys: TlsTrustConfig['keys']) => new FakeAgent([b, b], { trust: { keys, role: 'master' } });
    await up(through(ringOf(next, 'agent', { authorities: [authority.certificate] })), 'up 1 carried');
    const before = b.sockets.links.length;
    const late = through(ringOf(authority, 'agent'));
    await until('the response arrives', () => late.last !== undefined || b.sockets.links[before]?.destroyed === true);
    expect(late.events).toEqual([]);
    await pong(agent, a);
  });

  test('all links of a standby close when the standby is revoked', async () => {
    const { agent, change, masters } = await startSecured();
    const { connectionId } = await pong(agent, masters[0]);
    change(0, { revoked: new Set([STANDBY]) });
    expect(masters[0].closed).toEqual([connectionId]);
    await until('the agent is disconnected', () => masters[1].sockets.links[0]?.destroyed === true);
  });

  test.each(['has expired', 'is of a former authority'])(
    'a certificate that %s keeps its link but cannot open a new one',
    async (how) => {
      const { agent, change, masters } = await startSecured();
      const [a, b] = masters;
      if (how === 'has expired') b.clock.moveDate(2 * DAY_MS);
      else change(1, identityOf(newAuthority(), 'master'));
      await pong(agent, a);
      b.lead(2);
      await until('the connection closes', () => b.sockets.links[0]?.destroyed === true);
      expect(agent.events).toEqual(['up 1 carried', 'lost term-over']);
    },
  );
});

describe('without a relay', () => {
  test('an idle watch stays open while an idle link is closed', async () => {
    const a = await FakeMaster.start({ relays: false, totalPingTimeoutMs: 100 });
    a.lead(1);
    const socketOf = async (watch: boolean) => {
      const outcome = await new Promise<DialOutcome>((resolve) => dialLink(a.address, { timeoutMs: 60_000 }, resolve));
      if (outcome.kind !== 'connected') throw new Error(outcome.kind);
      const hello = { min_version: 1, max_version: 1, watch };
      outcome.socket.write(encodeRecord(encodeProtobuf(link.LinkRecord, { hello })));
      await once(outcome.socket, 'data');
      addCleanup(() => outcome.socket.destroy());
      return outcome.socket.resume();
    };
    await socketOf(true);
    const linked = await socketOf(false);
    a.clock.advance(1_000);
    await until('the connection closes', () => linked.destroyed);
    expect(a.acceptor.connectionCount).toBe(1);
  });

  test('an agent reconnects promptly even if the master requests a huge jitter', async () => {
    const authority = newAuthority();
    const keys = ringOf(authority, 'master');
    const master = await FakeMaster.start({ keys, relays: false, totalPingTimeoutMs: 200, reconnectJitterMs: 1e9 });
    master.lead(1);
    const agent = new FakeAgent([master], { trust: { keys: ringOf(authority, 'agent'), role: 'master' } });
    await until('a second link', () => agent.events.length >= 3);
    expect(agent.events.slice(0, 3)).toEqual(['up 1', 'lost idle', 'up 1']);
  });
});

test('masters relay by default only in a secured cluster, and the flag overrides the default', () => {
  const modes = ['off', 'optional', 'required'] as const;
  const of = (relayAgents: boolean | undefined) => modes.map((mode) => shouldRelayAgentLinks({ relayAgents }, mode));
  expect([undefined, true, false].map(of)).toEqual([
    [false, false, true],
    [true, false, true],
    [false, false, false],
  ]);
  expect(() => shouldRelayAgentLinks({ relayAgents: true, authenticatesAgents: true }, 'off')).toThrow(
    'a secured cluster',
  );
});
