/** A minimal v0 driver scheduler, which writes pre-encoded calls to a persistent connection. */
import type { Socket } from 'node:net';
import { assertPresent } from '../../../src/base/assert.js';
import { isRejection, type Rejection } from '../../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import * as internal from '../../../src/wire/gen/internal.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import type { MessageType } from '../../../src/wire/schema.js';
import type { Daemon } from '../../harness/cluster.mjs';
import { LibprocessPeer, requestBytes } from '../../harness/libprocess-peer.js';

export interface Listener {
  onOffer(offer: mesos.Offer): void;
  onStatus(status: mesos.TaskStatus): void;
}

export interface DriverScheduler {
  /** Connection to which calls are written. */
  readonly socket: Socket;
  launchBytes(offer: mesos.Offer, task: mesos.TaskInfo): Buffer;
  acknowledgementBytes(offer: mesos.Offer, status: mesos.TaskStatus): Buffer;
  close(): Promise<void> | void;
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
