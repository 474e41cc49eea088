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
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import type { Complaints } from '../../libprocess/complaints.js';
import type { PostOffice } from '../../libprocess/post-office.js';
import type { FrameworkView } from '../core/model/view.js';
import type { ConnectionId, MasterEvent } from '../core/protocol.js';
import type { CoreCalls, DriverCall } from './core-calls.js';
import type { DriverBook } from './driver-book.js';
import { DriverLink } from './driver-link.js';
import { frameworkIdOf, type Order, registration } from './from-driver.js';
import { Held } from './held.js';
import { type Addressee, frameworkError, greeting, messageOf, resourceOffers } from './to-driver.js';

const REMOVED = 'Framework has been removed';
const REMEDY = 'let the master reach that port, or set LIBPROCESS_IP and LIBPROCESS_PORT of the scheduler';

export interface SessionSurroundings {
  readonly clock: Clock;
  readonly masterInfo: mesos.MasterInfo;
  readonly masterPid: string;
  readonly postOffice: Pick<PostOffice, 'link'>;
  readonly calls: CoreCalls;
  readonly book: DriverBook;
  readonly complaints: Complaints;
  /** Routes the core's events to sessions. */
  readonly streams: Map<ConnectionId, DriverSession>;
  findFramework(id: string): FrameworkView | undefined;
  post(event: MasterEvent): void;
  nextConnectionId(): ConnectionId;
  onEnded(session: DriverSession): void;
}

/** The caller, IP address and size of a message. */
export type Origin = Pick<DriverCall, 'bytes' | 'caller' | 'remoteIp'>;

export interface Application extends DriverCall, Pick<Addressee, 'offerPid'> {
  readonly force: boolean;
}

interface Wish extends Application {
  /** Whether the master is resuming the session after an election, without a registration from the driver. */
  readonly isTakeBack: boolean;
}

interface Subscription extends Wish {
  readonly connectionId: ConnectionId;
  /** Whether to reply with FrameworkReregisteredMessage instead of FrameworkRegisteredMessage. */
  readonly isAgain: boolean;
}

interface Stream extends Addressee {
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
  readonly #around: SessionSurroundings;
  readonly #link: DriverLink;
  readonly #streamId = randomUuid();
  #isReached = false;
  #isOver = false;
  /** A registration that is waiting for the link to connect. */
  #wish: Wish | undefined;
  /** A subscription that is waiting for the core's response. */
  #subscription: Subscription | undefined;
  #stream: Stream | undefined;
  /** Set for a driver from an earlier term until it is resumed or registers. */
  #expected: { readonly frameworkId: string; readonly orders: Held<[Order, Origin]> } | undefined;

