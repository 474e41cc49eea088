/**
 * Decides which HTTP realms require credentials. Explicit flags win; by default a secured cluster requires them
 * everywhere. Pure.
 */
import { MesoError } from '../../../base/error.js';
import type { AuthenticatedRealm, RealmMode } from '../../auth/requests/request-authenticator.js';
import type { AuthenticationConfig } from '../../config/authentication-flags.js';

export type RealmModes = Readonly<Record<AuthenticatedRealm, RealmMode>>;
export type DriverAuthenticationMode = RealmMode | 'checked';

/**
 * Returns the authentication mode of each realm. Throws BAD_INPUT if credentials are required but none are configured.
 */
export function chooseRealmModes(config: AuthenticationConfig, security: 'off' | 'optional' | 'required'): RealmModes {
  const isSecured = security === 'required';
  const frameworks = config.authenticatesHttpFrameworks ?? config.authenticatesFrameworks;
  const demands = {
    readonly: config.authenticatesReaders ?? isSecured,
    readwrite: config.authenticatesOperators ?? isSecured,
    scheduler: frameworks ?? isSecured,
    agents: config.authenticatesAgents ?? isSecured,
  };
  const isAnyRequired = Object.values(demands).includes(true);
  if (isAnyRequired && security === 'off' && config.credentials === undefined)
    throw new MesoError('BAD_INPUT', 'authentication is required, but no credentials are configured', {
      suggestions: ['--credentials FILE', 'remove the --authenticate-... flags'],
    });
  // Under `--security optional`, valid credentials already identify the caller. Otherwise credentials that are not
  // required are ignored, as in Mesos.
  const mode = (isDemanded: boolean): RealmMode =>
    isDemanded ? 'required' : security === 'optional' ? 'optional' : 'ignored';
  const operators = mode(demands.readwrite);
  return {
    readonly: mode(demands.readonly),
    readwrite: operators,
    // The extension API manages accounts, so it must be able to identify callers that have one.
    extension: operators === 'ignored' && security !== 'off' ? 'optional' : operators,
    scheduler: mode(demands.scheduler),
    agents: mode(demands.agents),
    // These realms exist only on agents.
    executor: 'ignored',
    'resource-provider': 'ignored',
  };
}

/**
 * Returns the authentication mode for legacy drivers, which must always authenticate in a secured cluster. `checked`
 * means that credentials are optional but must be valid if presented, as in Mesos. `ignored` means that no credentials
 * are configured to check against.
 */
export function chooseDriverAuthenticationMode(
  config: AuthenticationConfig,
  security: 'off' | 'optional' | 'required',
): DriverAuthenticationMode {
  if (security === 'required' || (config.authenticatesFrameworks ?? config.authenticatesHttpFrameworks) === true)
    return 'required';
  if (security === 'optional') return 'optional';
  return config.credentials === undefined ? 'ignored' : 'checked';
}
