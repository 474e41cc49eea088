// Tests how a master handles invalid records from agents and standbys.
import type { Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { dialLink } from '../../../src/daemon/link/link-dial.js';
import { RELAY_HEADER } from '../../../src/daemon/link/link-protocol.js';
import { TRUNK_UPGRADE_PROTOCOL } from '../../../src/daemon/link/relay/trunk.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import { LinkRecord, TrunkRecord } from '../../../src/wire/gen/mesoctl-link.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { until } from '../http/fixture.js';
import { addCleanup, FakeMaster, runCleanups } from './relay-fixture.js';

afterEach(runCleanups);

const ofLink = (record: LinkRecord) => encodeProtobuf(LinkRecord, record);
const ofTrunk = (record: TrunkRecord) => encodeProtobuf(TrunkRecord, record);
const HELLO = ofLink({ hello: { min_version: 1, max_version: 1 } });
const WATCH = ofLink({ hello: { min_version: 1, max_version: 1, watch: true } });
const PONG = ofLink({ agent: { channel: 1, sequence: 1, term: 1, pong: {} } });
const NO_RECORD = Uint8Array.of(0x0a, 0xff);

async function say(master: FakeMaster, headers: Record<string, string>, payloads: readonly Uint8Array[]) {
  const socket = await new Promise<Socket>((resolve, reject) =>
    dialLink(master.address, { timeoutMs: 60_000, headers }, (outcome) =>
      outcome.kind === 'connected' ? resolve(outcome.socket) : reject(new Error(JSON.stringify(outcome))),
    ),
  );
  addCleanup(() => socket.destroy());
  socket.on('error', () => undefined).resume();
  socket.write(Buffer.concat(payloads.map((payload) => encodeRecord(payload))));
  return socket;
}

describe('the relay closes a connection', () => {
  test.each([
    ['that begins with a frame', [PONG], 'must be Hello'],
    ['that begins with a malformed record', [NO_RECORD], 'must be Hello'],
    ['that begins with an oversized record', [new Uint8Array(70_000)], 'exceeds the limit'],
    ['that does not wait for Welcome', [HELLO, PONG], 'between Hello and Welcome'],
    ['that watches, and sends a frame', [WATCH, PONG], 'must be Hello'],
    ['that watches twice', [WATCH, WATCH], 'only the first Hello'],
  ])('%s', async (_what, payloads, words) => {
    const master = await FakeMaster.start();
    master.recover();
    const socket = await say(master, { [RELAY_HEADER]: '1' }, payloads);
    await until('the connection closes', () => socket.destroyed);
    expect(master.logs.join()).toContain(words);
    expect(master.held).toEqual({ own: 0, carried: 0, waiting: 0, watching: 0 });
  });

  test('that sends no Hello in time', async () => {
    const master = await FakeMaster.start();
    const socket = await say(master, { [RELAY_HEADER]: '1' }, []);
    master.clock.advance(10_001);
    await until('the connection closes', () => socket.destroyed);
  });
});

describe('a trunk', () => {
  const HEADERS = { Upgrade: TRUNK_UPGRADE_PROTOCOL, 'mesoctl-cluster': 'c', 'mesoctl-term': '1' };
  const open = { remote_ip: '192.0.2.7', is_encrypted: false, node_id: 'n' };
  const FIRST = [
    { link: 1, open },
    { link: 1, record: HELLO },
    { link: 1, record: PONG },
  ].map(ofTrunk);

  async function sayAfterFirstLink(payloads: readonly Uint8Array[]) {
    const master = await FakeMaster.start();
    master.lead(1);
    return { master, socket: await say(master, HEADERS, [...FIRST, ...payloads]) };
  }

  test.each([
    ['a malformed record', NO_RECORD],
    ['a link that is opened twice', ofTrunk({ link: 1, open })],
    ['a number that is skipped', ofTrunk({ link: 3, open })],
    ['a record of a link that was never opened', ofTrunk({ link: 2, record: HELLO })],
  ])('closes with all its links after %s', async (_what, payload) => {
    const { master, socket } = await sayAfterFirstLink([payload]);
    await until('the connection closes', () => socket.destroyed);
    expect(master.closed).toHaveLength(1);
  });

  test('drops records for a closed link, and conveys addresses but no node IDs in an unsecured cluster', async () => {
    const { master } = await sayAfterFirstLink(
      [
        { link: 1, end: 'it has left' },
        { link: 1, record: PONG },
        { link: 1, end: 'again' },
        { beat: true },
        { link: 2, open: { ...open, remote_ip: '192.0.2.8' } },
        { link: 2, record: HELLO },
        { link: 2, record: PONG },
      ].map(ofTrunk),
    );
    await until('both', () => master.frames.length === 2);
    expect(master.frames).toMatchObject([
      { remoteIp: '192.0.2.7', nodeId: undefined, caller: { proof: 'none' } },
      { remoteIp: '192.0.2.8' },
    ]);
    expect(master.closed).toEqual([master.frames[0]?.connectionId]);
  });
});
