/**
 * Manages the legacy scheduler drivers of one term by UPID. It routes incoming messages and the core's effects to their
 * sessions, and resumes the sessions of previously connected drivers after an election. See DESIGN.md.
 */
import type { Clock } from '../../../base/clock.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { CallDecoder } from '../../../http/large/call-decoder.js';
import { hostAndPort } from '../../../net/address.js';
import { NOBODY } from '../../../security/caller.js';
import { AuthenticateMessage } from '../../../wire/gen/internal.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { Complaints } from '../../libprocess/complaints.js';
import type { Incoming, PostOffice } from '../../libprocess/post-office.js';
import { Reminder } from '../../link/reminder.js';
import type { MasterView } from '../core/model/view.js';
import type { ConnectionId } from '../core/protocol.js';
import type { ShellEffect } from '../event-loop.js';
import type { LeaderState } from '../http/site.js';
import type { RecordBook } from '../registry/record-book.js';
import type { DriverAuthentication } from './authentication.js';
import { CoreCalls, type CoreCallsOptions } from './core-calls.js';
import { DriverBook } from './driver-book.js';
import { frameworkIdOf, type Order, READINGS, type Registration, type Said } from './from-driver.js';
import { Held } from './held.js';
import { readMessage } from './read-message.js';
import { DriverSession, type Origin, type SessionSurroundings } from './session.js';
import { frameworkError, takesEmptyPids } from './to-driver.js';
import { closedWay, type WaysIn } from './ways-in.js';

/**
 * Maximum wait for agents to re-register before resuming drivers. A KILL for a task on a missing agent is dropped, and
 * a resumed driver would not retry it.
 */
const AGENTS_WAIT_MS = 10_000;
const AGENTS_POLL_MS = 100;
/** Maximum number of unknown drivers per minute that are sent "Framework disconnected". */
const MAX_STRANGERS = 1_000;

/** The driver dependencies shared by all terms. */
export interface DriverParts extends Pick<CoreCallsOptions, 'auditor' | 'onInvalidCall'> {
  readonly postOffice: Pick<PostOffice, 'link'>;
  readonly records: Pick<RecordBook, 'all' | 'change' | 'get'>;
  readonly waysIn: WaysIn;
  hasOtherMasters(): boolean;
  /** Called for each attempt of a driver to authenticate. */
  onAuthenticate(): void;
}

export interface DriversOptions extends DriverParts, Pick<CoreCallsOptions, 'nextRequestId' | 'post'> {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly masterInfo: mesos.MasterInfo;
  readonly view: Pick<MasterView, 'frameworks' | 'recoveredAgents'>;
  readonly authentication: Pick<DriverAuthentication, keyof DriverAuthentication>;
  leader(): LeaderState;
  nextConnectionId(): ConnectionId;
}

export class Drivers {
  readonly #options: DriversOptions;
  readonly #around: SessionSurroundings;
  readonly #sessions = new Map<string, DriverSession>();
  readonly #decoder: CallDecoder;
  /** Messages received while there was no leader. */
  readonly #early: Held<Incoming>;
  readonly #strangers = new Set<string>();
  readonly #nextMinute: Reminder;
  #state: 'waiting' | 'leading' | 'closed' = 'waiting';
  #timer: NodeJS.Timeout | undefined;

