/**
 * Access control for a standalone services process, one that no master started. It checks each request's credentials
 * with WHOAMI. It does not have the masters' --acls, so it rejects every caller that they restrict.
 */
import { getErrorMessage, MesoError } from '../../base/error.js';
import { reject } from '../../base/rejection.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { OperatorClient } from '../../client/operator-client.js';
import { Auditor } from '../../http/audit/auditor.js';
import { AuthenticationFailure, type AuthenticationOutcome } from '../../http/auth/authenticator.js';
import type { Address } from '../../net/address.js';
import { ACCESS_LEVELS, ANONYMOUS_CALLER } from '../../security/caller.js';
import { createApprover } from '../../security/rules/create-approver.js';
import type { WhoAmI } from '../../wire/gen/mesoctl-security.js';
import type { AccessControl } from './access-control.js';

const TIMEOUT_MS = 5_000;

const RESTRICTED_BY_ACLS = new AuthenticationFailure(
  reject(
    'forbidden',
    'The --acls of the masters restrict you, and a standalone scheduler cannot enforce them. Start the masters with --services',
  ),
  {},
);
const UNKNOWN = new AuthenticationFailure(
  reject('unauthenticated', 'Authentication is required: use the same credentials as for the masters'),
  {
    'WWW-Authenticate': 'Basic realm="mesoctl-services", Bearer realm="mesoctl-services"',
  },
);

interface RemoteOptions {
  readonly masters: readonly Address[];
  /** Returns CA certificates as PEM. Undefined if the masters speak plain HTTP. */
  readonly authorities?: (() => readonly string[] | undefined) | undefined;
  readonly logger: Logger;
}

/**
 * Creates an access control that authenticates requests with remote masters. In a secured cluster, audit lines go to
 * this process's log.
 */
export function createRemoteAccessControl(options: RemoteOptions): AccessControl {
  const { authorities, logger } = options;
  const write = (line: string) => logger.info({ line }, 'audit');
  return {
    approver: createApprover({ hasAccounts: true }),
    auditor: authorities && new Auditor({ clock: systemClock, member: () => undefined, write }),
    authenticate: ({ authorization }) => authenticateAtMasters(options, authorization),
  };
}

async function authenticateAtMasters(
  { authorities, masters }: RemoteOptions,
  authorization: string | undefined,
): Promise<AuthenticationOutcome> {
  const access = { authorities: authorities?.(), authorization: () => authorization };
  const client = new OperatorClient({ masters, access, timeoutMs: TIMEOUT_MS });
  try {
    const { whoami } = await client.callExtension({ type: 'WHOAMI' }, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return callerOf(whoami);
  } catch (error) {
    if (error instanceof MesoError && error.code === 'NOT_AUTHENTICATED') return UNKNOWN;
    return new AuthenticationFailure(
      reject('unavailable', `Cannot verify the credentials with the masters: ${getErrorMessage(error)}`),
      {},
    );
  } finally {
    client.close();
  }
}

function callerOf(whoami: WhoAmI | undefined): AuthenticationOutcome {
  const { level, principal, roles = [], ruled, run_as: runAs = [], security } = whoami ?? { security: 'off' };
  if (ruled === true) return RESTRICTED_BY_ACLS;
  if (principal === undefined) return security === 'required' ? UNKNOWN : ANONYMOUS_CALLER;
  return {
    proof: level === undefined ? 'credentials' : 'token',
    principal,
    level: whoami?.deploy === true ? 'deploy' : ACCESS_LEVELS.find((name) => name === level?.toLowerCase()),
    roles: roles.length === 0 ? undefined : roles,
    runAs: runAs.length === 0 ? undefined : runAs,
    viewRoles: whoami?.view_roles?.length ? whoami.view_roles : undefined,
    isIngress: whoami?.ingress || undefined,
  };
}
