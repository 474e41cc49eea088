/** The connections of the `secret` commands: the masters hold the secrets, and the optional scheduler knows what uses them. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { SecretUse } from '../../../services/api/reports.js';
import { callSecretsApi } from '../../../views/operations/secrets.js';
import type { SecretInfo } from '../../../wire/gen/mesoctl-secrets.js';
import {
  findServicesSession,
  type ServicesSession,
  type ServicesSessionFlags,
} from '../../shared/sessions/services-session.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export type SecretSession = ClusterSession<OperatorClient>;

export interface SecretUsage {
  readonly session: ServicesSession;
  readonly uses: readonly SecretUse[];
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
