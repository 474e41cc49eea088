/** Derives the identity of a stored record. Writing a record replaces the one with the same name. */

import { deletionIdOf } from '../../records/deletions.js';
import { outcomePageId } from './job-protocol.js';
import type { StoredRecord, StoredRecordId } from './protocol.js';

/** Every record kind except the singleton framework and usage records and instances, which are stored in pages. */
type NamedRecord = Exclude<StoredRecord, { readonly kind: 'framework' | 'usage' | 'instance' }>;

export function storedRecordIdOf(record: NamedRecord): Exclude<StoredRecordId, { readonly kind: 'instance' }> {
  switch (record.kind) {
    case 'app':
      return { kind: 'app', id: record.app.spec.id };
    case 'versions':
      return { kind: 'versions', id: record.appId };
    case 'group':
      return { kind: 'group', id: record.group.id };
    case 'reservation':
      return { kind: 'reservation', id: record.reservation.instanceId };
    case 'deployment':
      return { kind: 'deployment', id: record.deployment.id };
    case 'deletion':
      return { kind: 'deletion', id: deletionIdOf(record.deletion) };
    case 'writer':
      return { kind: 'writer', id: record.writer.taskId };
    case 'storage-class':
      return { kind: 'storage-class', id: record.storageClass.name };
    case 'release':
    case 'release-plan':
      return { kind: record.kind, id: record.id };
    case 'job':
      return { kind: 'job', id: record.job.spec.id };
    case 'archived-job':
      return { kind: 'archived-job', id: record.entry.id, dataBytes: record.entry.data.length };
    case 'member':
      return { kind: 'member', id: record.member.id };
    case 'outcomes':
      return { kind: 'outcomes', id: outcomePageId(record.page) };
    case 'runs':
      return { kind: 'runs', id: record.jobId };
    case 'run':
      return { kind: 'run', jobId: record.run.jobId, id: record.run.id };
  }
}
