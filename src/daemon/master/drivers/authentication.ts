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
import { type Caller, NOBODY } from '../../../security/caller.js';
import type { CramAnswer } from '../../../security/tokens/cram-md5.js';
import type { StoredDriver } from '../../../wire/gen/mesoctl-registry.js';
import { Complaints } from '../../libprocess/complaints.js';
import type { Incoming, PostOffice } from '../../libprocess/post-office.js';
import { parseUpid } from '../../libprocess/upid.js';
import type { Doorman } from '../callers/doorman.js';
import { SaslExchanges } from './sasl.js';

/** How long an unused authentication stays valid. Drivers register immediately, and retry within a minute. */
const PROOF_MS = 300_000;
const MAX_PROOFS = 10_000;

export interface DriverAuthenticationOptions {
  readonly doorman: Pick<Doorman, 'checkAnswer' | 'clock' | 'driverMode' | 'openClients' | 'recognize'>;
  readonly postOffice: Pick<PostOffice, 'link'>;
  readonly masterPid: string;
  readonly logger: Logger;
}

/** An authenticated identity, and the address and connection from which its messages must come. */
interface Voice extends Pick<Incoming, 'isEncrypted' | 'remoteIp'> {
  readonly caller: Parameters<Doorman['recognize']>[0];
  readonly connection: Incoming['connection'] | undefined;
}

interface Proof extends Voice {
  readonly untilMs: number;
}

/** The authentication state of drivers. Each term has one instance, which is used only while this master leads. */
export class DriverAuthentication {
  readonly #doorman: DriverAuthenticationOptions['doorman'];
  readonly #complaints: Complaints;
  readonly #sasl: SaslExchanges;
  /** Successful authentications that no registration has used yet, by UPID, oldest first. */
  readonly #proofs = new Map<string, Proof>();
  /** Identities of registered drivers by UPID. Those restored from an earlier term have no connection. */
  readonly #voices = new Map<string, Voice>();
  /** The latest registration of each UPID that is waiting for its SASL exchange to finish. */
  readonly #waiting = new Map<string, () => void>();

