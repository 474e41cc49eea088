/** Master flags for authentication. They match the Mesos flags, including former names. */
import { optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';

const BASIC = kinds.oneOf(['basic']);

function demand(name: string, summary: string, aliases: readonly string[] = []) {
  return optionalFlag<boolean>({
    name,
    summary: `${summary} (default: in secured clusters)`,
    kind: kinds.boolean,
    group: 'security',
    aliases,
  });
}

export const AUTHENTICATION_FLAGS = {
  authenticatesReaders: demand('authenticate-http-readonly', 'demand credentials for documents that are only read'),
  authenticatesOperators: demand('authenticate-http-readwrite', 'demand credentials for the operator API', [
    'authenticate-http',
  ]),
  authenticatesHttpFrameworks: demand('authenticate-http-frameworks', 'demand credentials for the scheduler API'),
  authenticatesFrameworks: demand(
    'authenticate-frameworks',
    'demand credentials of old drivers; either of the two flags alone counts for both',
    ['authenticate'],
  ),
  authenticatesAgents: demand('authenticate-agents', 'demand a certificate or a credential of agents', [
    'authenticate-slaves',
  ]),
  credentials: optionalFlag<string>({
    name: 'credentials',
    summary:
      'file of principals and secrets that count besides accounts: JSON as of Mesos, or "PRINCIPAL SECRET" lines',
    kind: kinds.path,
    group: 'security',
  }),
  httpAuthenticators: optionalFlag<'basic'>({
    name: 'http-authenticators',
    summary: 'how the secrets of --credentials are shown; there is one way',
    kind: BASIC,
    group: 'security',
  }),
  httpFrameworkAuthenticators: optionalFlag<'basic'>({
    name: 'http-framework-authenticators',
    summary: 'the same for the scheduler API',
    kind: BASIC,
    group: 'security',
  }),
  authenticators: optionalFlag<'crammd5'>({
    name: 'authenticators',
    summary: 'how old drivers show them; there is one way',
    kind: kinds.oneOf(['crammd5']),
    group: 'security',
  }),
};

/** Parsed values of `AUTHENTICATION_FLAGS`. */
export interface AuthenticationConfig {
  /** This field and the next four default to true in a secured cluster. */
  readonly authenticatesReaders?: boolean | undefined;
  readonly authenticatesOperators?: boolean | undefined;
  readonly authenticatesHttpFrameworks?: boolean | undefined;
  readonly authenticatesFrameworks?: boolean | undefined;
  readonly authenticatesAgents?: boolean | undefined;
  readonly credentials?: string | undefined;
  readonly httpAuthenticators?: 'basic' | undefined;
  readonly httpFrameworkAuthenticators?: 'basic' | undefined;
  readonly authenticators?: 'crammd5' | undefined;
}
