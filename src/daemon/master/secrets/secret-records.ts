/** The registry records of the secret store. mesoctl/secrets.proto describes their contents. */
import { assertPresent } from '../../../base/assert.js';
import { CIPHERTEXT_OVERHEAD_BYTES } from '../../../security/secrets/aes-gcm.js';
import * as secrets from '../../../wire/gen/mesoctl-secrets.js';
import { TypedRecords } from '../registry/decoded-records.js';
import type { RecordStore } from '../registry/record-store.js';

export const SECRET_RECORDS = new TypedRecords('secret', secrets.StoredSecret);
export const TOMBSTONE_RECORDS = new TypedRecords('secret-tombstone', secrets.SecretTombstone);
export const DATA_KEY_RECORDS = new TypedRecords('secret-key', secrets.StoredDataKey);
export const STATE_RECORDS = new TypedRecords('secret-state', secrets.SecretStoreState);
export const SEALED_RECORDS = new TypedRecords('sealed', secrets.StoredVersion);
export const STATE_ID = 'store';

export function readStoreState(records: RecordStore): secrets.SecretStoreState {
  return STATE_RECORDS.find(records, STATE_ID) ?? { revision: 0 };
}

/** Returns whether the registry has ever stored a secret, and therefore needs masters that support secrets. */
export function hasStoredSecrets(records: RecordStore): boolean {
  return records.get('secret-state', STATE_ID) !== undefined;
}

export function newestVersion({ versions }: secrets.StoredSecret): secrets.StoredVersion {
  return assertPresent(versions?.[0], 'a stored secret must have a version');
}

/** Returns the plaintext size of all retained versions. */
export function totalValueBytes({ versions = [] }: secrets.StoredSecret): number {
  return versions.reduce((sum, { ciphertext }) => sum + ciphertext.length - CIPHERTEXT_OVERHEAD_BYTES, 0);
}
