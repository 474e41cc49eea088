/**
 * Interface through which the rest of the master verifies credentials against the accounts of a secured cluster. Reads
 * are served from memory on every master. Writes require the leader and resolve once they are durable on a quorum.
 *
 * Unless stated otherwise, rejections have the code `unauthenticated`. Their messages never contain a secret.
 */
import type { Rejection } from '../../../base/rejection.js';
import type { Caller } from '../../../security/caller.js';
import type { NodeRole } from '../../../security/identity.js';
import type { CramResponse } from '../../../security/tokens/cram-md5.js';

/** The rights granted by one use of a join token. */
export interface JoinGrant {
  /** Id of the token, never its secret. */
  readonly credential: string;
  /** AgentID that this node may take over from the node that registered it. */
  readonly replacesAgent: string | undefined;
}

/**
 * A browser session. Cookies are sent to every port of a host, so the cookie is valid only together with the key, which
 * only the page holds.
 */
export interface BrowserSessionSecrets {
  /** The value of the session cookie. */
  readonly secret: string;
  readonly key: string;
  readonly expiresAtMs: number;
}

/** Verifies tokens, passwords and sessions. Times are Unix milliseconds. */
export interface Accounts {
  /** Verifies an access token as presented by the client. Session secrets are rejected. */
  checkToken(text: string, nowMs: number): Caller | Rejection;
  /** Verifies a legacy driver's CRAM-MD5 response against the user's driver tokens. */
  checkCramResponse(answer: CramResponse, nowMs: number): Caller | Rejection;
  /** Returns the current identity and rights of a caller that authenticated earlier with the token `tokenId`. */
  recognize(tokenId: string, nowMs: number): Caller | Rejection;
  /**
   * Verifies a password at login. Returns `unavailable` if too many checks are queued. The caller must rate-limit
   * attempts.
   */
  checkPassword(user: string, password: string): Promise<Caller | Rejection>;
  /**
   * Opens a session for `user`, the principal returned by `checkToken` or `checkPassword`. `token` is the id of the
   * access token used to log in, which the session cannot outlive. Returns `conflict` if the token limit is reached.
   */
  openSession(user: string, token?: string): Promise<BrowserSessionSecrets | Rejection>;
  checkSession(secret: string, key: string, nowMs: number): Caller | Rejection;
  /** Deletes a session. Does nothing if it no longer exists. */
  closeSession(secret: string): Promise<void>;
  /**
   * Consumes one use of a join token. Returns `forbidden` if the token is expired, used up, unknown, or meant for the
   * other node role.
   */
  useJoinToken(text: string, role: NodeRole): Promise<JoinGrant | Rejection>;
}
