/**
 * Closes streams whose caller's permissions were revoked or changed. Credentials are revalidated whenever the master
 * reports an account change, and once a second to detect expired tokens.
 */

import { AuthenticationFailure, type AuthenticationOutcome } from '../../http/auth/authenticator.js';
import type { Exchange } from '../../http/exchange.js';
import type { StreamWriter } from '../../http/stream-writer.js';
import { type Caller, isServicesCaller, rightsKey } from '../../security/caller.js';
import type { AccessControl, RequestCredentials } from './access-control.js';

const REVIEW_MS = 1_000;

/** A stream or long poll, which can be closed when its caller loses access. */
type Revocable = Pick<StreamWriter, 'destroy' | 'isClosed'>;

interface Reader extends RequestCredentials {
  readonly caller: Caller;
  readonly onRejected: (() => void) | undefined;
}

export class StreamRevocation {
  readonly #control: AccessControl;
  readonly #readers = new Map<Revocable, Reader>();
  #timer: NodeJS.Timeout | undefined;
  #reviewsRunning = 0;

  constructor(control: AccessControl) {
    this.#control = control;
    control.onAccountsChanged?.(() => void this.#review());
  }

  /**
   * Revalidates the stream's credentials until it closes. Skips callers without an account, whose access cannot be
   * revoked. `onRejected` is called before the stream is closed, unless the credentials merely could not be verified.
   */
  watch(exchange: Exchange, writer: Revocable, onRejected?: () => void): void {
    const { caller, remoteIp } = exchange;
    if (caller.level === undefined || caller.isRoot === true || isServicesCaller(caller)) return;
    this.#readers.set(writer, { authorization: exchange.header('authorization'), caller, onRejected, remoteIp });
    this.#timer ??= setInterval(() => this.#reviewsRunning === 0 && void this.#review(), REVIEW_MS).unref();
  }

  async #review(): Promise<void> {
    for (const writer of this.#readers.keys()) if (writer.isClosed) this.#readers.delete(writer);
    if (this.#readers.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
      return;
    }
    const answers = new Map<string | undefined, AuthenticationOutcome | Promise<AuthenticationOutcome>>();
    const reviews = Array.from(this.#readers, async ([writer, reader]) => {
      const answer = answers.get(reader.authorization) ?? this.#control.authenticate(reader);
      answers.set(reader.authorization, answer);
      const outcome = await answer;
      if (hasSamePermissions(reader.caller, outcome)) return;
      if (!(outcome instanceof AuthenticationFailure) || outcome.rejection.code !== 'unavailable')
        reader.onRejected?.();
      // Queued events are dropped with the connection.
      writer.destroy();
    });
    this.#reviewsRunning += 1;
    await Promise.all(reviews);
    this.#reviewsRunning -= 1;
  }
}

function hasSamePermissions(before: Caller, now: AuthenticationOutcome): boolean {
  return !(now instanceof AuthenticationFailure) && rightsKey(before) === rightsKey(now);
}
