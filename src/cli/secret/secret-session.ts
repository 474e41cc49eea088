/** The connections of the `secret` commands: the masters hold the secrets, and the optional scheduler knows what uses them. */
import { MesoError } from '../../base/error.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { sh } from '../../base/text/shell-word.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { SecretUse } from '../../services/http/reports.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import { outcomeUnknownError } from '../cluster/outcome-unknown.js';
import { type ClusterSession, withinTimeout } from '../cluster/session.js';
import { LOGIN_REQUIRED_CODES } from '../context/choose-cluster.js';
import { findServicesSession, type ServicesSession, type ServicesSessionFlags } from '../services/services-session.js';

export type SecretSession = ClusterSession<OperatorClient>;

export interface SecretUsage {
  readonly session: ServicesSession;
  readonly uses: readonly SecretUse[];
}

/** Returns a parsed name or reference, or throws BAD_INPUT. */
export function unwrapSecretName<T>(parsed: T | Rejection): T {
  if (isRejection(parsed)) throw new MesoError('BAD_INPUT', parsed.message);
  return parsed;
}

/** Sends a call of the secrets API, and turns its rejection into an error that the user can act on. */
export async function callSecretsApi<T>(
  { timeoutMs }: Pick<ClusterSession, 'timeoutMs'>,
  call: (options: { readonly signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  try {
    return await withinTimeout(timeoutMs, 'the response', (signal) => call({ signal }));
  } catch (error) {
    throw error instanceof MesoError ? explain(error) : error;
  }
}

function explain(error: MesoError): MesoError {
  const { code, details } = error;
  const options = { cause: error, details };
  if (details.status === 501)
    return new MesoError('REFUSED', 'the leading master runs a release without secrets: upgrade all masters first', {
      ...options,
      suggestions: ['mesoctl upgrade check'],
    });
  if (code === 'OUTCOME_UNKNOWN') return outcomeUnknownError('the change', error, 'mesoctl secret list');
  if (typeof details.reason !== 'string' || LOGIN_REQUIRED_CODES.has(code)) return error;
  const suggestions = code === 'NOT_FOUND' ? ['mesoctl secret list'] : error.suggestions;
  return new MesoError(code, details.reason, { ...options, suggestions });
}

/** Returns a secret's metadata. Throws NOT_FOUND if it is missing or belongs to other roles. */
export async function fetchSecret(name: string, session: SecretSession): Promise<SecretInfo> {
  const [secret] = await callSecretsApi(session, (options) => session.client.listSecrets({ names: [name] }, options));
  if (secret !== undefined) return secret;
  throw new MesoError('NOT_FOUND', `no secret ${name}`, {
    suggestions: ['mesoctl secret list', sh`mesoctl secret set ${name}`],
  });
}

/** Limits the wait for the scheduler, because `--timeout` of a change is long enough for a whole rollout. */
const MAX_USAGE_WAIT_MS = 30_000;

/**
 * Returns the apps and jobs that name the secret, or any secret if `name` is undefined. Returns undefined if the cluster
 * has no scheduler, and the error if its scheduler cannot be queried.
 */
export async function fetchSecretUsage(
  name: string | undefined,
  flags: ServicesSessionFlags,
  cluster: SecretSession,
): Promise<SecretUsage | MesoError | undefined> {
  try {
    const session = await findServicesSession(flags, cluster);
    if (session === undefined) return undefined;
    const uses = await withinTimeout(Math.min(cluster.timeoutMs, MAX_USAGE_WAIT_MS), 'the scheduler', (signal) =>
      session.services.secretUses(name, signal),
    );
    return { session, uses };
  } catch (error) {
    if (error instanceof MesoError) return error;
    throw error;
  }
}
