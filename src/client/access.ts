/** What a client shows to masters and agents that want to know who asks, and by what it knows them. */
import type { Trust } from '../net/trust.js';
import type { NodeRole } from '../security/identity.js';

export interface Access {
  /**
   * Certificates, in PEM, of the authorities that sign for the nodes of a cluster. Connections are encrypted then, and lead to such nodes
   * only, whatever their hosts are called. undefined: plain HTTP. Read for every connection, so that a property with a getter can follow a change of
   * the authority.
   */
  readonly authorities?: readonly string[] | undefined;
  /** The value of the header `Authorization` at this moment; undefined: none. */
  readonly authorization?: (() => string | undefined) | undefined;
  /** Awaited before a request: gets what `authorization` is to say, where that does not last. */
  readonly refresh?: (() => Promise<void>) | undefined;
  /** Called with the value that a server answered with 401. Resolves to true if `authorization` now has another value to try. Never rejects. */
  readonly renew?: ((refused: string | undefined) => Promise<boolean>) | undefined;
}

/** The same to one kind of node. */
export interface AccessTo extends Access {
  /** undefined: plain HTTP. */
  readonly trust: Trust | undefined;
}

/** `access` as such a node is reached by it; undefined where there is none. */
export function accessTo(role: NodeRole, access: Access | undefined): AccessTo | undefined {
  if (access === undefined) return undefined;
  const trust = access.authorities && {
    role,
    get authorities() {
      return access.authorities;
    },
  };
  return {
    trust,
    get authorities() {
      return access.authorities;
    },
    authorization: () => access.authorization?.(),
    refresh: access.refresh && (() => access.refresh?.() ?? Promise.resolve()),
    renew: access.renew && ((refused) => access.renew?.(refused) ?? Promise.resolve(false)),
  };
}

/** With an access token, `mct_...`, or a ticket. */
export function bearer(token: string): string {
  return `Bearer ${token}`;
}

/** With a principal and its secret, as Mesos has it. */
export function basic(principal: string, secret: string): string {
  return `Basic ${Buffer.from(`${principal}:${secret}`).toString('base64')}`;
}

export function authorizationHeader(access: Access | undefined): Readonly<Record<string, string>> {
  const value = access?.authorization?.();
  return value === undefined ? {} : { Authorization: value };
}