  constructor(
    around: SessionSurroundings,
    readonly pid: string,
    readonly isEncrypted: boolean,
  ) {
    this.#around = around;
    this.#link = new DriverLink(around.postOffice, {
      from: around.masterPid,
      to: pid,
      isEncrypted,
      onReached: () => {
        this.#isReached = true;
        this.#subscribe();
      },
      onExited: (why) => this.#onExited(why),
      onGap: () => this.#tellCore((connectionId) => ({ kind: 'driver-gap', connectionId })),
      onBacklog: (high) => this.#tellCore((connectionId) => ({ kind: 'scheduler-backlog', connectionId, high })),
    });
  }

  /**
   * Marks the driver as connected for this framework in an earlier term. Its calls are buffered until it is subscribed
   * again.
   */
  expect(frameworkId: string): void {
    this.#expected = { frameworkId, orders: new Held(this.#around.clock) };
  }

  /** Resubscribes a driver from an earlier term. Does nothing if it has registered in the meantime. */
  takeBack(origin: Origin): void {
    if (this.#expected === undefined || this.#wish !== undefined || this.#subscription !== undefined) return;
    const framework = this.#around.findFramework(this.#expected.frameworkId);
    if (framework === undefined) {
      this.#link.send(frameworkError(REMOVED));
      this.#end();
      return;
    }
    const { call } = registration(framework.info, false);
    this.#wish = { ...origin, pid: this.pid, call, force: false, offerPid: this.#around.masterPid, isTakeBack: true };
    this.#subscribe();
  }

  /** Handles a registration. Drivers retry until they get a reply, so duplicates are normal. */
  register(made: Application): void {
    const stream = this.#stream;
    const id = made.call.framework_id?.value ?? '';
    if (stream !== undefined && id !== stream.frameworkId.value) {
      if (!stream.isPresumed) {
        // Ignore a registration with another framework's id: an error reply would abort the current framework's driver.
        if (id === '') this.#link.send(greeting(false, stream.frameworkId, this.#around.masterInfo));
        return;
      }
      this.#leave(stream, false);
    }
    if (this.#subscription?.isTakeBack === false) return;
    this.#wish = { ...made, isTakeBack: false };
    this.#subscribe();
  }

  order(order: Order, origin: Origin): void {
    const stream = this.#stream;
    if (stream === undefined) {
      if (this.#expected?.orders.add([order, origin], origin.bytes) === false)
        this.#around.complaints.tell(
          { driver: this.pid },
          'too much waits for a driver to be taken back: it is dropped',
        );
      return;
    }
    if (frameworkIdOf(order) !== stream.frameworkId.value) {
      const fields = { driver: this.pid, frameworkId: frameworkIdOf(order) };
      this.#around.complaints.tell(fields, 'a driver speaks for a framework that is not its own');
      return;
    }
    stream.isPresumed = false;
    if (order.kind === 'deactivation') this.#deactivate(stream);
    else this.#call(stream, order.call, origin);
  }

  /** Deactivates a driver whose calls are being dropped. It cannot notice that, and would hold its offers forever. */
  stopOffers(): void {
    if (this.#around.findFramework(this.#stream?.frameworkId.value ?? '')?.active === true)
      this.#tellCore((connectionId) => ({ kind: 'driver-deactivated', connectionId }));
  }

  onEvent(connectionId: ConnectionId, event: scheduler.Event): void {
    const subscription = this.#subscription;
    const stream = this.#stream;
    if (connectionId === subscription?.connectionId) {
      if (event.subscribed !== undefined) this.#onSubscribed(subscription, event.subscribed.framework_id);
      else if (event.error !== undefined) this.#link.send(frameworkError(event.error.message));
    } else if (connectionId === stream?.connectionId) {
      if (event.error !== undefined) stream.isEnding = true;
      const message = messageOf(event, stream);
      if (message !== undefined) this.#link.send(message);
    }
  }

  /** Handles a stream that the core has closed. */
  onClosed(connectionId: ConnectionId): void {
    this.#around.streams.delete(connectionId);
    const stream = this.#stream;
    if (connectionId === this.#subscription?.connectionId) {
      this.#giveUp(this.#subscription);
      this.#expectNoMore();
      this.#subscribe();
    } else if (connectionId === stream?.connectionId) {
      this.#stream = undefined;
      // The pending subscription either replaces this stream or is about to get its own error.
      if (this.#subscription !== undefined) return;
      // Drivers ignore a closed link, so send an explicit error.
      if (!stream.isEnding) this.#link.send(frameworkError(REMOVED));
      this.#around.book.forget(stream.frameworkId.value, this.pid);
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
      for (const value of this.#around.findFramework(stream.frameworkId.value)?.offers.keys() ?? [])
        this.onEvent(stream.connectionId, { type: 'RESCIND', rescind: { offer_id: { value } } });
    this.#isOver = true;
    this.#link.close();
  }

  #subscribe(): void {
    const wish = this.#wish;
    if (wish === undefined || !this.#isReached || this.#subscription !== undefined) return;
    const { calls, streams } = this.#around;
    const known = this.#around.findFramework(wish.call.framework_id?.value ?? '');
    const isAgain = !wish.force && known?.recovered === false && this.#stream?.isPresumed !== true;
    const connectionId = this.#around.nextConnectionId();
    this.#wish = undefined;
    this.#subscription = { ...wish, connectionId, isAgain };
    streams.set(connectionId, this);
    const driver = { pid: this.pid, force: wish.force };
    calls.subscribe(wish, { connectionId, streamId: this.#streamId, driver }, (rejection) =>
      this.#onRefused(connectionId, rejection),
    );
  }

  #onRefused(connectionId: ConnectionId, { code, message }: Rejection): void {
    if (this.#isOver) return;
    // After a temporary failure the driver retries, so do not abort it.
    if (code !== 'unavailable') this.#link.send(frameworkError(message));
    this.onClosed(connectionId);
  }

  #onSubscribed(subscription: Subscription, frameworkId: mesos.FrameworkID): void {
    const { caller, connectionId, isAgain, isTakeBack, offerPid, remoteIp } = subscription;
    const { book, masterInfo, masterPid, findFramework } = this.#around;
    const has: Addressee['has'] = (wanted) =>
      findFramework(frameworkId.value)?.info.capabilities?.some(({ type }) => type === wanted) === true;
    const stream = { connectionId, frameworkId, masterPid, offerPid, has, isPresumed: isTakeBack, isEnding: false };
    this.#subscription = undefined;
    this.#stream = stream;
    const { proof, principal, credential } = caller;
    const way = { pid: this.pid, master_pid: masterPid, remote_ip: remoteIp, encrypted: this.isEncrypted };
    const written = book.keep(frameworkId.value, { ...way, proof, principal, credential });
    if (written !== undefined) this.#link.holdUntil(written);
    // When resuming, send an empty offer list instead of Registered. The original driver would ignore Registered, and a
    // new driver at its address would adopt the wrong id. An empty list is harmless to both, and any other process
    // replies 404.
    this.#link.send(isTakeBack ? resourceOffers([], masterPid) : greeting(isAgain, frameworkId, masterInfo));
    if (this.#link.isBacklogged) this.#around.post({ kind: 'scheduler-backlog', connectionId, high: true });
    const orders = this.#expected?.orders.takeAll() ?? [];
    this.#expectNoMore();
    for (const [order, origin] of orders) this.order(order, origin);
    const next = this.#wish;
    this.#wish = undefined;
    if (next !== undefined) this.register(next);
  }

  #call(stream: Stream, call: scheduler.Call, origin: Origin): void {
    const made = { ...origin, pid: this.pid, call };
    if (call.type === 'TEARDOWN') stream.isEnding = true;
    if (call.accept?.operations?.some(({ id }) => id !== undefined) !== true) {
      this.#around.calls.call(made, this.#streamId);
      return;
    }
    const message = "The 'id' of an operation asks for feedback, which drivers cannot get: use the v1 API";
    this.#around.post({ kind: 'scheduler-call-refused', call, rejection: reject('invalid', message) });
    this.#link.send(frameworkError(message));
    this.#deactivate(stream);
  }

  /** Deactivates an aborted driver and deletes its record. It never runs again, so later leaders must not resume it. */
  #deactivate(stream: Stream): void {
    stream.isEnding = true;
    this.#around.post({ kind: 'driver-deactivated', connectionId: stream.connectionId });
    this.#around.book.forget(stream.frameworkId.value, this.pid);
  }

  #onExited(why: string): void {
    if (this.#isOver) return;
    const { complaints, post } = this.#around;
    const fields = { driver: this.pid, reason: why };
    if (this.#stream !== undefined) this.#leave(this.#stream, this.#link.isBacklogged);
    else if (this.#expected !== undefined) complaints.tell(fields, 'a driver of before the election is not there');
    else complaints.tell({ ...fields, remedy: REMEDY }, 'a driver cannot be dialled back, and so is not registered');
    const waiting = this.#subscription;
    if (waiting !== undefined) {
      this.#giveUp(waiting);
      post({ kind: 'scheduler-closed', connectionId: waiting.connectionId });
    }
    this.#end();
  }

  /**
   * Abandons a pending subscription. Also deletes the stored address if the previous stream closed in the meantime and
   * left it behind.
   */
  #giveUp({ call, connectionId }: Subscription): void {
    this.#subscription = undefined;
    this.#around.streams.delete(connectionId);
    if (this.#stream === undefined) this.#around.book.forget(call.framework_id?.value ?? '', this.pid);
  }

  #leave({ connectionId, frameworkId }: Stream, overflow: boolean): void {
    this.#stream = undefined;
    this.#around.streams.delete(connectionId);
    this.#around.post({ kind: 'scheduler-closed', connectionId, overflow });
    this.#around.book.forget(frameworkId.value, this.pid);
  }

  #expectNoMore(): void {
    const id = this.#expected?.frameworkId;
    this.#expected = undefined;
    if (id !== undefined && id !== this.#stream?.frameworkId.value) this.#around.book.forget(id, this.pid);
  }

  #tellCore(event: (connectionId: ConnectionId) => MasterEvent): void {
    if (this.#stream !== undefined && !this.#isOver) this.#around.post(event(this.#stream.connectionId));
  }

  #end(): void {
    this.#isOver = true;
    this.#expectNoMore();
    this.#link.close();
    this.#around.onEnded(this);
  }
}
