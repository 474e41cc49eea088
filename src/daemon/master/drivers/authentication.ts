/**
 * Authenticates legacy scheduler drivers. A driver authenticates once before it registers, and later messages carry
 * only its UPID, which is public in /state. They are therefore accepted only from the same IP address, and only on the
 * registration's connection while that is open.
 *
 * Invariants:
 * - One authentication lets one process register, until its session closes.
 * - The account's rights are looked up for every message.
 * - A message with a spoofed UPID gets no reply, because an error would abort the real driver.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { ANONYMOUS_CALLER, type Caller } from '../../../security/caller.js';
import type { CramResponse } from '../../../security/tokens/cram-md5.js';
import type { StoredDriver } from '../../../wire/gen/mesoctl-registry.js';
import { DriverRejectionLog } from '../../libprocess/rejection-log.js';
import type { IncomingDriverMessage, LibprocessTransport } from '../../libprocess/transport.js';
import { parseUpid } from '../../libprocess/upid.js';
import type { MasterAuthenticator } from '../auth/master-authenticator.js';
import { SaslExchanges } from './sasl.js';

/** How long an unused authentication stays valid. Drivers register immediately, and retry within a minute. */
const AUTHENTICATION_TTL_MS = 300_000;
const MAX_UNUSED_AUTHENTICATIONS = 10_000;

export interface DriverAuthenticationOptions {
  readonly masterAuthenticator: Pick<
    MasterAuthenticator,
    'checkCramResponse' | 'clock' | 'driverMode' | 'openClients' | 'recognize'
  >;
  readonly transport: Pick<LibprocessTransport, 'link'>;
  readonly masterPid: string;
  readonly logger: Logger;
}

/** An authenticated identity, and the address and connection from which its messages must come. */
interface Sender extends Pick<IncomingDriverMessage, 'isEncrypted' | 'remoteIp'> {
  readonly caller: Parameters<MasterAuthenticator['recognize']>[0];
  readonly connection: IncomingDriverMessage['connection'] | undefined;
}

interface PendingAuthentication extends Sender {
  readonly untilMs: number;
}

/** The authentication state of drivers. Each term has one instance, which is used only while this master leads. */
export class DriverAuthentication {
  readonly #authenticator: DriverAuthenticationOptions['masterAuthenticator'];
  readonly #warnings: DriverRejectionLog;
  readonly #sasl: SaslExchanges;
  /** Successful authentications that no registration has used yet, by UPID, oldest first. */
  readonly #unusedAuthentications = new Map<string, PendingAuthentication>();
  /** Identities of registered drivers by UPID. Those restored from an earlier term have no connection. */
  readonly #senders = new Map<string, Sender>();
  /** The latest registration of each UPID that is waiting for its SASL exchange to finish. */
  readonly #waiting = new Map<string, () => void>();

