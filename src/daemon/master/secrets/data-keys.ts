/** The data keys that encrypt the values of secrets. In a secured cluster, each is sealed with a CA key. */
import { randomBytes } from 'node:crypto';
import { type Rejection, reject } from '../../../base/rejection.js';
import { sh } from '../../../base/text/shell-word.js';
import type { CertificateAuthority } from '../../../security/certificates/certificate.js';
import { sealDataKey, unsealDataKey } from '../../../security/certificates/seal.js';
import { AES_KEY_BYTES, decrypt, encrypt } from '../../../security/secrets/aes-gcm.js';
import type { StoredDataKey, StoredVersion } from '../../../wire/gen/mesoctl-secrets.js';
import { caFingerprint } from '../ca/ca-chain.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { DATA_KEY_RECORDS } from './secret-records.js';

const KEY_ID_BYTES = 6;

/** The CAs of a secured master. */
export interface SealingCas {
  /** Returns the CAs that are not retired, newest first, as of the registry's current records. */
  activeCas(): readonly CertificateAuthority[];
  /** Resolves to false while an open cluster is being secured, and some master may not have the CA key yet. */
  areAllMastersSecured(): Promise<boolean>;
}

export interface DataKey {
  readonly id: string;
  readonly bytes: Uint8Array;
  /** The fingerprint of the CA that seals the key. Undefined if the registry stores the key in plaintext. */
  readonly sealedBy: string | undefined;
}

/** The key for new ciphertexts. */
export interface EncryptionKey extends DataKey {
  /** The record of a key that is not stored yet. It must be committed together with the first ciphertext. */
  readonly changes: readonly RecordValue[];
}

export class DataKeys {
  readonly #records: RecordStore;
  readonly #cas: SealingCas | undefined;
  /** Unsealed keys. Failures are cached too, because a master gets the key of an earlier CA only by restarting. */
  readonly #unsealed = new WeakMap<StoredDataKey, DataKey | undefined>();

  /** `cas` is undefined in an open cluster. */
  constructor(records: RecordStore, cas: SealingCas | undefined) {
    this.#records = records;
    this.#cas = cas;
  }

  /** Returns the stored keys that this master can unseal. */
  readable(): readonly DataKey[] {
    return [...this.#records.all('secret-key').keys()].flatMap((id) => this.#find(id) ?? []);
  }

  /** Returns whether this master has a CA but the registry still stores a key in plaintext. */
  get isSealingPending(): boolean {
    return this.#cas !== undefined && this.readable().some(({ sealedBy }) => sealedBy === undefined);
  }

  /** Returns the CA that should seal the current key, or undefined if some master could not unseal such a key. */
  async chooseCa(): Promise<CertificateAuthority | undefined> {
    if (this.#cas === undefined) return undefined;
    const hasSealedKey = this.readable().some(({ sealedBy }) => sealedBy !== undefined);
    return hasSealedKey || (await this.#cas.areAllMastersSecured()) ? this.#cas.activeCas()[0] : undefined;
  }

  /** Returns the key that `ca` seals, and generates it if there is none. */
  encryptionKey(ca: CertificateAuthority | undefined): EncryptionKey {
    const sealedBy = ca && caFingerprint(ca);
    const stored = this.readable().find((key) => key.sealedBy === sealedBy);
    if (stored !== undefined) return { ...stored, changes: [] };
    const id = randomBytes(KEY_ID_BYTES).toString('hex');
    const bytes = randomBytes(AES_KEY_BYTES);
    const key = ca === undefined ? bytes : sealDataKey(bytes, ca.key);
    return { id, bytes, sealedBy, changes: [DATA_KEY_RECORDS.record(id, { key, sealed_by: sealedBy })] };
  }

  isLost({ key_id }: StoredVersion): boolean {
    return this.#find(key_id) === undefined;
  }

  decryptValue(name: string, { ciphertext, key_id, version }: StoredVersion): Uint8Array | Rejection {
    const key = this.#find(key_id);
    const value = key && decrypt(key.bytes, ciphertext, associatedData(name, version));
    if (value !== undefined) return value;
    const cause =
      key === undefined && key_id !== undefined
        ? 'is lost: it was encrypted under a CA that the masters do not have'
        : 'is damaged: its ciphertext fails the integrity check';
    return reject(
      'conflict',
      `version ${version} of secret ${name} ${cause}. Set it again with: ${sh`mesoctl secret set ${name}`}`,
    );
  }

  #find(id: string | undefined): DataKey | undefined {
    if (id === undefined) return undefined;
    const stored = DATA_KEY_RECORDS.find(this.#records, id);
    if (stored === undefined) return undefined;
    if (!this.#unsealed.has(stored)) {
      const bytes = this.#unseal(stored);
      this.#unsealed.set(stored, bytes && { id, bytes, sealedBy: stored.sealed_by });
    }
    return this.#unsealed.get(stored);
  }

  #unseal({ key, sealed_by }: StoredDataKey): Uint8Array | undefined {
    if (sealed_by === undefined) return key;
    const ca = this.#cas?.activeCas().find((candidate) => caFingerprint(candidate) === sealed_by);
    return ca && unsealDataKey(key, ca.key);
  }
}

export function encryptValue(
  key: DataKey,
  name: string,
  version: number,
  value: Uint8Array,
): Pick<StoredVersion, 'ciphertext' | 'key_id'> {
  return { key_id: key.id, ciphertext: encrypt(key.bytes, value, associatedData(name, version)) };
}

/** Binds a ciphertext to its place, so that it cannot be moved to another secret or version. */
function associatedData(name: string, version: number): string {
  return `${name}@${version}`;
}
