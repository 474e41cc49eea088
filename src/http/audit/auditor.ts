/**
 * Selects and formats audit log entries: changes, logins, denied requests, commands run in containers and file reads.
 * Other reads are not logged. See docs/reference/permissions.md#the-audit-log.
 *
 * Invariants: no entry contains a secret, because only a call's identifying fields are logged. Denials of anonymous
 * clients are rate-limited per address, so they cannot flood the log.
 */
import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../base/clock.js';
import type { Caller } from '../../security/caller.js';
import type { RequiredPermission } from '../auth/access.js';
import { LoginRateLimiter } from '../auth/login-rate-limiter.js';
import { extractAuditObjectName } from './audit-object.js';

export interface AuditLine {
  readonly event: 'call' | 'request' | 'login' | 'logout' | 'join' | 'refused' | 'preemption';
  /** The call type, or the HTTP method and path. */
  readonly action: string;
  readonly object?: string | undefined;
  /** The version of the secret that was set, revealed or deleted. */
  readonly version?: number | undefined;
  /** The roles of a secret after it was set. */
  readonly roles?: readonly string[] | undefined;
  /** Whether SET_PREEMPTIBLE set or removed the mark. */
  readonly preemptible?: boolean | undefined;
  /** The framework of a preempted task, and the work that it was preempted for. */
  readonly framework_id?: string | undefined;
  readonly claimant?: string | undefined;
  /** For a CI login, the job's repository, or else the subject of its token. */
  readonly repository?: string | undefined;
  readonly run?: string | undefined;
  /** Why a single sign-on login failed or was ended. */
  readonly reason?: string | undefined;
  readonly dry_run?: true | undefined;
  /** The X-Forwarded-For header of a request to the services port. A client can forge it. */
  readonly forwarded_for?: string | undefined;
}

export interface AuditedRequest {
  readonly caller: Caller;
  readonly remoteIp: string;
  readonly request: Pick<IncomingMessage, 'headers'>;
}

export interface AuditorOptions {
  /** Returns the master's name or the AgentID. */
  member(): string | undefined;
  readonly clock: Clock;
  readonly write: (line: string) => void;
}

export class Auditor {
  readonly #options: AuditorOptions;
  readonly #anonymousLimiter = new LoginRateLimiter();

  constructor(options: AuditorOptions) {
    this.#options = options;
  }

  /** Writes a line that the auditor of the services process has formatted. */
  append(line: string): void {
    this.#options.write(line);
  }

  /** Audits a response. If `line` is undefined, only a denial is logged. */
  record({ caller, remoteIp, request }: AuditedRequest, status: number, line: AuditLine | undefined): void {
    const isDenied = status === 401 || status === 403 || status === 429;
    // A 401 without credentials is just the normal authentication challenge.
    const isChallenge = status === 401 && request.headers.authorization === undefined;
    if (line === undefined && (!isDenied || isChallenge)) return;
    const { unixMs } = this.#options.clock.now();
    if (isDenied && caller.proof === 'none' && !this.#anonymousLimiter.tryAttempt(line?.event ?? '', remoteIp, unixMs))
      return;
    const outcome = isDenied ? 'denied' : outcomeOf(status);
    this.recordAction(caller, line ?? { event: 'refused' }, { remote: remoteIp, outcome, status });
  }

  /** Audits an action on behalf of `caller`. Without `response`, it is a consequence of a call and not the call itself. */
  recordAction(caller: Caller, line: Partial<AuditLine>, response?: object): void {
    const { member, clock, write } = this.#options;
    write(
      JSON.stringify({
        time: new Date(clock.now().unixMs).toISOString(),
        member: member(),
        ...line,
        principal: caller.principal,
        via: caller.proof,
        credential: caller.credential,
        ...response,
      }),
    );
  }
}

/** Returns the audit entry for an API call, or undefined if the call is not audited. */
export function auditLineOfCall(type: string, permission: RequiredPermission, call: object): AuditLine | undefined {
  const isAudited = permission === 'own-change' || actionsOf(permission).some((action) => !READS.test(action));
  return isAudited ? { event: 'call', action: type, object: extractAuditObjectName(type, call) } : undefined;
}

/** Like `auditLineOfCall`, for other HTTP requests. `isRead` is true for a read-only method. */
export function auditLineOfRequest(
  { method, path, query }: { readonly method: string; readonly path: string; readonly query: URLSearchParams },
  permission: RequiredPermission,
  isRead: boolean,
): AuditLine | undefined {
  const actions = actionsOf(permission);
  const isAudited = isRead ? actions.some((action) => FILES.test(action)) : actions.length > 0;
  return isAudited
    ? { event: 'request', action: `${method} ${path}`, object: query.get('path') ?? undefined }
    : undefined;
}

function outcomeOf(status: number): string {
  if (status === 307) return 'redirected';
  return status < 400 ? 'ok' : 'failed';
}

const READS = /^(view|get|wait)_/;
const FILES = /^access_/;

function actionsOf(permission: RequiredPermission): readonly string[] {
  if (typeof permission === 'string' || 'allOf' in permission) return [];
  return permission.at === 'object' ? permission.actions : [permission.action];
}
