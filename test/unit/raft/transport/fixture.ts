/** Members with real sockets on loopback, and raw peers that can violate the protocol. */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { isRejection } from '../../../../src/base/rejection.js';
import type { BootstrapMessage, PeerAnnouncement } from '../../../../src/raft/core/bootstrap/protocol.js';
import type { Message } from '../../../../src/raft/core/protocol.js';
import { encodePeerRecord } from '../../../../src/raft/transport/message-codec.js';
import { PeerTransport } from '../../../../src/raft/transport/peer-transport.js';
import type {
  PeerTransportFailure,
  TransportLimits,
  TransportOptions,
} from '../../../../src/raft/transport/transport.js';
import { decodeProtobuf } from '../../../../src/wire/codec.js';
import { type Hello, PeerRecord } from '../../../../src/wire/gen/mesoctl-peer.js';
import { RecordDecoder } from '../../../../src/wire/recordio.js';

export const QUICK: Partial<TransportLimits> = {
  connectTimeoutMs: 2_000,
  helloTimeoutMs: 2_000,
  reconnectMinMs: 5,
  reconnectMaxMs: 40,
  loopbackReconnectMaxMs: 40,
  idleTimeoutMs: 20_000,
};

export interface MemberOptions {
  readonly id?: string;
  readonly announcement?: Partial<PeerAnnouncement>;
  readonly credential?: Uint8Array;
  readonly limits?: Partial<TransportLimits>;
  readonly port?: number;
  readonly secure?: TransportOptions['secure'];
}

const opened: { close(): Promise<unknown> }[] = [];

export class TestMember {
  readonly announcements: PeerAnnouncement[] = [];
  readonly messages: Message[] = [];
  readonly bootstrap: { readonly from: PeerAnnouncement; readonly message: BootstrapMessage }[] = [];
  readonly disconnected: string[] = [];
  readonly otherClusterPeers: PeerAnnouncement[] = [];
  readonly troubles: PeerTransportFailure[] = [];
  readonly transport: PeerTransport;
  announcement: PeerAnnouncement;
  address = '';
  port = 0;

  constructor({ id = 'a', announcement = {}, credential, limits, port = 0, secure }: MemberOptions = {}) {
    this.announcement = {
      member: { id, name: `name-${id}`, address: '' },
      bootstrapState: 'empty',
      clusterId: undefined,
      peersDigest: undefined,
      features: 1,
      ...announcement,
    };
    this.transport = new PeerTransport({
      ip: '127.0.0.1',
      port,
      credential,
      secure,
      limits: { ...QUICK, ...limits },
      observer: {
        onAnnouncement: (one) => this.announcements.push(one),
        onMessage: (message) => this.messages.push(message),
        onBootstrapMessage: (from, message) => this.bootstrap.push({ from, message }),
        onDisconnected: (gone) => this.disconnected.push(gone),
        onOtherCluster: (announcement) => this.otherClusterPeers.push(announcement),
        onConnectionError: (trouble) => this.troubles.push(trouble),
      },
    });
    this.transport.announce(this.announcement);
  }

  async listen(): Promise<this> {
    const { port } = await this.transport.listen();
    this.port = port;
    this.address = `127.0.0.1:${port}`;
    this.announce({ member: { ...this.announcement.member, address: this.address } });
    return this;
  }

  announce(change: Partial<PeerAnnouncement>): void {
    this.announcement = { ...this.announcement, ...change };
    this.transport.announce(this.announcement);
  }

  heartbeat(to: string, round: number): void {
    this.transport.send({ kind: 'heartbeat', from: this.announcement.member.id, to, term: 1, commit: 0, round });
  }

  /** Sends an append with one entry of the given size. */
  append(to: string, bytes: number): void {
    const entries = [{ index: 1, term: 1, body: { kind: 'data', data: new Uint8Array(bytes) } as const }];
    const from = this.announcement.member.id;
    this.transport.send({ kind: 'append', from, to, term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries });
  }

  rounds(): number[] {
    return this.messages.flatMap((message) => (message.kind === 'heartbeat' ? [message.round] : []));
  }

  codes(): string[] {
    return this.troubles.map(({ code }) => code);
  }
}

export async function startMember(options: MemberOptions = {}): Promise<TestMember> {
  const member = new TestMember(options);
  opened.push(member.transport);
  return member.listen();
}

/** Two members that are connected in both directions. */
export async function startPair(a: MemberOptions = {}, b: MemberOptions = {}): Promise<[TestMember, TestMember]> {
  const one = await startMember({ id: 'a', ...a });
  const other = await startMember({ id: 'b', ...b });
  one.transport.setAddresses([other.address]);
  other.transport.setAddresses([one.address]);
  await until('both directions', () => one.transport.connected().has('b') && other.transport.connected().has('a'));
  return [one, other];
}

/** One end of a raw connection. It sends arbitrary records and collects those it receives. */
export class RawPeer {
  readonly records: PeerRecord[] = [];
  readonly socket: Socket;
  isClosed = false;
  /** Number of socket chunks received. */
  chunks = 0;

  constructor(socket: Socket) {
    this.socket = socket;
    const decoder = new RecordDecoder({ maxRecordBytes: 1 << 26 });
    socket.on('data', (chunk) => {
      this.chunks += 1;
      const records = decoder.push(chunk);
      if (isRejection(records)) throw new Error(records.message);
      for (const bytes of records) {
        const record = decodeProtobuf(PeerRecord, bytes);
        if (isRejection(record)) throw new Error(record.message);
        this.records.push(record);
      }
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.isClosed = true;
    });
  }

  say(...records: PeerRecord[]): void {
    for (const record of records) this.socket.write(encodePeerRecord(record));
  }

  find<Kind extends keyof PeerRecord>(kind: Kind): PeerRecord[Kind] {
    return this.records.find((record) => record[kind] !== undefined)?.[kind];
  }
}

export function rawHello(id: string, change: Partial<Hello> = {}): PeerRecord {
  return {
    hello: {
      min_version: 1,
      max_version: 1,
      instance: new Uint8Array(16).fill(id.charCodeAt(0)),
      introduction: { member: { id, name: id, address: '' }, standing: 'EMPTY', features: 1 },
      ...change,
    },
  };
}

export async function dialRaw(port: number): Promise<RawPeer> {
  const socket = connect(port, '127.0.0.1');
  const peer = new RawPeer(socket);
  opened.push({ close: async () => socket.destroy() });
  await once(socket, 'connect');
  return peer;
}

/** A listener whose connections the test handles. */
export async function listenRaw(onPeer: (peer: RawPeer) => void): Promise<{ address: string; server: Server }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    onPeer(new RawPeer(socket));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  opened.push({
    close: async () => {
      for (const socket of sockets) socket.destroy();
      if (server.listening) await new Promise((resolve) => server.close(resolve));
    },
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no address');
  return { address: `127.0.0.1:${address.port}`, server };
}

/** Closes everything that these helpers opened. Call it in `afterEach`. */
export async function closeAll(): Promise<void> {
  await Promise.all(opened.splice(0).map((one) => one.close()));
}

export async function until(what: string, condition: () => boolean, deadlineMs = 60_000): Promise<void> {
  const endMs = performance.now() + deadlineMs;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error(`waited ${deadlineMs} ms for: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}
