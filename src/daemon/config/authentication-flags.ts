/** Master flags for authentication. They match the Mesos flags, including former names. */
import { type FlagValues, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';

const BASIC = kinds.oneOf(['basic']);

function authenticationFlag(name: string, summary: string, aliases: readonly string[] = []) {
  return optionalFlag({
    name,
    summary: `${summary} (default: in secured clusters)`,
    kind: kinds.boolean,
    group: 'security',
    aliases,
  });
}

export const AUTHENTICATION_FLAGS = {
  authenticatesReaders: authenticationFlag('authenticate-http-readonly', 'require credentials for read-only endpoints'),
  authenticatesOperators: authenticationFlag(
    'authenticate-http-readwrite',
    'require credentials for the operator API',
    ['authenticate-http'],
  ),
  authenticatesHttpFrameworks: authenticationFlag(
    'authenticate-http-frameworks',
    'require credentials for the scheduler API',
  ),
  authenticatesFrameworks: authenticationFlag(
    'authenticate-frameworks',
    'require credentials from v0 drivers; if only this or --authenticate-http-frameworks is set, it applies to both',
    ['authenticate'],
  ),
  authenticatesAgents: authenticationFlag('authenticate-agents', 'require a certificate or credential from agents', [
    'authenticate-slaves',
  ]),
  credentials: optionalFlag({
    name: 'credentials',
    summary: 'file of principals and secrets accepted in addition to accounts: Mesos JSON, or "PRINCIPAL SECRET" lines',
    kind: kinds.path,
    group: 'security',
  }),
  httpAuthenticators: optionalFlag({
    name: 'http-authenticators',
    summary: 'authentication scheme for --credentials; only one is supported',
    kind: BASIC,
    group: 'no-effect',
  }),
  httpFrameworkAuthenticators: optionalFlag({
    name: 'http-framework-authenticators',
    summary: 'authentication scheme for the scheduler API; only one is supported',
    kind: BASIC,
    group: 'no-effect',
  }),
  authenticators: optionalFlag({
    name: 'authenticators',
    summary: 'authentication mechanism for v0 drivers; only one is supported',
    kind: kinds.oneOf(['crammd5']),
    group: 'no-effect',
  }),
};

export type AuthenticationConfig = FlagValues<typeof AUTHENTICATION_FLAGS>;
