/** The credentials that a client presents to masters and agents, and the CAs with which it verifies them. */
import type { TlsTrustConfig } from '../net/trust.js';
import type { NodeRole } from '../security/identity.js';
import { MasterRelay } from './master-relay.js';

/** How a client verifies the cluster, and authenticates to it. */
export interface Access {
  /**
   * The cluster's CA certificates, in PEM. If set, connections use TLS and accept only nodes signed by these CAs,
   * regardless of host name. Undefined means plain HTTP. Read for every connection, so a getter can follow a CA
   * rotation.
   */
  readonly authorities?: readonly string[] | undefined;
  /** Returns the current value of the `Authorization` header, or undefined to send none. */
  readonly authorization?: (() => string | undefined) | undefined;
  /** Awaited before each request, to refresh a short-lived credential that `authorization` returns. */
  readonly refresh?: (() => Promise<void>) | undefined;
  /**
   * Renews the credential after a server rejects the value `refused` with 401. Resolves to true if `authorization` now
   * has a different value to try. Never rejects.
   */
  readonly renew?: ((refused: string | undefined) => Promise<boolean>) | undefined;
  /** Lets the clients that share this access reach the cluster's other addresses through a master. */
  readonly relay?: MasterRelay | undefined;
}

/** An `Access` with the TLS verification settings for one node role (master or agent). */
export interface NodeAccess extends Access {
  /** How the server's certificate is verified. Undefined means plain HTTP. */
  readonly trust: TlsTrustConfig | undefined;
  readonly role?: NodeRole | undefined;
}

/** Binds `access` to the role that the server's certificate must have. */
export function accessForRole(role: NodeRole, access: Access | undefined): NodeAccess | undefined {
  if (access === undefined) return undefined;
  const trust = access.authorities && {
    role,
    get authorities() {
      return access.authorities;
    },
  };
  return Object.assign(setRelay(access, access.relay), { role, trust });
}

/** Returns `access` with a relay, which it keeps if it has one. An unsecured cluster gets an access without credentials. */
export function withRelay(access: Access | undefined): Access {
  return access?.relay === undefined ? setRelay(access ?? {}, new MasterRelay()) : access;
}

/** Returns a view of `access` with another relay. A plain copy would not follow a CA rotation. */
function setRelay(access: Access, relay: MasterRelay | undefined): Access {
  return {
    relay,
    get authorities() {
      return access.authorities;
    },
    authorization: access.authorization && (() => access.authorization?.()),
    refresh: access.refresh && (() => access.refresh?.() ?? Promise.resolve()),
    renew: access.renew && ((refused) => access.renew?.(refused) ?? Promise.resolve(false)),
  };
}

/** Returns the `Authorization` header value for an access token (`mct_...`) or a ticket. */
export function bearer(token: string): string {
  return `Bearer ${token}`;
}

/** Returns the HTTP Basic `Authorization` header value for a Mesos principal and secret. */
export function basic(principal: string, secret: string): string {
  return `Basic ${Buffer.from(`${principal}:${secret}`).toString('base64')}`;
}

/** Returns the credential that a relay must pass on to an agent. Undefined if the access is for masters. */
export function agentAuthorizationOf(access: NodeAccess | undefined): string | undefined {
  return access?.role === 'agent' ? access.authorization?.() : undefined;
}

export function authorizationHeader(access: Access | undefined): Readonly<Record<string, string>> {
  const value = access?.authorization?.();
  return value === undefined ? {} : { Authorization: value };
}
