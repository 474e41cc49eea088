/** Read-modify-write of registry records with optimistic concurrency: a conflicting write causes a retry. */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { areBytesEqual, type RecordStore, type RecordValue } from '../registry/record-store.js';

/** Retry limit. More failures than this are unlikely to be caused by concurrent writers. */
const MAX_ATTEMPTS = 5;

export interface RecordTransaction<T> {
  readonly changes: readonly RecordValue[];
  /** The record values on which the decision is based. The change applies only if they are unchanged. */
  readonly expected: readonly RecordValue[];
  readonly answer: T;
}

/**
 * Commits the changes that `decide` computes, retrying after concurrent writes. Returns `conflict` if the registry
 * refuses them. Rejects like `RecordStore.change`.
 */
export async function commitRecordsWithRetry<T>(
  records: RecordStore,
  decide: () => RecordTransaction<T> | Rejection,
): Promise<T | Rejection> {
  for (let attempt = 1; ; attempt++) {
    const decision = decide();
    if (isRejection(decision)) return decision;
    const { changes, expected, answer } = decision;
    if (changes.length === 0 && expected.length === 0) return answer;
    const result = await records.change(changes, expected);
    if (result.ok) return answer;
    const isAsExpected = expected.every(({ kind, id, value }) => areBytesEqual(records.get(kind, id), value));
    // Without a concurrent write, a retry would not help: for example, one master's version is too old for the change.
    if (isAsExpected || attempt === MAX_ATTEMPTS) return reject('conflict', result.message);
  }
}