  constructor({ masterAuthenticator, logger, masterPid, transport }: DriverAuthenticationOptions) {
    this.#authenticator = masterAuthenticator;
    this.#warnings = new DriverRejectionLog(logger, masterAuthenticator.clock);
    this.#sasl = new SaslExchanges({
      transport,
      pid: masterPid,
      verify: (answer, remoteIp) => this.#verify(answer, remoteIp),
      onEnded: (pid, outcome, last) => this.#onExchange(pid, outcome, last),
    });
  }

  /** Handles the message if it belongs to SASL, and returns whether it did. */
  take(message: IncomingDriverMessage): boolean {
    return this.#sasl.take(message);
  }

  /**
   * Determines the caller of a registration. `then` may be called later or never. A rejection should be sent to the
   * driver.
   */
  identify(message: IncomingDriverMessage, then: (identity: Caller | Rejection) => void): void {
    const { from: pid, connection, isEncrypted: encrypted, remoteIp } = message;
    if (!this.#consumeAuthentication(message)) {
      if (!this.#checkSender(message)) return;
      if (this.#sasl.isInProgress(pid)) {
        this.#waiting.set(pid, () => this.identify(message, then));
        return;
      }
    }
    const sender = this.#senders.get(pid);
    // A driver restored from an earlier term must authenticate again to register, as all drivers do.
    const identity =
      sender?.connection === undefined ? this.#anonymousCaller(pid) : this.#authenticator.recognize(sender.caller);
    if (!isRejection(identity)) {
      const authenticated = identity.proof !== 'none';
      this.#authenticator.openClients?.note({
        remoteIp,
        what: 'scheduler driver',
        connection,
        encrypted,
        authenticated,
      });
      if (!authenticated) this.#senders.delete(pid);
    }
    then(identity);
  }

  /**
   * Restores and revalidates the identity of a driver from an earlier term. On a rejection, its session is not resumed.
   */
  restore({ credential, encrypted = false, pid, principal, proof, remote_ip }: StoredDriver): Caller | Rejection {
    if (proof !== 'credentials' && proof !== 'token') return this.#anonymousCaller(pid);
    const caller = { proof, principal, credential } as const;
    const identity = this.#authenticator.recognize(caller);
    if (!isRejection(identity))
      this.#senders.set(pid, { caller, remoteIp: remote_ip, isEncrypted: encrypted, connection: undefined });
    return identity;
  }

  /**
   * Returns the caller of a non-registration message from a UPID with a session. Returns undefined if the UPID is
   * spoofed.
   */
  senderOf(message: IncomingDriverMessage): Caller | Rejection | undefined {
    const sender = this.#senders.get(message.from);
    if (!this.#checkSender(message)) return undefined;
    const identity =
      sender === undefined ? this.#anonymousCaller(message.from) : this.#authenticator.recognize(sender.caller);
    if (isRejection(identity))
      this.#warnings.log(
        { driver: message.from, reason: identity.message },
        'driver credentials are no longer valid; dropping its calls',
      );
    return identity;
  }

  listTokenIds(): string[] {
    return [...this.#senders.values()].flatMap(({ caller }) => caller.credential ?? []);
  }

  /** Deletes the identity of a driver that has no session. */
  forget(pid: string): void {
    this.#senders.delete(pid);
  }

  close(): void {
    this.#sasl.close();
  }

  #verify(answer: CramResponse, remoteIp: string): Caller | Rejection {
    const { driverMode } = this.#authenticator;
    const fields = { principal: answer.principal, remoteIp };
    if (driverMode === 'ignored') {
      this.#warnings.log(fields, 'accepting a driver without verifying its secret: no credentials are configured');
      return ANONYMOUS_CALLER;
    }
    const identity = this.#authenticator.checkCramResponse(answer, remoteIp);
    if (!isRejection(identity)) return identity;
    if (driverMode !== 'optional' || identity.code !== 'unauthenticated')
      return reject(identity.code, `${identity.message} (principal '${answer.principal}')`);
    this.#warnings.log(
      { ...fields, reason: identity.message },
      'driver presented an invalid secret; treating it as anonymous',
    );
    return ANONYMOUS_CALLER;
  }

  #onExchange(pid: string, outcome: Caller | Rejection, last: IncomingDriverMessage): void {
    const { isEncrypted, remoteIp } = last;
    if (isRejection(outcome))
      this.#warnings.log({ driver: pid, reason: outcome.message }, 'driver authentication failed');
    else if (outcome.proof !== 'none') {
      const untilMs = this.#nowMs + AUTHENTICATION_TTL_MS;
      // libmesos runs the authenticatee and the scheduler on one port and connection. mesos-go uses two.
      const connection = parseUpid(last.from)?.port === parseUpid(pid)?.port ? last.connection : undefined;
      this.#unusedAuthentications.delete(pid);
      this.#unusedAuthentications.set(pid, { caller: outcome, remoteIp, isEncrypted, connection, untilMs });
      if (this.#unusedAuthentications.size > MAX_UNUSED_AUTHENTICATIONS)
        this.#unusedAuthentications.delete(this.#unusedAuthentications.keys().next().value as string);
    }
    const resume = this.#waiting.get(pid);
    this.#waiting.delete(pid);
    resume?.();
  }

  /**
   * Consumes a pending authentication and binds the driver to this connection. A different principal cannot take over a
   * UPID this way.
   */
  #consumeAuthentication(message: IncomingDriverMessage): boolean {
    const { from: pid, connection } = message;
    const [proof, sender] = [this.#unusedAuthentications.get(pid), this.#senders.get(pid)];
    if (proof === undefined || this.#nowMs >= proof.untilMs || !isSourceOf(proof, message)) return false;
    if (sender !== undefined && sender.caller.principal !== proof.caller.principal && !isSourceOf(sender, message))
      return false;
    this.#unusedAuthentications.delete(pid);
    this.#senders.set(pid, { ...proof, connection });
    return true;
  }

  #checkSender(message: IncomingDriverMessage): boolean {
    const sender = this.#senders.get(message.from);
    if (sender === undefined || isSourceOf(sender, message)) return true;
    const fields = { driver: message.from, remoteIp: message.remoteIp, message: message.name };
    this.#warnings.log(fields, 'dropping message: the sender is not the authenticated driver');
    return false;
  }

  #anonymousCaller(pid: string): Caller | Rejection {
    return this.#authenticator.driverMode === 'required'
      ? reject('unauthenticated', `Framework at ${pid} is not authenticated`)
      : ANONYMOUS_CALLER;
  }

  get #nowMs(): number {
    return this.#authenticator.clock.now().monotonicMs;
  }
}

/**
 * Returns whether a message comes from the expected source. Once the original connection closes, any other is accepted,
 * because libmesos then opens one per message.
 */
function isSourceOf({ connection, isEncrypted, remoteIp }: Sender, message: IncomingDriverMessage): boolean {
  const isElsewhere = connection !== undefined && connection !== message.connection && !connection.destroyed;
  return remoteIp === message.remoteIp && isEncrypted === message.isEncrypted && !isElsewhere;
}
