/**
 * Groups the components that a master has only in a secured cluster: keys, accounts, the certificate issuer and agent
 * ownership. Created before the master listens, and not at all in an open cluster.
 */

import { X509Certificate } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { hostname } from 'node:os';
import type { Clock } from '../../../base/clock.js';
import { ClockStepDetector, SETTLE_BEFORE_DELETION_MS } from '../../../base/clock-steps.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { sh } from '../../../base/text/shell-word.js';
import type { RaftTlsSettings } from '../../../raft/node/settings.js';
import {
  type CertificateAuthority,
  computeCaPin,
  publicKeyOf,
  validUntilOf,
} from '../../../security/certificates/certificate.js';
import { isHostnameOrIp } from '../../../security/certificates/names.js';
import type { KeysNotice } from '../../../wire/gen/mesoctl-link.js';
import type { JoinRequest } from '../../../wire/gen/mesoctl-security.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import { isNearLimit, type Reading } from '../../../wire/monitored-limits.js';
import type { buildListenerTlsSettings } from '../../auth/nodes/operator-tls.js';
import { requestCertificate } from '../../auth/nodes/request-certificate.js';
import type { MasterConfig } from '../../config/master-config.js';
import { type AccountServices, MasterAccounts } from '../accounts/master-accounts.js';
import { startTokenCleanup } from '../accounts/token-cleanup.js';
import type { AgentView } from '../core/model/view.js';
import type { RaftRegistry } from '../registry/raft-registry.js';
import { AgentIdNodeBindings } from './agent-owners.js';
import { caFingerprint } from './ca-chain.js';
import { CaManager } from './ca-manager.js';
import { CertificateIssuer } from './certificate-issuer.js';
import { ClusterIdHistory } from './cluster-id-history.js';
import { type MasterSecurity, openMasterSecurity } from './master-security.js';
import { readNodeRecord } from './node-records.js';

/** Target rate of certificate renewals. Each costs a log entry and a signature. */
const RENEWALS_PER_SECOND = 50;
/**
 * How often the master checks whether its certificate needs renewal. The interval is short because, if the master
 * issued the certificate while its clock was wrong, peers reject the master until the renewal.
 */
const KEYS_CHECK_INTERVAL_MS = 60_000;
/** A master replaces its certificate right after it joins, which needs no new record. */
const RECORD_TOLERANCE_SECONDS = 3_600;

export interface MasterSecurityComponentsOptions {
  readonly config: MasterConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly registry: RaftRegistry;
  readonly signal?: AbortSignal | undefined;
  isLeading(): boolean;
}

export class MasterSecurityComponents {
  readonly keys: MasterSecurity['keys'];
  readonly accounts: MasterAccounts;
  readonly issuer: CertificateIssuer;
  readonly owners: AgentIdNodeBindings;
  readonly caManager: CaManager;
  readonly clusterIds: ClusterIdHistory;
  readonly #mode: MasterSecurity['mode'];
  readonly #options: MasterSecurityComponentsOptions;
  readonly #cleanups: (() => void)[] = [];
  /** Updates this master's node record at the last known leader, if it is missing or outdated. */
  #register: (() => Promise<void>) | undefined;

