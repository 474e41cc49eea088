/** Synchronous reads of the secret store, from the records in memory. Values are decrypted on each use, never cached. */

import { isDeepStrictEqual } from 'node:util';
import { isJsonObject } from '../../../base/json-object.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { describeJobTie, jobTieOf, type SecretConsumer, tieAllowsRun } from '../../../security/secrets/job-tie.js';
import { parseSecretReference, secretAllowsRole } from '../../../security/secrets/secret-rules.js';
import { quotedExcerpt } from '../../../wire/decode-error.js';
import type { SecretInfo, StoredSecret } from '../../../wire/gen/mesoctl-secrets.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { noSecretForRole, type ResolvedSecret, type SecretChange, type Secrets } from '../core/secrets.js';
import type { ChangedRecord, RecordStore } from '../registry/record-store.js';
import type { DataKey, DataKeys } from './data-keys.js';
import { newestVersion, SECRET_RECORDS, totalValueBytes } from './secret-records.js';

export interface SecretUsage {
  readonly secrets: number;
  /** The number of secrets whose newest version is lost. */
  readonly lost: number;
  /** The total size of all retained values. */
  readonly bytes: number;
}

export class SecretReader implements Secrets {
  readonly #records: RecordStore;
  readonly #keys: DataKeys;

  constructor(records: RecordStore, keys: DataKeys) {
    this.#records = records;
    this.#keys = keys;
  }

  resolve({ name: text, key }: mesos.Secret_Reference, role: string, run?: SecretConsumer): ResolvedSecret | Rejection {
    const reference = parseSecretReference(text);
    if (isRejection(reference)) return reference;
    const { name, version } = reference;
    const stored = SECRET_RECORDS.find(this.#records, name);
    if (stored === undefined || !secretAllowsRole(stored.roles ?? [], role)) return noSecretForRole(name, role);
    const tie = jobTieOf(stored);
    if (tie !== undefined && !tieAllowsRun(tie, run)) return reject('forbidden', describeJobTie(name, tie));
    const secret = this.decrypt(name, stored, version);
    // Some protobuf libraries send an empty string for an unset field.
    return isRejection(secret) || key === undefined || key === '' ? secret : selectMember(secret, key);
  }

  find(name: string): SecretInfo | undefined {
    const stored = SECRET_RECORDS.find(this.#records, name);
    return stored && this.describe(name, stored);
  }

  *list(): Generator<SecretInfo, void> {
    for (const [name, stored] of SECRET_RECORDS.entries(this.#records)) yield this.describe(name, stored);
  }

  /** Returns the metadata of a record. A record that is not committed yet may use `newKey`, which is not stored either. */
  describe(name: string, stored: StoredSecret, newKey?: DataKey): SecretInfo {
    const versions = stored.versions?.map((one) => {
      const { version, created_at, created_by, from_version } = one;
      const usesNewKey = newKey !== undefined && one.key_id === newKey.id;
      return { version, created_at, created_by, from_version, lost: !usesNewKey && this.#keys.isLost(one) };
    });
    const { job, omitted_roles, roles } = stored;
    return { name, roles, version: newestVersion(stored).version, versions, job, omitted_roles };
  }

  /** Decrypts one version, by default the newest. The caller must have authorized the access. */
  decrypt(name: string, stored: StoredSecret, version = newestVersion(stored).version): ResolvedSecret | Rejection {
    const { versions = [] } = stored;
    const found = versions.find((one) => one.version === version);
    if (found === undefined) {
      const retained = versions.map((one) => one.version).join(', ');
      return reject('not-found', `secret ${name} has no version ${version} (retained versions: ${retained})`);
    }
    const value = this.#keys.decryptValue(name, found);
    return isRejection(value) ? value : { name, version, value };
  }

  usage(): SecretUsage {
    const usage = { secrets: 0, lost: 0, bytes: 0 };
    for (const [, stored] of SECRET_RECORDS.entries(this.#records)) {
      usage.secrets += 1;
      usage.bytes += totalValueBytes(stored);
      if (this.#keys.isLost(newestVersion(stored))) usage.lost += 1;
    }
    return usage;
  }

  /** Selects the record changes that subscribers can observe. Re-encryption is not among them. */
  metadataChanges(changed: readonly ChangedRecord[]): readonly SecretChange[] {
    return changed.flatMap(({ kind, id: name, previous }) => {
      if (kind !== 'secret') return [];
      const stored = previous && SECRET_RECORDS.decode(previous);
      const before = stored && this.describe(name, stored);
      return isDeepStrictEqual(before, this.find(name)) ? [] : [{ name, previousRoles: before?.roles ?? [] }];
    });
  }
}

/** Replaces a value that is a JSON object with its string member `key`. */
function selectMember(secret: ResolvedSecret, key: string): ResolvedSecret | Rejection {
  const fail = (cause: string) =>
    reject('invalid', `cannot select key ${quotedExcerpt(key)} of secret ${secret.name}: ${cause}`);
  const object = parseJsonObject(secret.value);
  if (object === undefined) return fail('the value is not a JSON object');
  if (!Object.hasOwn(object, key)) return fail('the value has no such member');
  const member = object[key];
  return typeof member === 'string' ? { ...secret, value: Buffer.from(member) } : fail('the member is not a string');
}

function parseJsonObject(value: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(value));
    return isJsonObject(parsed) ? parsed : undefined;
  } catch {
    // The parser's error quotes its input, so it must not be passed on.
    return undefined;
  }
}
