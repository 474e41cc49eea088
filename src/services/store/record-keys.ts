/** Store keys of records. Values are self-describing, so a key only needs to be unique. */
import { createHash } from 'node:crypto';
import type { StoredRecordId } from '../core/protocol/protocol.js';

export const FRAMEWORK_KEY = 'framework';
export const APP_PREFIX = 'app/';
export const INSTANCES_PREFIX = 'instances/';
export const VERSIONS_PREFIX = 'versions/';
/**
 * Prefixes of keys that are not core records. They are under `part/` because earlier releases delete unreferenced parts
 * but fail on any other unknown key. Real value parts are numbered from 0.
 */
export const STAGED_VALUE_PREFIX = 'part/-1/';
export const STAGED_DELETIONS_PREFIX = 'part/-2/';
export const RECEIPT_PREFIX = 'part/-3/';
export const INGRESSES_PREFIX = 'part/-9/';
export const KNOWN_INGRESS_PREFIX = 'part/-8/';
/** Prefix of archived jobs, which a takeover skips (archived-jobs.ts). */
export const JOB_ARCHIVE_PREFIX = 'part/-10/';
/** The usage of accounts. It is a record, but an earlier release may delete it like the keys above. */
export const USAGE_KEY = 'part/-4/usage';
/** Prefix of deleted names. They are records too, which an earlier release deletes. */
const DELETION_PREFIX = 'part/-5/';
/** Prefix of unreachable writers, which an earlier release deletes too. */
const WRITER_PREFIX = 'part/-6/';
/** Prefix of file contents, followed by their SHA-256. It is not under `part/`, so that no earlier release deletes them. */
export const FILE_CONTENT_PREFIX = 'file/';
/**
 * Key prefix of journal entries, followed by a sequence number. It is not under `part/`, so that no earlier release
 * deletes them.
 */
export const JOURNAL_PREFIX = 'journal/';
/** Maximum size of an id within a key. Keys are limited to 512 bytes, including prefix and suffix. */
const MAX_ID_BYTES = 400;
const ID_PREFIX_CHARS = 200;

/** Returns a record's key. Instances are excluded, because they share keys (instance-pages.ts). */
export function recordStoreKey(name: Exclude<StoredRecordId, { readonly kind: 'instance' }>): string {
  const id = idIn(name.id);
  if (name.kind === 'deletion') return DELETION_PREFIX + id;
  if (name.kind === 'writer') return WRITER_PREFIX + id;
  return name.kind === 'run' ? `run/${idIn(name.jobId)}/${id}` : `${name.kind}/${id}`;
}

export function instancePageKey(appId: string, page: number): string {
  return `${INSTANCES_PREFIX}${idIn(appId)}/${page}`;
}

export function deploymentOriginalsPageKey(deploymentId: string, page: number): string {
  return `original/${idIn(deploymentId)}/${page}`;
}

export function archivedJobKey(jobId: string, at: number): string {
  return `${JOB_ARCHIVE_PREFIX}${idIn(jobId)}/${at}`;
}

export function valueChunkKey(number: number, at: number): string {
  return `part/${number}/${at}`;
}

/** Returns the number in a `part/` key, or undefined for the key of a record. */
export function parsePartKeyNumber(key: string): number | undefined {
  const isRecord = key === USAGE_KEY || key.startsWith(DELETION_PREFIX) || key.startsWith(WRITER_PREFIX);
  return key.startsWith('part/') && !isRecord ? Number(key.split('/')[1]) : undefined;
}

/**
 * Converts an id for use in a key: "/shop/web" becomes "shop/web". A very long id is truncated and gets a hash suffix.
 */
function idIn(id: string): string {
  const name = id.replace(/^\//, '');
  if (Buffer.byteLength(name) <= MAX_ID_BYTES) return name;
  return `${name.slice(0, ID_PREFIX_CHARS)}~${createHash('sha256').update(name).digest('hex')}`;
}
