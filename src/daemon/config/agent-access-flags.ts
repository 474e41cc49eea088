/** Agent flags for authentication and authorization. They match the Mesos flags, including former names. */
import { AUTHENTICATION_FLAGS, type AuthenticationConfig } from './authentication-flags.js';
import { AUTHORIZATION_FLAGS, type AuthorizationConfig } from './authorization-flags.js';
import { optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';
import { authorizer } from './rule-kinds.js';

const group = 'security';

export const AGENT_ACCESS_FLAGS = {
  authenticatesReaders: AUTHENTICATION_FLAGS.authenticatesReaders,
  authenticatesOperators: AUTHENTICATION_FLAGS.authenticatesOperators,
  authenticatesExecutors: optionalFlag<boolean>({
    name: 'authenticate-http-executors',
    summary: 'demand tokens of executors; else they are known by their containers, where the cluster is secured',
    kind: kinds.boolean,
    group,
  }),
  jwtSecretKey: optionalFlag<string>({
    name: 'jwt-secret-key',
    summary: 'file whose bytes sign the tokens of executors (default: a key that the agent makes)',
    kind: kinds.path,
    group,
    aliases: ['executor-secret-key'],
  }),
  httpCredentials: optionalFlag<string>({
    name: 'http-credentials',
    summary: 'file of principals and secrets that count at this agent: JSON as of Mesos, or "PRINCIPAL SECRET" lines',
    kind: kinds.path,
    group,
  }),
  httpAuthenticators: optionalFlag<'basic'>({
    name: 'http-authenticators',
    summary: 'how the secrets of --http-credentials are shown; there is one way',
    kind: kinds.oneOf(['basic']),
    group,
  }),
  acls: AUTHORIZATION_FLAGS.acls,
  authorizer: optionalFlag<'local'>({
    name: 'authorizer',
    summary: 'what judges by --acls; there is one',
    kind: authorizer,
    group,
  }),
};

/** Parsed values of `AGENT_ACCESS_FLAGS`. */
export interface AgentAccessConfig
  extends Pick<AuthorizationConfig, 'acls'>,
    Pick<AuthenticationConfig, 'authenticatesReaders' | 'authenticatesOperators' | 'httpAuthenticators'> {
  /** If undefined, the default depends on whether the cluster is secured. */
  readonly authenticatesExecutors?: boolean | undefined;
  readonly jwtSecretKey?: string | undefined;
  readonly httpCredentials?: string | undefined;
  readonly authorizer?: 'local' | undefined;
}