  private constructor({ keys, mode }: MasterSecurity, options: MasterSecurityComponentsOptions) {
    this.#options = options;
    const { clock, logger, registry } = options;
    const { records } = registry;
    this.#mode = mode;
    this.keys = keys;
    this.accounts = new MasterAccounts({ records, clock, pin: () => computeCaPin(keys.authority.certificate) });
    this.owners = new AgentIdNodeBindings(records, logger);
    this.clusterIds = new ClusterIdHistory(records, logger);
    this.issuer = new CertificateIssuer({
      clock,
      keys,
      records,
      accounts: this.accounts,
      hasMember: async (name) => (await registry.members()).members.some((member) => member.name === name),
      expectMaster(name, address) {
        registry.addMember(name, address).then(
          () => logger.info({ name, address }, 'another master has joined'),
          (error: unknown) => {
            const remedy = sh`mesoctl master add ${name}=${address}`;
            logger.warn(
              { name, address, error: getErrorMessage(error), remedy },
              'failed to add the joining master as a Raft member',
            );
          },
        );
      },
      masters: async () => (await registry.members()).members.flatMap(({ apiAddress }) => apiAddress ?? []),
      resolve,
    });
    this.caManager = new CaManager({
      clock,
      logger,
      keys,
      records,
      absentMasters: async () => {
        const { members } = await registry.members();
        return members.filter(({ isConnected, isSelf }) => !isConnected && !isSelf).map(({ name }) => name);
      },
    });
    this.#cleanups.push(this.caManager.watch());
    this.#cleanups.push(startTokenCleanup({ records, logger, clock, isLeading: options.isLeading }));
    const steps = new ClockStepDetector(SETTLE_BEFORE_DELETION_MS);
    const renewal = setInterval(() => {
      keys.renew().catch((error: unknown) => {
        logger.error({ error: getErrorMessage(error) }, "failed to renew this master's certificate");
      });
      this.#register?.().catch((error: unknown) => {
        logger.debug({ reason: getErrorMessage(error) }, "failed to update this master's node record");
      });
      // Do not finish a CA rotation shortly after a clock jump: retiring the old CA early would lock out offline nodes.
      if (steps.unsettledForMs(clock.now()) === 0 && options.isLeading())
        this.caManager.finishOutdated().catch((error: unknown) => {
          logger.warn(
            { error: getErrorMessage(error) },
            'failed to finish the CA rotation; the old CA is still trusted',
          );
        });
    }, KEYS_CHECK_INTERVAL_MS).unref();
    this.#cleanups.push(() => clearInterval(renewal));
  }

  /** Resolves to undefined if security is off. Rejects like `openMasterSecurity`. */
  static async open(options: MasterSecurityComponentsOptions): Promise<MasterSecurityComponents | undefined> {
    const security = await openMasterSecurity(options.config, options);
    return security && new MasterSecurityComponents(security, options);
  }

  get accountServices(): AccountServices {
    return { mode: this.#mode, accounts: this.accounts, keys: this.keys.ring };
  }

  /** TLS settings for the HTTP server. */
  get cluster(): Parameters<typeof buildListenerTlsSettings>[1] {
    return { keys: this.keys.ring, mode: this.#mode };
  }

  /** Initial TLS settings for the Raft member. */
  get raft(): RaftTlsSettings {
    return { identity: this.keys.ring.identity, plainToo: this.#mode === 'optional' };
  }

  activeCas(): readonly CertificateAuthority[] {
    return this.caManager.active;
  }

  /** Returns whether every master is known to have the CA key. In optional mode, a TLS connection is the proof. */
  async areAllMastersSecured(): Promise<boolean> {
    if (this.#mode === 'required') return true;
    const { members } = await this.#options.registry.members();
    return members.every(({ isConnected, isPlaintext, isSelf }) => isSelf || (isConnected && !isPlaintext));
  }

  /** Returns the readings of the CA, the tokens, and those connected agents whose certificates expire soon. */
  readLimits(agents: Iterable<Pick<AgentView, 'connected' | 'id' | 'info'>>): Reading[] {
    const { clock, registry } = this.#options;
    const now = clock.now().unixMs / 1000;
    const readings: Reading[] = [{ kind: 'ca', expires_at: validUntilOf(this.keys.authority.certificate) }];
    for (const { connected, id, info } of agents) {
      const expires_at = readNodeRecord(registry.records, this.owners.ownerOf(id) ?? '')?.valid_until;
      const reading: Reading = { kind: 'node-certificate', item: 'agent', expires_at };
      if (connected && isNearLimit(reading, now))
        readings.push({ ...reading, subject: { kind: 'agent', id, name: agentNameOf(id, info) } });
    }
    return [...readings, ...this.accounts.readLimits()];
  }

  /** Returns a renewal notice if the agent's certificate is from an older CA or the agent still trusts a retired CA. */
  keysNoticeFor(nodeId: string): KeysNotice | undefined {
    const { records } = this.#options.registry;
    const { authority, authorities } = readNodeRecord(records, nodeId) ?? {};
    const newest = caFingerprint(this.keys.agentCa);
    const isCurrent = authority === newest && authorities === this.keys.ring.identity.authorities.length;
    // An agent whose node record was pruned also gets a notice, so that its renewal recreates the record.
    if (isCurrent) return undefined;
    return { within_seconds: records.all('node').size / RENEWALS_PER_SECOND };
  }

  /**
   * Ensures that this master has a node record once a leader is known. `address` is the HOST:PORT of the leader's API,
   * or undefined if this master leads. `ownIp` is this master's advertised address.
   */
  onLeader(address: string | undefined, ownIp: string): void {
    const { logger } = this.#options;
    this.#register = () => (address === undefined ? this.#registerSelf(ownIp) : this.#registerAtLeader(address));
    const entered = address === undefined ? this.caManager.begin().then(this.#register) : this.#register();
    entered.catch((error: unknown) => {
      logger.info({ leader: address, reason: getErrorMessage(error) }, 'failed to add this master to the node list');
    });
  }

  /**
   * Creates this master's node record through a renewal at the leader. A master that bootstrapped or restored its
   * cluster has none.
   */
  async #registerAtLeader(leader: string): Promise<void> {
    if (this.#isNodeRecordCurrent) return;
    const trust = { role: 'master', keys: this.keys.ring } as const;
    await requestCertificate({ masters: [leader], path: '/api/mesoctl/v1/renew', request: this.#request, trust });
  }

  async #registerSelf(address: string): Promise<void> {
    if (this.#isNodeRecordCurrent) return;
    const shown = new X509Certificate(this.keys.ring.identity.certificate);
    const answer = await this.issuer.renew({ request: this.#request, address, shown });
    if (isRejection(answer)) throw new MesoError('REFUSED', answer.message);
  }

  get #isNodeRecordCurrent(): boolean {
    const { valid_until = 0 } = readNodeRecord(this.#options.registry.records, this.keys.node.id) ?? {};
    return valid_until > validUntilOf(this.keys.ring.identity.certificate) - RECORD_TOLERANCE_SECONDS;
  }

  get #request(): JoinRequest {
    return { public_key: publicKeyOf(this.keys.ring.identity.key), names: [hostname()].filter(isHostnameOrIp) };
  }

  close(): void {
    for (const end of this.#cleanups.splice(0)) end();
  }
}

async function resolve(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