  constructor(options: DriversOptions) {
    const { authentication, clock, logger, masterInfo, postOffice, post, nextConnectionId, view } = options;
    const complaints = new Complaints(logger, clock);
    this.#options = options;
    this.#decoder = new CallDecoder(logger);
    this.#early = new Held(clock);
    this.#nextMinute = new Reminder(clock);
    this.#around = {
      clock,
      masterInfo,
      masterPid: masterInfo.pid ?? '',
      postOffice,
      post,
      nextConnectionId,
      complaints,
      calls: new CoreCalls({ ...options, complaints }),
      book: new DriverBook(options.records, complaints),
      streams: new Map(),
      findFramework: (id) => view.frameworks.get(id),
      onEnded: ({ pid }) => {
        this.#sessions.delete(pid);
        authentication.forget(pid);
      },
    };
  }

  /** Starts serving drivers. Call it after the core has received the `elected` event. */
  begin(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'leading';
    this.#takeBack(this.#expectDrivers(), this.#options.clock.now().monotonicMs + AGENTS_WAIT_MS);
    // Drop buffered registrations: a driver retries a current one, and a stale one would do harm.
    for (const message of this.#early.takeAll())
      this.#read(message, (said) => {
        if (said.kind === 'call' || said.kind === 'deactivation') this.#order(message, said);
      });
  }

  /** Handles a message addressed to the libprocess process `master`. */
  receive(message: Incoming): void {
    if (this.#state === 'leading' && message.name === AuthenticateMessage.fullName) this.#options.onAuthenticate();
    if (this.#state === 'waiting') this.#hold(message);
    else if (this.#state === 'leading' && !this.#options.authentication.take(message))
      this.#read(message, (said) => {
        if (said.kind === 'registration') this.#register(message, said);
        else if (said.kind === 'mistake') this.#onMistake(message, said.error);
        else if (said.kind !== 'nothing') this.#order(message, said);
      });
  }

  /** Performs a core effect. Returns false if the effect is not for a driver. */
  perform(effect: ShellEffect): boolean {
    const { calls, streams } = this.#around;
    switch (effect.kind) {
      case 'respond': {
        const { requestId, outcome } = effect;
        return calls.settle(requestId, outcome.status, 'rejection' in outcome ? outcome.rejection : undefined);
      }
      case 'accept-stream':
        return calls.settle(effect.requestId, 200);
      case 'scheduler-event':
      case 'close-stream': {
        const session = streams.get(effect.connectionId);
        if (effect.kind === 'close-stream') session?.onClosed(effect.connectionId);
        else session?.onEvent(effect.connectionId, effect.event);
        return session !== undefined;
      }
      default:
        return false;
    }
  }

  close(): void {
    this.#state = 'closed';
    clearTimeout(this.#timer);
    for (const session of this.#sessions.values()) session.close();
    this.#around.book.close();
    this.#decoder.close();
    this.#options.authentication.close();
  }

  #hold(message: Incoming): void {
    const { complaints } = this.#around;
    const state = this.#options.leader();
    const driver = message.from;
    if (state.kind === 'following') {
      const leader = hostAndPort(state.leader.hostname, state.leader.port);
      const remedy = 'a driver that is given HOST:PORT does not look for the leader: use --zk and a zk:// address';
      complaints.tell({ driver, leader, remedy }, 'a driver calls, and this master does not lead');
    } else if (READINGS.has(message.name) && !this.#early.add(message, message.body.length))
      complaints.tell({ driver }, 'too many messages of drivers wait for a leader: more are dropped');
  }

  #read(message: Incoming, then: (said: Said) => void): void {
    readMessage(this.#decoder, message, (said) => {
      if (this.#state === 'closed') return;
      if (!isRejection(said)) {
        then(said);
        return;
      }
      const fields = { driver: message.from, message: message.name, reason: said.message };
      const isUnknown = said.code === 'unimplemented';
      this.#around.complaints.tell(fields, `a message of a driver is ${isUnknown ? 'unknown' : 'unreadable'}`);
    });
  }

  #register(message: Incoming, { call, force }: Registration): void {
    const { calls } = this.#around;
    const { from: pid, isEncrypted, remoteIp } = message;
    this.#options.authentication.identify(message, (who) => {
      if (this.#state === 'closed') return;
      const made = { pid, remoteIp, bytes: message.body.length, caller: isRejection(who) ? NOBODY : who, call };
      if (isRejection(who)) calls.audit(made, 401);
      const refusal = isRejection(who) ? who : calls.check(made);
      if (refusal !== undefined) {
        this.#turnAway(message, refusal.message);
        if (!this.#sessions.has(pid)) this.#options.authentication.forget(pid);
        return;
      }
      const session = this.#sessions.get(pid) ?? this.#open(pid, isEncrypted);
      // Drivers log a warning for each offer without a pid, so omit it only with multiple masters.
      const offerPid = this.#options.hasOtherMasters() && takesEmptyPids(message) ? '' : this.#around.masterPid;
      if (session.isEncrypted === isEncrypted) session.register({ ...made, force, offerPid });
    });
  }

  #onMistake(message: Incoming, error: string): void {
    if (!this.#sessions.has(message.from) || this.#options.authentication.senderOf(message) !== undefined)
      this.#turnAway(message, error);
  }

  #order(message: Incoming, order: Order): void {
    const session = this.#sessions.get(message.from);
    if (session === undefined) this.#answerStranger(message, order);
    else if (session.isEncrypted === message.isEncrypted) {
      const caller = this.#options.authentication.senderOf(message);
      if (isRejection(caller)) session.stopOffers();
      else if (caller !== undefined)
        session.order(order, { caller, remoteIp: message.remoteIp, bytes: message.body.length });
    }
  }

  /**
   * Sends an error to a driver without a session. It would consider itself connected forever; the error aborts it so
   * that it gets restarted.
   */
  #answerStranger(message: Incoming, order: Order): void {
    const frameworkId = frameworkIdOf(order);
    const fields = { driver: message.from, frameworkId };
    // These are the final messages of a driver that is shutting down anyway.
    if (order.kind === 'deactivation' || order.call.type === 'TEARDOWN' || order.call.type === 'ACKNOWLEDGE') return;
    if (this.#nextMinute.isDue()) this.#strangers.clear();
    if (this.#around.findFramework(frameworkId)?.connected === true)
      this.#around.complaints.tell(fields, 'a driver speaks for a framework that is not its own');
    else if (!this.#strangers.has(message.from) && this.#strangers.size < MAX_STRANGERS) {
      this.#strangers.add(message.from);
      this.#turnAway(message, 'Framework disconnected');
    }
  }

  #turnAway({ from: to, isEncrypted }: Incoming, reason: string): void {
    const { complaints, masterPid: from, postOffice } = this.#around;
    complaints.tell({ driver: to, reason }, 'a driver is turned away');
    const { name, body } = frameworkError(reason);
    const link = postOffice.link({ from, to, isEncrypted, onExited: () => undefined });
    link.send(name, body);
    link.close();
  }

  #open(pid: string, isEncrypted: boolean): DriverSession {
    const session = new DriverSession(this.#around, pid, isEncrypted);
    this.#sessions.set(pid, session);
    return session;
  }

  #expectDrivers(): ReadonlyMap<DriverSession, Origin> {
    const { book, complaints, findFramework, masterPid } = this.#around;
    const expected = new Map<DriverSession, Origin>();
    for (const [frameworkId, stored] of book.all()) {
      const { pid, encrypted = false } = stored;
      if (findFramework(frameworkId) === undefined || this.#sessions.has(pid)) {
        book.forget(frameworkId, pid);
        continue;
      }
      // The driver ignores other masters, so it would never answer our offers. If it can discover the leader, it will
      // register.
      if (stored.master_pid !== masterPid) continue;
      const who = closedWay(this.#options.waysIn, stored) ?? this.#options.authentication.recall(stored);
      if (isRejection(who)) {
        complaints.tell({ driver: pid, frameworkId, reason: who.message }, 'a driver is not taken back');
        book.forget(frameworkId, pid);
        continue;
      }
      const session = this.#open(pid, encrypted);
      session.expect(frameworkId);
      expected.set(session, { caller: who, remoteIp: stored.remote_ip, bytes: 0 });
    }
    return expected;
  }

  /** Resumes the expected drivers once all agents have re-registered, or at the deadline. */
  #takeBack(expected: ReadonlyMap<DriverSession, Origin>, deadlineMs: number): void {
    const { clock, view } = this.#options;
    if (expected.size > 0 && view.recoveredAgents.size > 0 && clock.now().monotonicMs < deadlineMs)
      this.#timer = setTimeout(() => this.#takeBack(expected, deadlineMs), AGENTS_POLL_MS);
    else for (const [session, origin] of expected) session.takeBack(origin);
  }
}
