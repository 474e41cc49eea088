/**
 * Manages CA rotation and node revocation. The leader writes these changes to the registry, and every master applies
 * them from there.
 *
 * Invariants:
 * - A master never presents a certificate from a CA that its peers may not know yet.
 * - Changes are applied one at a time.
 * - A revoked node is rejected as soon as the record arrives, whichever certificate it presents.
 */
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import {
  type CertificateAuthority,
  createCertificateAuthority,
  crossSign,
} from '../../../security/certificates/certificate.js';
import { sealKey } from '../../../security/certificates/seal.js';
import type { AuthorityRecord, NodeRecord } from '../../../wire/gen/mesoctl-security.js';
import type { MasterKeys } from '../../auth/nodes/master-keys.js';
import type { RecordKey, RecordStore, RecordValue } from '../registry/record-store.js';
import { fingerprintOfPem, resolveCaChain, retiredCaCertificates } from './ca-chain.js';
import { encodeCaRecord, encodeNodeRecord, readCaRecords, readNodeRecord, readNodeRecords } from './node-records.js';

/** Time after which a CA rotation finishes automatically. */
const ROTATION_MS = 30 * 86_400_000;

export interface CaManagerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly keys: MasterKeys;
  readonly records: RecordStore;
  /** Returns the names of the masters that are not connected to this one. */
  absentMasters(): Promise<readonly string[]>;
}

export class CaManager {
  readonly #options: CaManagerOptions;
  #syncing: Promise<void> = Promise.resolve();
  /** Ids of revoked nodes as of the last sync. Undefined if the sync failed or has not run yet. */
  #revoked: ReadonlySet<string> | undefined;
  #reencrypt: (() => Promise<Rejection | undefined>) | undefined;

  constructor(options: CaManagerOptions) {
    this.#options = options;
  }

  /** Starts applying CA and revocation changes from the registry. Returns a function that unsubscribes. */
  watch(): () => void {
    const end = this.#options.records.onChange((changed) => {
      if (changed.some((key) => this.#affectsTrust(key))) void this.#sync();
    });
    void this.#sync();
    return end;
  }

  /** Resolves when all changes received so far have been applied. */
  get settled(): Promise<void> {
    return this.#syncing;
  }

  /**
   * The CAs that are not retired, with their keys, newest first. Unlike `MasterKeys`, which first writes to disk, this
   * follows the records without delay.
   */
  get active(): readonly CertificateAuthority[] {
    const { keys, records } = this.#options;
    const chain = resolveCaChain(readCaRecords(records), keys.authority);
    return chain === undefined ? [keys.authority] : [...new Set([chain.agentCa, chain.masterCa])];
  }

  /** Registers the step that moves secrets to the new CA. It must succeed before the masters discard the old CA key. */
  beforeRetiring(reencrypt: () => Promise<Rejection | undefined>): void {
    this.#reencrypt = reencrypt;
  }

