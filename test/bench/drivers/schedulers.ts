/**
 * A v0 driver scheduler and a v1 HTTP scheduler, kept as similar as possible so that only the master's work differs.
 * Both use protobuf, write pre-encoded calls to a persistent connection and read with `node:http`.
 */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { assert, assertPresent } from '../../../src/base/assert.js';
import { isRejection, type Rejection } from '../../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import * as internal from '../../../src/wire/gen/internal.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import * as v1 from '../../../src/wire/gen/scheduler.js';
import { RecordDecoder } from '../../../src/wire/recordio.js';
import type { MessageType } from '../../../src/wire/schema.js';
import type { Daemon } from '../../harness/cluster.mjs';
import { LibprocessPeer, requestBytes } from '../../harness/libprocess-peer.js';

const PROTOBUF = 'application/x-protobuf';

export interface Listener {
  onOffer(offer: mesos.Offer): void;
  onStatus(status: mesos.TaskStatus): void;
}

export interface Scheduler {
  /** Connection to which calls are written. */
  readonly socket: Socket;
  launchBytes(offer: mesos.Offer, task: mesos.TaskInfo): Buffer;
  acknowledgementBytes(offer: mesos.Offer, status: mesos.TaskStatus): Buffer;
  close(): Promise<void> | void;
}

export interface DriverScheduler extends Scheduler {
  bytesOf<T extends object>(type: MessageType<T>, message: T): Buffer;
}

export async function driverScheduler(master: Daemon, role: string, listener: Listener): Promise<DriverScheduler> {
  const peer = await LibprocessPeer.start({ answers: false });
  const to = `master@${master.address}`;
  const bytesOf = <T extends object>(type: MessageType<T>, message: T) =>
    requestBytes('libmesos', { from: peer.pid, to }, type.fullName, encodeProtobuf(type, message));
  peer.onMessage = ({ body, name }) => {
    if (name === internal.StatusUpdateMessage.fullName)
      listener.onStatus(decoded(internal.StatusUpdateMessage, body).update.status);
    if (name === internal.ResourceOffersMessage.fullName)
      for (const offer of decoded(internal.ResourceOffersMessage, body).offers ?? []) listener.onOffer(offer);
  };
  peer.send(to, internal.RegisterFrameworkMessage, { framework: infoOf(role) });
  return {
    socket: peer.socketTo(to),
    bytesOf,
    launchBytes: ({ framework_id, id }, task) =>
      bytesOf(internal.LaunchTasksMessage, { framework_id, offer_ids: [id], tasks: [task], filters: {} }),
    acknowledgementBytes: ({ agent_id, framework_id }, { task_id, uuid }) =>
      bytesOf(internal.StatusUpdateAcknowledgementMessage, {
        slave_id: agent_id,
        framework_id,
        task_id,
        uuid: assertPresent(uuid, 'it comes from the agent'),
      }),
    close: () => peer.close(),
  };
}

export async function v1Scheduler(master: Daemon, role: string, listener: Listener): Promise<Scheduler> {
  const headers = { 'Content-Type': PROTOBUF, Accept: PROTOBUF };
  const subscription = request(`${master.url}/api/v1/scheduler`, { method: 'POST', headers, agent: false });
  subscription.end(encodeProtobuf(v1.Call, { type: 'SUBSCRIBE', subscribe: { framework_info: infoOf(role) } }));
  const [stream] = (await once(subscription, 'response')) as [IncomingMessage];
  assert(stream.statusCode === 200, 'the master takes the framework');
  const records = new RecordDecoder({ maxRecordBytes: 2 ** 20 });
  stream.on('error', () => undefined);
  stream.on('data', (chunk: Buffer) => {
    for (const record of taken(records.push(chunk))) {
      const { offers, update } = decoded(v1.Event, record);
      if (update !== undefined) listener.onStatus(update.status);
      for (const offer of offers?.offers ?? []) listener.onOffer(offer);
    }
  });
  const bytesOf = (call: v1.Call) => {
    const body = encodeProtobuf(v1.Call, call);
    const head = [
      'POST /api/v1/scheduler HTTP/1.1',
      `Host: ${master.address}`,
      `Content-Type: ${PROTOBUF}`,
      `Mesos-Stream-Id: ${stream.headers['mesos-stream-id']}`,
      `Content-Length: ${body.length}`,
    ];
    return Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\n\r\n`), body]);
  };
  const socket = connect({ host: master.ip, port: master.port, noDelay: true }).resume();
  return {
    socket,
    launchBytes: ({ framework_id, id }, task) =>
      bytesOf({
        framework_id,
        type: 'ACCEPT',
        accept: { offer_ids: [id], operations: [{ type: 'LAUNCH', launch: { task_infos: [task] } }] },
      }),
    acknowledgementBytes: ({ agent_id, framework_id }, { task_id, uuid }) =>
      bytesOf({
        framework_id,
        type: 'ACKNOWLEDGE',
        acknowledge: { agent_id, task_id, uuid: assertPresent(uuid, 'it comes from the agent') },
      }),
    close: () => {
      socket.destroy();
      subscription.destroy();
    },
  };
}

function infoOf(role: string): mesos.FrameworkInfo {
  return { user: 'root', name: role, role };
}

function decoded<T extends object>(type: MessageType<T>, body: Uint8Array): T {
  return taken(decodeProtobuf(type, body));
}

function taken<T>(read: T | Rejection): T {
  if (isRejection(read)) throw new Error(read.message);
  return read;
}
