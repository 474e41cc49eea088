/**
 * The session of one scheduler driver, from its first registration until it disconnects. The core sees it as a stream.
 * A repeated registration creates a new stream on the same link.
 *
 * Invariants:
 * - The driver is subscribed only after the master has connected back to it.
 * - At most one subscription is pending.
 * - The registration is confirmed only after the attempt to persist the driver's address.
 * - A session with no current or pending stream is closed.
 */

import type { Clock } from '../../../base/clock.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { randomUuid } from '../../../base/system/random.js';
import { FRAMEWORK_REMOVED_MESSAGE } from '../../../wire/framework-removed.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import { hasCapability } from '../../../wire/validation/framework-info.js';
import type { DriverRejectionLog } from '../../libprocess/rejection-log.js';
import type { LibprocessTransport } from '../../libprocess/transport.js';
import type { FrameworkView } from '../core/model/view.js';
import type { ConnectionId, MasterEvent } from '../core/protocol.js';
import type { DriverCall, DriverCallQueue } from './core-calls.js';
import { DriverLink } from './driver-link.js';
import type { DriverRecords } from './driver-records.js';
import { buildDriverRegistration, type DriverCommand, frameworkIdOf } from './from-driver.js';
import { PendingMessages } from './pending-messages.js';
import {
  type DriverRecipient,
  encodeFrameworkErrorMessage,
  encodeRegisteredMessage,
  encodeResourceOffersMessage,
  toDriverMessage,
} from './to-driver.js';

const REMEDY =
  "allow the master to connect to the driver's port, or set LIBPROCESS_IP and LIBPROCESS_PORT for the scheduler";

export interface DriverSessionDeps {
  readonly clock: Clock;
  readonly masterInfo: mesos.MasterInfo;
  readonly masterPid: string;
  readonly transport: Pick<LibprocessTransport, 'link'>;
  readonly calls: DriverCallQueue;
  readonly driverRecords: DriverRecords;
  readonly warnings: DriverRejectionLog;
  /** Routes the core's events to sessions. */
  readonly streams: Map<ConnectionId, DriverSession>;
  findFramework(id: string): FrameworkView | undefined;
  post(event: MasterEvent): void;
  nextConnectionId(): ConnectionId;
  onEnded(session: DriverSession): void;
}

/** The caller, IP address and size of a message. */
export type MessageOrigin = Pick<DriverCall, 'bytes' | 'caller' | 'remoteIp'>;

export interface RegistrationRequest extends DriverCall, Pick<DriverRecipient, 'offerPid'> {
  readonly force: boolean;
}

interface PendingRegistration extends RegistrationRequest {
  /** Whether the master is resuming the session after an election, without a registration from the driver. */
  readonly isRestored: boolean;
}

interface Subscription extends PendingRegistration {
  readonly connectionId: ConnectionId;
  /** Whether to reply with FrameworkReregisteredMessage instead of FrameworkRegisteredMessage. */
  readonly isReregistration: boolean;
}

interface Stream extends DriverRecipient {
  readonly connectionId: ConnectionId;
  /**
   * Whether the session was resumed and the driver has sent nothing since. A different process may now have its
   * address.
   */
  isPresumed: boolean;
  /** Whether the driver already knows that the stream is closing, so that it needs no error. */
  isEnding: boolean;
}

export class DriverSession {
  readonly #deps: DriverSessionDeps;
  readonly #link: DriverLink;
  readonly #streamId = randomUuid();
  #isReached = false;
  #isOver = false;
  /** A registration that is waiting for the link to connect. */
  #pendingRegistration: PendingRegistration | undefined;
  /** A subscription that is waiting for the core's response. */
  #subscription: Subscription | undefined;
  #stream: Stream | undefined;
  /** Set for a driver from an earlier term until it is resumed or registers. */
  #expected:
    | { readonly frameworkId: string; readonly commands: PendingMessages<[DriverCommand, MessageOrigin]> }
    | undefined;

