/**
 * Sets up the agent's authentication and authorization from its flags, with defaults from the cluster's security mode.
 */
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import type { Authenticator } from '../../../http/auth/authenticator.js';
import { LoginRateLimiter } from '../../../http/auth/login-rate-limiter.js';
import type { TlsListenerConfig } from '../../../net/secure-port.js';
import type { Acls } from '../../../security/rules/acls.js';
import type { Approver } from '../../../security/rules/approver.js';
import { createApprover } from '../../../security/rules/create-approver.js';
import { readCredentials } from '../../auth/requests/credentials.js';
import {
  type AuthenticatedRealm,
  type RealmMode,
  RequestAuthenticator,
  type TokenVerifier,
} from '../../auth/requests/request-authenticator.js';
import type { AgentAccessConfig } from '../../config/agent-access-flags.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { SecurityMode } from '../../config/security-modes.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import type { AgentView } from '../core/model/view.js';
import { AgentAuthenticator, createExecutorTokenVerifier } from './agent-authenticator.js';
import { ExecutorSocketIdentifier } from './executor-callers.js';
import { loadOrCreateExecutorJwtKey } from './executor-key.js';
import { RevocationCheckingAuthenticator, type RevokedCallerFinder } from './ticket-revocation.js';

export interface AgentAccessControlOptions {
  readonly config: AgentAccessConfig & Pick<AgentConfig, 'workDir'>;
  readonly logger: Logger;
  /** Returns undefined while the agent recovers. */
  findView(): AgentView | undefined;
  /** TLS settings of the listener. Undefined without TLS. */
  readonly port?: TlsListenerConfig | undefined;
  /** The cluster's security settings. Undefined in an unsecured cluster. */
  readonly secured?:
    | {
        readonly mode: Exclude<SecurityMode, 'off'>;
        readonly tickets: TokenVerifier;
        readonly findRevoked: RevokedCallerFinder;
      }
    | undefined;
}

export interface AgentAccessControl {
  /** TLS settings to listen with. The port accepts plain HTTP, which `authenticator` may restrict to executors. */
  readonly port?: TlsListenerConfig | undefined;
  /** Undefined if requests are not authenticated. */
  readonly authenticator?: Authenticator | undefined;
  /** Undefined if all actions are allowed. */
  readonly approver?: Approver | undefined;
  /** Signs executor tokens. Undefined if none are issued. */
  readonly executorKey?: Uint8Array | undefined;
  /** Equal to `executorKey` if v0 driver executors must authenticate too. */
  readonly driverKey?: Uint8Array | undefined;
  /** Whether all clients except executors must use TLS. */
  readonly refusesPlain?: boolean | undefined;
}

const PERMISSIVE_ACLS: Acls = { permissive: true, rules: new Map() };

/** Sets up the agent's authentication and authorization. Throws BAD_INPUT for invalid configuration. */
export async function openAgentAccessControl(options: AgentAccessControlOptions): Promise<AgentAccessControl> {
  const { config, findView, logger, port, secured } = options;
  const modes = chooseModes(config, secured?.mode ?? 'off');
  const { authenticatesExecutors: requiresTokens = false, httpCredentials, jwtSecretKey } = config;
  const file = httpCredentials === undefined ? undefined : readCredentials(httpCredentials, '--http-credentials');
  if (file?.warning !== undefined) logger.warn({ path: httpCredentials }, file.warning);
  // Even rules that allow everything limit executors to their own containers. Without rules, an executor would pass for an authenticated operator.
  const acls = config.acls ?? (requiresTokens || modes.readwrite === 'required' ? PERMISSIVE_ACLS : undefined);
  const approver = createApprover({ acls, hasAccounts: secured !== undefined });
  const issuesTokens = secured !== undefined || jwtSecretKey !== undefined || requiresTokens;
  const executorKey = issuesTokens
    ? await loadOrCreateExecutorJwtKey(jwtSecretKey, checkpointDirectory(config.workDir))
    : undefined;
  const refusesPlain = port?.plain === 'refused';
  if (!refusesPlain && Object.values(modes).every((mode) => mode === 'ignored')) return { approver, executorKey, port };
  const tokens = [secured?.tickets, executorKey && createExecutorTokenVerifier(executorKey)];
  const requests = new RequestAuthenticator({
    daemon: 'agent',
    clock: systemClock,
    modeOf: (realm) => modes[realm],
    credentials: file?.credentials,
    loginRateLimiter: new LoginRateLimiter(),
    tokens: tokens.filter((reader) => reader !== undefined),
  });
  const inner = new AgentAuthenticator({
    requests,
    callers: new ExecutorSocketIdentifier(findView),
    hasRecovered: () => findView() !== undefined,
    plain: port?.plain,
    requiresTokens,
  });
  const authenticator = secured === undefined ? inner : new RevocationCheckingAuthenticator(inner, secured.findRevoked);
  const driverKey = modes.executor === 'required' ? executorKey : undefined;
  return { approver, authenticator, executorKey, driverKey, refusesPlain, port: port && { ...port, plain: 'taken' } };
}

function chooseModes(
  config: AgentAccessConfig,
  security: SecurityMode,
): Readonly<Record<AuthenticatedRealm, RealmMode>> {
  const isSecured = security === 'required';
  const readers = config.authenticatesReaders ?? isSecured;
  const operators = config.authenticatesOperators ?? isSecured;
  if ((readers || operators) && security === 'off' && config.httpCredentials === undefined)
    throw new MesoError('BAD_INPUT', 'HTTP authentication is required, but this agent has no credentials configured', {
      suggestions: ['pass --http-credentials FILE', 'or remove the --authenticate-http-* flags'],
    });
  // While a cluster migrates to security, valid credentials already identify the caller.
  const mode = (isRequired: boolean): RealmMode =>
    isRequired ? 'required' : security === 'optional' ? 'optional' : 'ignored';
  const executors = mode(config.authenticatesExecutors === true || isSecured);
  return {
    readonly: mode(readers),
    readwrite: mode(operators),
    extension: mode(operators),
    executor: executors,
    'resource-provider': executors,
    // These realms exist only on masters.
    scheduler: 'ignored',
    agents: 'ignored',
  };
}