  /** Certificates of retired CAs by which clients may still identify this cluster. */
  get former(): readonly string[] {
    return retiredCaCertificates(readCaRecords(this.#options.records));
  }

  /**
   * Returns whether a changed record affects trust. Filters out certificate issuance, which changes thousands of node
   * records.
   */
  #affectsTrust({ id, kind }: RecordKey): boolean {
    if (kind !== 'node') return kind === 'authority';
    const isRevoked = readNodeRecord(this.#options.records, id)?.revoked_at !== undefined;
    return isRevoked !== this.#revoked?.has(id);
  }

  #sync(): Promise<void> {
    this.#syncing = this.#syncing
      .then(() => this.#catchUp())
      .catch((error: unknown) => {
        this.#revoked = undefined;
        this.#options.logger.error({ error: getErrorMessage(error) }, 'failed to apply CA changes from the registry');
      });
    return this.#syncing;
  }

  async #catchUp(): Promise<void> {
    const { keys, logger, records } = this.#options;
    const revoked = new Set(
      [...readNodeRecords(records)].filter(([, { revoked_at: at }]) => at !== undefined).map(([id]) => id),
    );
    this.#revoked = revoked;
    const known = readCaRecords(records);
    const chain = known.size === 0 ? undefined : resolveCaChain(known, keys.authority);
    if (known.size > 0 && chain === undefined)
      logger.error(
        { remedy: 'restart the master with --security-file, or join it to the cluster again' },
        'this master does not have the key of the CA recorded in the registry',
      );
    await keys.follow({ ...chain, revoked });
  }

  /**
   * Deletes the CA records if the cluster was restored with a different CA, which then starts a new chain. Leader only.
   */
  async begin(): Promise<void> {
    const { keys, logger, records } = this.#options;
    const known = readCaRecords(records);
    if (known.size === 0 || resolveCaChain(known, keys.authority) !== undefined) return;
    const gone: RecordValue[] = [...known.keys()].map((id) => ({ kind: 'authority', id, value: undefined }));
    const result = await records.change(gone);
    logger.warn(
      { ok: result.ok },
      'the restored registry has a different CA than this master; deleting its CA records',
    );
  }

  /** Starts a rotation by adding a new CA. With `distrust`, the current CA does not cross-sign it. Leader only. */
  async rotate({ distrust = false }: { readonly distrust?: boolean | undefined } = {}): Promise<Rejection | undefined> {
    const { clock, keys, records } = this.#options;
    const known = readCaRecords(records);
    if (activeCas(known).length > 1)
      return reject(
        'conflict',
        'A CA rotation is already in progress: finish it first (mesoctl security rotate --finish)',
      );
    const nowMs = clock.now().unixMs;
    const { authority } = keys;
    const current = fingerprintOfPem(authority.certificate);
    const next = createCertificateAuthority({ nowMs });
    const isFirst = !known.has(current);
    // The new CA must sort last even if the clock has moved backwards.
    const createdAt = Math.max(nowMs / 1000, ...[...known.values()].map(({ created_at: at }) => at + 1));
    const result = await records.change(
      [
        ...(isFirst ? [encodeCaRecord(current, { certificate: authority.certificate, created_at: 0 })] : []),
        encodeCaRecord(fingerprintOfPem(next.certificate), {
          certificate: next.certificate,
          created_at: createdAt,
          sealed_key: sealKey(next.key, authority.key),
          sealed_by: current,
          voucher: distrust ? undefined : crossSign(authority, next.certificate, nowMs),
        }),
      ],
      [{ kind: 'authority', id: current, value: records.get('authority', current) }],
    );
    await this.settled;
    return result.ok ? undefined : reject('conflict', result.message);
  }

  /** Finishes a rotation by retiring the old CA. Leader only. */
  async finish(): Promise<Rejection | undefined> {
    const { absentMasters, records } = this.#options;
    const live = activeCas(readCaRecords(records));
    if (live.length < 2) return reject('conflict', 'No CA rotation is in progress');
    const failure = await this.#reencrypt?.();
    if (failure !== undefined)
      return reject(failure.code, `Cannot finish the CA rotation: failed to re-encrypt secrets: ${failure.message}`);
    const absent = await absentMasters();
    if (absent.length > 0)
      return reject(
        'conflict',
        `Cannot finish the CA rotation while masters are disconnected (${absent.join(', ')}): wait for them to reconnect, or remove them`,
      );
    const newest = newestOf(live);
    const old = live.filter(([, { created_at: at }]) => at < newest);
    const result = await records.change(old.map(([id, record]) => encodeCaRecord(id, { ...record, retired: true })));
    await this.settled;
    return result.ok ? undefined : reject('conflict', result.message);
  }

  /** Finishes a rotation that is older than `ROTATION_MS`. The leader calls this periodically. */
  async finishOutdated(): Promise<void> {
    const { clock, logger, records } = this.#options;
    const live = activeCas(readCaRecords(records));
    const newest = newestOf(live);
    if (live.length < 2 || clock.now().unixMs - newest * 1000 < ROTATION_MS) return;
    const refusal = await this.finish();
    if (refusal !== undefined)
      logger.warn({ reason: refusal.message }, 'failed to finish the CA rotation; the old CA is still trusted');
  }

  /** Revokes all certificates of the node `id`. Leader only. */
  async revoke(id: string): Promise<Rejection | undefined> {
    const { clock, records } = this.#options;
    // A node that owns an agent can be revoked even without a node record. If the record was pruned while the agent was
    // offline, it stays missing until the agent renews its certificate.
    const ownsAgent = () =>
      [...records.all('agent-owner').values()].some((owner) => Buffer.from(owner).toString() === id);
    const record: NodeRecord | undefined =
      readNodeRecord(records, id) ?? (ownsAgent() ? { role: 'AGENT', key: '' } : undefined);
    if (record === undefined) return reject('not-found', `Node ${id} not found`);
    const revoked = encodeNodeRecord(id, { ...record, revoked_at: record.revoked_at ?? clock.now().unixMs / 1000 });
    const result = await records.change([revoked], [{ kind: 'node', id, value: records.get('node', id) }]);
    await this.settled;
    return result.ok ? undefined : reject('conflict', result.message);
  }
}

type Entry = readonly [fingerprint: string, record: AuthorityRecord];

/** Returns the CAs that are not retired. There are two during a rotation. */
function activeCas(known: ReadonlyMap<string, AuthorityRecord>): readonly Entry[] {
  return [...known].filter(([, { retired }]) => retired !== true);
}

/** Returns the creation time of the newest CA, in Unix seconds. */
function newestOf(authorities: readonly Entry[]): number {
  return Math.max(...authorities.map(([, { created_at: at }]) => at));
}