  constructor(
    deps: DriverSessionDeps,
    readonly pid: string,
    readonly isEncrypted: boolean,
  ) {
    this.#deps = deps;
    this.#link = new DriverLink(deps.transport, {
      from: deps.masterPid,
      to: pid,
      isEncrypted,
      onReached: () => {
        this.#isReached = true;
        this.#subscribe();
      },
      onExited: (why) => this.#onExited(why),
      onGap: () => this.#postToCore((connectionId) => ({ kind: 'driver-gap', connectionId })),
      onBacklog: (high) => this.#postToCore((connectionId) => ({ kind: 'scheduler-backlog', connectionId, high })),
    });
  }

  /**
   * Marks the driver as connected for this framework in an earlier term. Its calls are buffered until it is subscribed
   * again.
   */
  expect(frameworkId: string): void {
    this.#expected = { frameworkId, commands: new PendingMessages(this.#deps.clock) };
  }

  /** Resubscribes a driver from an earlier term. Does nothing if it has registered in the meantime. */
  restore(origin: MessageOrigin): void {
    if (this.#expected === undefined || this.#pendingRegistration !== undefined || this.#subscription !== undefined)
      return;
    const framework = this.#deps.findFramework(this.#expected.frameworkId);
    if (framework === undefined) {
      this.#link.send(encodeFrameworkErrorMessage(FRAMEWORK_REMOVED_MESSAGE));
      this.#end();
      return;
    }
    const { call } = buildDriverRegistration(framework.info, false);
    this.#pendingRegistration = {
      ...origin,
      pid: this.pid,
      call,
      force: false,
      offerPid: this.#deps.masterPid,
      isRestored: true,
    };
    this.#subscribe();
  }

  /** Handles a registration. Drivers retry until they get a reply, so duplicates are normal. */
  register(made: RegistrationRequest): void {
    const stream = this.#stream;
    const id = made.call.framework_id?.value ?? '';
    if (stream !== undefined && id !== stream.frameworkId.value) {
      if (!stream.isPresumed) {
        // Ignore a registration with another framework's id: an error reply would abort the current framework's driver.
        if (id === '') this.#link.send(encodeRegisteredMessage(false, stream.frameworkId, this.#deps.masterInfo));
        return;
      }
      this.#leave(stream, false);
    }
    if (this.#subscription?.isRestored === false) return;
    this.#pendingRegistration = { ...made, isRestored: false };
    this.#subscribe();
  }

  command(command: DriverCommand, origin: MessageOrigin): void {
    const stream = this.#stream;
    if (stream === undefined) {
      if (this.#expected?.commands.add([command, origin], origin.bytes) === false)
        this.#deps.warnings.log(
          { driver: this.pid },
          'too many calls are waiting for a driver session to be restored; dropping new ones',
        );
      return;
    }
    if (frameworkIdOf(command) !== stream.frameworkId.value) {
      const fields = { driver: this.pid, frameworkId: frameworkIdOf(command) };
      this.#deps.warnings.log(fields, 'ignoring driver call for a framework that the driver does not own');
      return;
    }
    stream.isPresumed = false;
    if (command.kind === 'deactivation') this.#deactivate(stream);
    else this.#call(stream, command.call, origin);
  }

  /** Deactivates a driver whose calls are being dropped. It cannot notice that, and would hold its offers forever. */
  stopOffers(): void {
    if (this.#deps.findFramework(this.#stream?.frameworkId.value ?? '')?.active === true)
      this.#postToCore((connectionId) => ({ kind: 'driver-deactivated', connectionId }));
  }

  onEvent(connectionId: ConnectionId, event: scheduler.Event): void {
    const subscription = this.#subscription;
    const stream = this.#stream;
    if (connectionId === subscription?.connectionId) {
      if (event.subscribed !== undefined) this.#onSubscribed(subscription, event.subscribed.framework_id);
      else if (event.error !== undefined) this.#link.send(encodeFrameworkErrorMessage(event.error.message));
    } else if (connectionId === stream?.connectionId) {
      if (event.error !== undefined) stream.isEnding = true;
      const message = toDriverMessage(event, stream);
      if (message !== undefined) this.#link.send(message);
    }
  }

  /** Handles a stream that the core has closed. */
  onClosed(connectionId: ConnectionId): void {
    this.#deps.streams.delete(connectionId);
    const stream = this.#stream;
    if (connectionId === this.#subscription?.connectionId) {
      this.#abandon(this.#subscription);
      this.#expectNoMore();
      this.#subscribe();
    } else if (connectionId === stream?.connectionId) {
      this.#stream = undefined;
      // The pending subscription either replaces this stream or is about to get its own error.
      if (this.#subscription !== undefined) return;
      // Drivers ignore a closed link, so send an explicit error.
      if (!stream.isEnding) this.#link.send(encodeFrameworkErrorMessage(FRAMEWORK_REMOVED_MESSAGE));
      this.#deps.driverRecords.forget(stream.frameworkId.value, this.pid);
    }
    if (this.#stream === undefined && this.#subscription === undefined) this.#end();
  }

  /**
   * Rescinds the driver's offers and closes the link at the end of the term. The address stays in the registry for the
   * next leader.
   */
  close(): void {
    const stream = this.#stream;
    if (stream !== undefined)
      for (const value of this.#deps.findFramework(stream.frameworkId.value)?.offers.keys() ?? [])
        this.onEvent(stream.connectionId, { type: 'RESCIND', rescind: { offer_id: { value } } });
    this.#isOver = true;
    this.#link.close();
  }

  #subscribe(): void {
    const pending = this.#pendingRegistration;
    if (pending === undefined || !this.#isReached || this.#subscription !== undefined) return;
    const { calls, streams } = this.#deps;
    const known = this.#deps.findFramework(pending.call.framework_id?.value ?? '');
    const isReregistration = !pending.force && known?.recovered === false && this.#stream?.isPresumed !== true;
    const connectionId = this.#deps.nextConnectionId();
    this.#pendingRegistration = undefined;
    this.#subscription = { ...pending, connectionId, isReregistration };
    streams.set(connectionId, this);
    const driver = { pid: this.pid, force: pending.force };
    calls.subscribe(pending, { connectionId, streamId: this.#streamId, driver }, (rejection) =>
      this.#onRefused(connectionId, rejection),
    );
  }

  #onRefused(connectionId: ConnectionId, { code, message }: Rejection): void {
    if (this.#isOver) return;
    // After a temporary failure the driver retries, so do not abort it.
    if (code !== 'unavailable') this.#link.send(encodeFrameworkErrorMessage(message));
    this.onClosed(connectionId);
  }

  #onSubscribed(subscription: Subscription, frameworkId: mesos.FrameworkID): void {
    const { caller, connectionId, isReregistration, isRestored, offerPid, remoteIp } = subscription;
    const { driverRecords, masterInfo, masterPid, findFramework } = this.#deps;
    const has: DriverRecipient['has'] = (wanted) => {
      const framework = findFramework(frameworkId.value);
      return framework !== undefined && hasCapability(framework.info, wanted);
    };
    const stream = { connectionId, frameworkId, masterPid, offerPid, has, isPresumed: isRestored, isEnding: false };
    this.#subscription = undefined;
    this.#stream = stream;
    const { proof, principal, credential } = caller;
    const route = { pid: this.pid, master_pid: masterPid, remote_ip: remoteIp, encrypted: this.isEncrypted };
    const written = driverRecords.save(frameworkId.value, { ...route, proof, principal, credential });
    if (written !== undefined) this.#link.holdUntil(written);
    // When resuming, send an empty offer list instead of Registered. The original driver would ignore Registered, and a
    // new driver at its address would adopt the wrong id. An empty list is harmless to both, and any other process
    // replies 404.
    this.#link.send(
      isRestored
        ? encodeResourceOffersMessage([], masterPid)
        : encodeRegisteredMessage(isReregistration, frameworkId, masterInfo),
    );
    if (this.#link.isBacklogged) this.#deps.post({ kind: 'scheduler-backlog', connectionId, high: true });
    const commands = this.#expected?.commands.takeAll() ?? [];
    this.#expectNoMore();
    for (const [command, origin] of commands) this.command(command, origin);
    const next = this.#pendingRegistration;
    this.#pendingRegistration = undefined;
    if (next !== undefined) this.register(next);
  }

  #call(stream: Stream, call: scheduler.Call, origin: MessageOrigin): void {
    const made = { ...origin, pid: this.pid, call };
    if (call.type === 'TEARDOWN') stream.isEnding = true;
    if (call.accept?.operations?.some(({ id }) => id !== undefined) !== true) {
      this.#deps.calls.call(made, this.#streamId);
      return;
    }
    const message = "Setting an operation 'id' requests feedback, which drivers cannot receive: use the v1 API";
    this.#deps.post({ kind: 'scheduler-call-refused', call, rejection: reject('invalid', message) });
    this.#link.send(encodeFrameworkErrorMessage(message));
    this.#deactivate(stream);
  }

  /** Deactivates an aborted driver and deletes its record. It never runs again, so later leaders must not resume it. */
  #deactivate(stream: Stream): void {
    stream.isEnding = true;
    this.#deps.post({ kind: 'driver-deactivated', connectionId: stream.connectionId });
    this.#deps.driverRecords.forget(stream.frameworkId.value, this.pid);
  }

  #onExited(why: string): void {
    if (this.#isOver) return;
    const { warnings, post } = this.#deps;
    const fields = { driver: this.pid, reason: why };
    if (this.#stream !== undefined) this.#leave(this.#stream, this.#link.isBacklogged);
    else if (this.#expected !== undefined)
      warnings.log(fields, 'cannot reach a driver that was registered before the election');
    else warnings.log({ ...fields, remedy: REMEDY }, 'driver registration failed: cannot connect back to the driver');
    const waiting = this.#subscription;
    if (waiting !== undefined) {
      this.#abandon(waiting);
      post({ kind: 'scheduler-closed', connectionId: waiting.connectionId });
    }
    this.#end();
  }

  /**
   * Abandons a pending subscription. Also deletes the stored address if the previous stream closed in the meantime and
   * left it behind.
   */
  #abandon({ call, connectionId }: Subscription): void {
    this.#subscription = undefined;
    this.#deps.streams.delete(connectionId);
    if (this.#stream === undefined) this.#deps.driverRecords.forget(call.framework_id?.value ?? '', this.pid);
  }

  #leave({ connectionId, frameworkId }: Stream, overflow: boolean): void {
    this.#stream = undefined;
    this.#deps.streams.delete(connectionId);
    this.#deps.post({ kind: 'scheduler-closed', connectionId, overflow });
    this.#deps.driverRecords.forget(frameworkId.value, this.pid);
  }

  #expectNoMore(): void {
    const id = this.#expected?.frameworkId;
    this.#expected = undefined;
    if (id !== undefined && id !== this.#stream?.frameworkId.value) this.#deps.driverRecords.forget(id, this.pid);
  }

  #postToCore(event: (connectionId: ConnectionId) => MasterEvent): void {
    if (this.#stream !== undefined && !this.#isOver) this.#deps.post(event(this.#stream.connectionId));
  }

  #end(): void {
    this.#isOver = true;
    this.#expectNoMore();
    this.#link.close();
    this.#deps.onEnded(this);
  }
}