  constructor({ doorman, logger, masterPid, postOffice }: DriverAuthenticationOptions) {
    this.#doorman = doorman;
    this.#complaints = new Complaints(logger, doorman.clock);
    this.#sasl = new SaslExchanges({
      postOffice,
      pid: masterPid,
      judge: (answer, remoteIp) => this.#judge(answer, remoteIp),
      onEnded: (pid, outcome, last) => this.#onExchange(pid, outcome, last),
    });
  }

  /** Handles the message if it belongs to SASL, and returns whether it did. */
  take(message: Incoming): boolean {
    return this.#sasl.take(message);
  }

  /**
   * Determines the caller of a registration. `then` may be called later or never. A rejection should be sent to the
   * driver.
   */
  identify(message: Incoming, then: (who: Caller | Rejection) => void): void {
    const { from: pid, connection, isEncrypted: encrypted, remoteIp } = message;
    if (!this.#spendProof(message)) {
      if (!this.#checkVoice(message)) return;
      if (this.#sasl.isUnderWay(pid)) {
        this.#waiting.set(pid, () => this.identify(message, then));
        return;
      }
    }
    const voice = this.#voices.get(pid);
    // A driver restored from an earlier term must authenticate again to register, as all drivers do.
    const who = voice?.connection === undefined ? this.#nobodyAt(pid) : this.#doorman.recognize(voice.caller);
    if (!isRejection(who)) {
      const authenticated = who.proof !== 'none';
      this.#doorman.openClients?.note({ remoteIp, what: 'scheduler driver', connection, encrypted, authenticated });
      if (!authenticated) this.#voices.delete(pid);
    }
    then(who);
  }

  /**
   * Restores and revalidates the identity of a driver from an earlier term. On a rejection, its session is not resumed.
   */
  recall({ credential, encrypted = false, pid, principal, proof, remote_ip }: StoredDriver): Caller | Rejection {
    if (proof !== 'credentials' && proof !== 'token') return this.#nobodyAt(pid);
    const caller = { proof, principal, credential } as const;
    const who = this.#doorman.recognize(caller);
    if (!isRejection(who))
      this.#voices.set(pid, { caller, remoteIp: remote_ip, isEncrypted: encrypted, connection: undefined });
    return who;
  }

  /**
   * Returns the caller of a non-registration message from a UPID with a session. Returns undefined if the UPID is
   * spoofed.
   */
  senderOf(message: Incoming): Caller | Rejection | undefined {
    const voice = this.#voices.get(message.from);
    if (!this.#checkVoice(message)) return undefined;
    const who = voice === undefined ? this.#nobodyAt(message.from) : this.#doorman.recognize(voice.caller);
    if (isRejection(who))
      this.#complaints.tell(
        { driver: message.from, reason: who.message },
        'a driver counts no more: its calls are dropped',
      );
    return who;
  }

  /** Deletes the identity of a driver that has no session. */
  forget(pid: string): void {
    this.#voices.delete(pid);
  }

  close(): void {
    this.#sasl.close();
  }

  #judge(answer: CramAnswer, remoteIp: string): Caller | Rejection {
    const { driverMode } = this.#doorman;
    const fields = { principal: answer.principal, remoteIp };
    if (driverMode === 'ignored') {
      this.#complaints.tell(fields, 'a driver shows a secret, and is let in unchecked: this master knows none');
      return NOBODY;
    }
    const who = this.#doorman.checkAnswer(answer, remoteIp);
    if (!isRejection(who)) return who;
    if (driverMode !== 'counted' || who.code !== 'unauthenticated')
      return reject(who.code, `${who.message} (principal '${answer.principal}')`);
    this.#complaints.tell({ ...fields, reason: who.message }, 'a driver shows a wrong secret, and is nobody');
    return NOBODY;
  }

  #onExchange(pid: string, outcome: Caller | Rejection, last: Incoming): void {
    const { isEncrypted, remoteIp } = last;
    if (isRejection(outcome))
      this.#complaints.tell({ driver: pid, reason: outcome.message }, 'a driver is not authenticated');
    else if (outcome.proof !== 'none') {
      const untilMs = this.#nowMs + PROOF_MS;
      // libmesos runs the authenticatee and the scheduler on one port and connection. mesos-go uses two.
      const connection = parseUpid(last.from)?.port === parseUpid(pid)?.port ? last.connection : undefined;
      this.#proofs.delete(pid);
      this.#proofs.set(pid, { caller: outcome, remoteIp, isEncrypted, connection, untilMs });
      if (this.#proofs.size > MAX_PROOFS) this.#proofs.delete(this.#proofs.keys().next().value as string);
    }
    const goOn = this.#waiting.get(pid);
    this.#waiting.delete(pid);
    goOn?.();
  }

  /**
   * Consumes a pending authentication and binds the driver to this connection. A different principal cannot take over a
   * UPID this way.
   */
  #spendProof(message: Incoming): boolean {
    const { from: pid, connection } = message;
    const [proof, voice] = [this.#proofs.get(pid), this.#voices.get(pid)];
    if (proof === undefined || this.#nowMs >= proof.untilMs || !isHeardIn(proof, message)) return false;
    if (voice !== undefined && voice.caller.principal !== proof.caller.principal && !isHeardIn(voice, message))
      return false;
    this.#proofs.delete(pid);
    this.#voices.set(pid, { ...proof, connection });
    return true;
  }

  #checkVoice(message: Incoming): boolean {
    const voice = this.#voices.get(message.from);
    if (voice === undefined || isHeardIn(voice, message)) return true;
    const fields = { driver: message.from, remoteIp: message.remoteIp, message: message.name };
    this.#complaints.tell(fields, 'somebody else speaks in the name of a driver');
    return false;
  }

  #nobodyAt(pid: string): Caller | Rejection {
    return this.#doorman.driverMode === 'demanded'
      ? reject('unauthenticated', `Framework at ${pid} is not authenticated`)
      : NOBODY;
  }

  get #nowMs(): number {
    return this.#doorman.clock.now().monotonicMs;
  }
}

/**
 * Returns whether a message comes from the expected source. Once the original connection closes, any other is accepted,
 * because libmesos then opens one per message.
 */
function isHeardIn({ connection, isEncrypted, remoteIp }: Voice, message: Incoming): boolean {
  const isElsewhere = connection !== undefined && connection !== message.connection && !connection.destroyed;
  return remoteIp === message.remoteIp && isEncrypted === message.isEncrypted && !isElsewhere;
}
