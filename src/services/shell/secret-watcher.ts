/**
 * Feeds the leading master's list of secrets to the core: a snapshot after each connection, then changes. It has its own
 * stream, because a master of an earlier release refuses any subscription that names the kind SECRETS.
 */
import type { Clock } from '../../base/clock.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { LogRateLimiter } from '../../base/log-rate-limiter.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { jobTieOf } from '../../security/secrets/job-tie.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import type { SecretMetadata } from '../core/model/secret-catalog.js';
import type { ServicesEvent } from '../core/protocol/protocol.js';

export interface SecretWatcherOptions {
  readonly operator: Pick<OperatorClient, 'watch'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  post(event: ServicesEvent): void;
}

const RETRY_MS = 1_000;

/** Runs until the signal aborts. It never rejects, because apps without secrets must not depend on it. */
export async function watchSecrets(options: SecretWatcherOptions): Promise<void> {
  const { clock, logger, post, signal } = options;
  const warning = new LogRateLimiter(clock);
  let hasPosted = false;
  const postChange = (event: ServicesEvent) => {
    hasPosted = true;
    post(event);
  };
  while (!signal.aborted) {
    try {
      await follow({ ...options, post: postChange });
    } catch (error) {
      // A master that does not know the kind can lead only as long as no secret has ever been stored.
      if (error instanceof MesoError && error.code === 'BAD_INPUT' && !hasPosted)
        postChange({ kind: 'secrets', changed: [], removed: [], isWhole: true });
      if (warning.isDue())
        logger.warn(
          { reason: getErrorMessage(error) },
          'cannot watch the list of secrets; apps and jobs that use secrets may wait; retrying',
        );
    }
    await pause(RETRY_MS, signal);
  }
}

async function follow({ logger, operator, post, signal }: SecretWatcherOptions): Promise<void> {
  // An incomplete snapshot by name, including the changes that the master sends between its parts.
  let snapshot: Map<string, SecretMetadata> | undefined;
  for await (const event of operator.watch({ kinds: ['SECRETS'] }, signal, { waitForMaster: true }))
    switch (event.type) {
      case 'DISCONNECTED':
        logger.debug({ reason: getErrorMessage(event.error) }, 'secret watch disconnected; reconnecting');
        break;
      case 'SUBSCRIBED':
        snapshot = new Map();
        break;
      case 'SNAPSHOT':
        for (const secret of event.snapshot?.secrets ?? []) snapshot?.set(secret.name, metadataOf(secret));
        break;
      case 'SNAPSHOT_END':
        post({ kind: 'secrets', changed: [...(snapshot?.values() ?? [])], removed: [], isWhole: true });
        snapshot = undefined;
        break;
      case 'SECRETS_UPDATED': {
        const { removed = [], secrets = [] } = event.secrets_updated ?? {};
        for (const name of removed) snapshot?.delete(name);
        for (const secret of secrets) snapshot?.set(secret.name, metadataOf(secret));
        post({ kind: 'secrets', changed: secrets.map(metadataOf), removed, isWhole: false });
        break;
      }
      default:
    }
}

function metadataOf(secret: SecretInfo): SecretMetadata {
  const { name, roles = [], version: newest } = secret;
  const versions = (secret.versions ?? []).map(({ lost, version }) => ({ version, isLost: lost === true }));
  return { name, roles, newest, versions, tie: jobTieOf(secret) };
}
