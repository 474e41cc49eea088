/** The registry records of the secret store. mesoctl/secrets.proto describes their contents. */
import { assertPresent } from '../../../base/assert.js';
import { CIPHERTEXT_OVERHEAD_BYTES } from '../../../security/secrets/aes-gcm.js';
import { jobTieOf } from '../../../security/secrets/job-tie.js';
import * as secrets from '../../../wire/gen/mesoctl-secrets.js';
import { TypedRecords } from '../registry/decoded-records.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';

type RecordReader = Pick<RecordStore, 'all' | 'get'>;

export const SECRET_RECORDS = new TypedRecords('secret', secrets.StoredSecret);
export const TOMBSTONE_RECORDS = new TypedRecords('secret-tombstone', secrets.SecretTombstone);
export const DATA_KEY_RECORDS = new TypedRecords('secret-key', secrets.StoredDataKey);
export const STATE_RECORDS = new TypedRecords('secret-state', secrets.SecretStoreState);
export const SEALED_RECORDS = new TypedRecords('sealed', secrets.StoredVersion);
export const STATE_ID = 'store';

export function readStoreState(records: RecordReader): secrets.SecretStoreState {
  return STATE_RECORDS.find(records, STATE_ID) ?? { revision: 0 };
}

/** Returns whether the registry has ever stored a secret, and therefore needs masters that support secrets. */
export function hasStoredSecrets(records: RecordStore): boolean {
  return records.get('secret-state', STATE_ID) !== undefined;
}

/** Returns the record of the store's next revision. Every change of a secret must include it. */
export function nextStoreState(records: RecordReader, versionFloor = 0): RecordValue {
  const { revision, version_floor = 0 } = readStoreState(records);
  const state = { revision: Number(revision) + 1, version_floor: Math.max(version_floor, versionFloor) };
  return STATE_RECORDS.record(STATE_ID, state);
}

/**
 * Returns the changes after which no account owns the job secrets of a deleted account. Their new owner is not a valid
 * account name.
 */
export function planDisowning(records: RecordReader, account: string): RecordValue[] {
  const changes = [...records.all('secret').keys()].flatMap((name) => {
    const stored = SECRET_RECORDS.find(records, name);
    if (stored === undefined || jobTieOf(stored)?.owner !== account) return [];
    const newest = { ...newestVersion(stored), created_by: `${account} (deleted)` };
    return SECRET_RECORDS.record(name, { ...stored, versions: stored.versions?.with(0, newest) });
  });
  return changes.length === 0 ? [] : [...changes, nextStoreState(records)];
}

export function newestVersion({ versions }: secrets.StoredSecret): secrets.StoredVersion {
  return assertPresent(versions?.[0], 'a stored secret must have a version');
}

/** Returns the plaintext size of all retained versions. */
export function totalValueBytes({ versions = [] }: secrets.StoredSecret): number {
  return versions.reduce((sum, { ciphertext }) => sum + ciphertext.length - CIPHERTEXT_OVERHEAD_BYTES, 0);
}
