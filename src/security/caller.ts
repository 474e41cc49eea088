/** Who makes a request, as rules see it. Found once for each request, in one place (daemon/http); handlers only hand it on. */

/** Of accounts; each may what the one before it may, but `framework`, which stands beside them. */
export const LEVELS = ['view', 'operate', 'admin', 'framework'] as const;
export type Level = (typeof LEVELS)[number];

/** How somebody proved who they are. */
export type Proof =
  /** They did not. */
  | 'none'
  /** An access token of an account. */
  | 'token'
  /** A cookie and its key: a browser. */
  | 'session'
  /** A principal and its secret from --credentials. */
  | 'credentials'
  /** Signed by a master for one agent, or for its own machine's root. */
  | 'ticket'
  /** A certificate of this cluster. */
  | 'certificate'
  /** An executor, by its token or by the container that it calls from. */
  | 'executor';

/** What an executor's token says of it. */
export interface ExecutorClaims {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string;
}

export interface Caller {
  readonly proof: Proof;
  /** undefined: nobody known, or an executor, who has claims instead. */
  readonly principal?: string | undefined;
  /** undefined: no account of the cluster; then --acls alone decide. */
  readonly level?: Level | undefined;
  /** What the account is bound to; undefined: any. */
  readonly roles?: readonly string[] | undefined;
  readonly runAs?: readonly string[] | undefined;
  /** Id of the token, never its secret; for the audit log. */
  readonly credential?: string | undefined;
  readonly claims?: ExecutorClaims | undefined;
  /** Root of a master's machine, by its admin socket: --acls do not bind it, so nobody can lock themselves out. */
  readonly isRoot?: true | undefined;
  /** When what they showed counts no more; undefined: never, or not known. Unix ms. */
  readonly expiresAtMs?: number | undefined;
}

export const NOBODY: Caller = { proof: 'none' };

/** The principal that owns the framework of apps and jobs, and its reservations and volumes. */
export const SERVICES_PRINCIPAL = 'mesoctl-services';

/** The process of apps and jobs beside a master, which gives it tickets in this name. The namespace `services` of the store is its own. */
export const SERVICES: Caller = { proof: 'ticket', principal: SERVICES_PRINCIPAL, level: 'operate' };

/** Returns whether the caller is the services process. Only its master signs such a ticket; no account or credential can have its name. */
export function isServices({ principal, proof }: Caller): boolean {
  return proof === 'ticket' && principal === SERVICES_PRINCIPAL;
}

/** The principal of the admin socket. */
export const ROOT_PRINCIPAL = 'root';
