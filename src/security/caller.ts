/**
 * The authenticated identity of a request, as used for authorization. The daemon determines it once, and handlers only
 * pass it on.
 */

/** Account access levels. Each includes the previous one, except `framework`, which is separate. */
export const ACCESS_LEVELS = ['view', 'deploy', 'operate', 'admin', 'framework'] as const;
export type AccessLevel = (typeof ACCESS_LEVELS)[number];

/** How a caller was authenticated. */
export type AuthenticationMethod =
  /** An anonymous caller. */
  | 'none'
  /** An access token of an account. */
  | 'token'
  /** A browser session: a cookie plus its key. */
  | 'session'
  /** A principal and its secret from --credentials. */
  | 'credentials'
  /** A ticket that a master signed for use at one agent, or for root on its own machine. */
  | 'ticket'
  /** A certificate of this cluster. */
  | 'certificate'
  /** An executor, identified by its token or by the container it connects from. */
  | 'executor';

/** The identity in an executor's token. */
export interface ExecutorClaims {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string;
}

export interface Caller {
  readonly proof: AuthenticationMethod;
  /** Undefined for anonymous callers, and for executors, which have `claims` instead. */
  readonly principal?: string | undefined;
  /** Undefined if the caller has no account; then only --acls apply. */
  readonly level?: AccessLevel | undefined;
  /** The roles and (in `runAs`) task users that the account is restricted to. Undefined means unrestricted. */
  readonly roles?: readonly string[] | undefined;
  readonly runAs?: readonly string[] | undefined;
  /** Further roles that the account may only view. `ALL_ROLES` stands for every role. */
  readonly viewRoles?: readonly string[] | undefined;
  /** Set for an account of level `view` whose request counts may fail releases. Users know it as level `ingress`. */
  readonly isIngress?: true | undefined;
  /** The token's id, for the audit log. Never the secret. */
  readonly credential?: string | undefined;
  readonly claims?: ExecutorClaims | undefined;
  /** Set for root on a master's admin socket. It is exempt from --acls, so operators cannot lock themselves out. */
  readonly isRoot?: true | undefined;
  /** When the credential expires, in Unix ms. Undefined if never or unknown. */
  readonly expiresAtMs?: number | undefined;
}

export type AccountRights = Pick<Caller, 'isIngress' | 'roles' | 'runAs' | 'viewRoles'> & {
  readonly level: AccessLevel;
};

/** Returns the level as users know it, for messages. Undefined if the caller has no account. */
export function levelNameOf({ isIngress, level }: Caller): string | undefined {
  return isIngress ? 'ingress' : level;
}

export const ALL_ROLES = '%';

/** Returns the roles that the account may view. Undefined means all. */
export function visibleRoles({ roles, viewRoles }: Caller): readonly string[] | undefined {
  if (roles === undefined || viewRoles === undefined) return roles;
  return viewRoles.includes(ALL_ROLES) ? undefined : [...roles, ...viewRoles];
}

/** Returns a string that is equal for callers with the same principal and rights. */
export function rightsKey({ level, principal, roles, runAs, viewRoles }: Caller): string {
  return JSON.stringify([principal, level, roles, runAs, viewRoles]);
}

export const ANONYMOUS_CALLER: Caller = { proof: 'none' };

/** The principal that owns the framework of apps and jobs, and its reservations and volumes. */
export const SERVICES_PRINCIPAL = 'mesoctl-services';

/** Identity of the services subprocess, for which its master issues tickets. It owns the store namespace `services`. */
export const SERVICES_CALLER: Caller = { proof: 'ticket', principal: SERVICES_PRINCIPAL, level: 'operate' };

/** Returns whether the caller is the services process. Only its master signs such a ticket; no account or credential can have its name. */
export function isServicesCaller({ principal, proof }: Caller): boolean {
  return proof === 'ticket' && principal === SERVICES_PRINCIPAL;
}

/** Whether the caller may run the built-in scheduler: the services process, an administrator, or a caller without an account. */
export function mayRunServices(caller: Caller): boolean {
  return (caller.level ?? 'admin') === 'admin' || caller.isRoot === true || isServicesCaller(caller);
}

/** The principal of the admin socket. */
export const ROOT_PRINCIPAL = 'root';
