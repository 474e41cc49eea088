/**
 * Manages an agent's certificate. It is obtained once with a join token and then renewed automatically, even after
 * expiry, so a machine may be powered off indefinitely.
 *
 * Invariants: the keys in `ring` are already on disk. At most one renewal runs at a time.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { systemRandom } from '../../../base/system/random.js';
import { retryWithBackoff } from '../../../base/system/retry.js';
import { AGENT_DNS_NAME } from '../../../net/dns-names.js';
import { KeyRing } from '../../../net/key-ring.js';
import { computeCaPin, publicKeyOf } from '../../../security/certificates/certificate.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { selectValidHostAliases } from './aliases.js';
import { joinCluster, requestedCertificateNames } from './join-cluster.js';
import { loadJoinToken } from './join-token.js';
import { type NodeKeys, readKeys, writeKeys } from './key-files.js';
import { certificateCoversAllNames, isRenewalDue, RENEWAL_CHECK_INTERVAL_MS } from './renewal.js';
import { requestCertificate } from './request-certificate.js';

export interface AgentKeysOptions {
  readonly config: Pick<AgentConfig, 'allowedHosts' | 'hostname' | 'masters' | 'token' | 'tokenFile' | 'workDir'>;
  /** Returns the masters to contact for renewal. Defaults to the configured ones. */
  readonly masters?: (() => readonly string[]) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the agent shuts down. */
  readonly signal: AbortSignal;
}

export class AgentKeys {
  readonly ring: KeyRing;
  readonly #options: AgentKeysOptions;
  #renewing: Promise<void> | undefined;
  #isAnnounced = false;

  private constructor(ring: KeyRing, options: AgentKeysOptions) {
    this.ring = ring;
    this.#options = options;
  }

  /**
   * Loads the keys from the work directory, or joins the cluster, retrying until a master responds. Rejects with
   * JOIN_REFUSED, TLS_UNKNOWN_CA, REFUSED, BAD_INPUT, NOT_ALLOWED, WORK_DIR_CORRUPT or DISK.
   */
  static async open(options: AgentKeysOptions): Promise<AgentKeys> {
    const { config } = options;
    const former = readKeys(config.workDir);
    const keys = former === undefined ? await join(options) : ((await joinAgain(options, former)) ?? former);
    const opened = new AgentKeys(new KeyRing(keys), options);
    const names = [AGENT_DNS_NAME, ...selectValidHostAliases(config.allowedHosts)];
    void opened.#watch(keys === former && !certificateCoversAllNames(keys.certificate, names));
    return opened;
  }

  /** Schedules a renewal at a random time within `withinMs`. */
  renewWithin(withinMs: number): void {
    if (this.#isAnnounced) return;
    this.#isAnnounced = true;
    const { logger, signal } = this.#options;
    const renew = () =>
      retryWithBackoff(this.#options, 'certificate renewal requested by the master failed; retrying', () =>
        this.renew(),
      );
    pause(withinMs * systemRandom.next(), undefined, { signal, ref: false })
      .then(renew)
      .catch((error: unknown) => {
        if (!signal.aborted)
          logger.error(
            { error: getErrorMessage(error) },
            'certificate renewal failed; keeping the current certificate',
          );
      })
      .finally(() => {
        this.#isAnnounced = false;
      });
  }

  /** Fetches a new certificate and the currently trusted CAs. Errors of `requestCertificate` propagate. */
  renew(): Promise<void> {
    this.#renewing ??= this.#renew().finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  async #renew(): Promise<void> {
    const { config, logger, masters, signal } = this.#options;
    const { identity } = this.ring;
    const {
      authorities = [],
      certificate,
      vouchers,
    } = await requestCertificate({
      masters: masters?.() ?? config.masters,
      path: '/api/mesoctl/v1/renew',
      request: {
        public_key: publicKeyOf(identity.key),
        names: requestedCertificateNames(config.hostname, config.allowedHosts),
      },
      trust: { role: 'master', keys: this.ring },
      signal,
    });
    const next = { certificate, key: identity.key, authorities, vouchers };
    await writeKeys(config.workDir, next);
    this.ring.replace(next);
    logger.info({}, 'renewed the agent certificate');
  }

  /**
   * Renews the certificate when due, until the agent stops. If `lacksNames` is set, also renews once at startup. The
   * names are not rechecked, because masters omit any that do not resolve to this agent.
   */
  async #watch(lacksNames: boolean): Promise<void> {
    const { clock, logger, signal } = this.#options;
    for (let isFirst = true; !signal.aborted; isFirst = false)
      try {
        if (isRenewalDue(this.ring.identity, clock.now().unixMs))
          await retryWithBackoff(this.#options, 'failed to renew the expiring agent certificate; retrying', () =>
            this.renew(),
          );
        else if (isFirst && lacksNames)
          await retryWithBackoff(this.#options, 'failed to add host names to the agent certificate; retrying', () =>
            this.renew(),
          );
        // Add jitter, because agents are often started together.
        await pause(RENEWAL_CHECK_INTERVAL_MS * (0.5 + systemRandom.next()), undefined, { signal, ref: false });
      } catch (error) {
        if (signal.aborted) return;
        logger.error({ error: getErrorMessage(error) }, 'failed to renew the agent certificate');
        await pause(RENEWAL_CHECK_INTERVAL_MS, undefined, { signal, ref: false }).catch(() => undefined);
      }
  }
}

async function join(options: AgentKeysOptions, former?: NodeKeys): Promise<NodeKeys> {
  const { config, logger, signal } = options;
  const token = loadJoinToken(config);
  if (token === undefined)
    throw new MesoError('BAD_INPUT', 'joining a secured cluster requires a join token: pass --token or --token-file');
  const request = { kind: 'AGENT' as const, names: requestedCertificateNames(config.hostname, config.allowedHosts) };
  const attempt = () => joinCluster({ former, masters: config.masters, token, request, signal });
  const keys = await (former === undefined
    ? retryWithBackoff(options, 'failed to join the cluster; retrying', attempt)
    : attempt());
  await writeKeys(config.workDir, keys);
  logger.info({}, 'agent joined the cluster; the join token is no longer needed');
  return keys;
}

/**
 * Rejoins if the token pins a CA that this agent does not know, because it missed a CA rotation or is moving to another
 * cluster. A failure does not prevent startup, since a unit file may keep a stale token indefinitely.
 */
async function joinAgain(options: AgentKeysOptions, former: NodeKeys): Promise<NodeKeys | undefined> {
  try {
    const token = loadJoinToken(options.config);
    if (token === undefined || former.authorities.some((pem) => computeCaPin(pem) === token.pin)) return undefined;
    return await join(options, former);
  } catch (error) {
    options.signal.throwIfAborted();
    options.logger.warn(
      { error: getErrorMessage(error) },
      'failed to rejoin with the join token; keeping the current certificate',
    );
    return undefined;
  }
}
