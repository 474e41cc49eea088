/** Rules for a job's batch settings and dependencies that need no other job. Pure. */
import { parseArrayIndexes } from '../array-indexes.js';
import type { BatchSettings, JobSpec } from '../job-spec.js';
import type { FieldError } from '../spec-errors.js';

export const INVALID_WAIT_MESSAGE = 'must be a positive duration, or "unlimited"';

export function* validateBatchSettings({ array, maxFailures, nodes }: BatchSettings): Iterable<FieldError> {
  if (array === undefined) {
    if (maxFailures !== undefined)
      yield { at: ['max_failures'], why: 'only an array has a limit on failures: set "array" (--array)' };
    return;
  }
  const indexes = parseArrayIndexes(array);
  if (typeof indexes === 'string') yield { at: ['array'], why: indexes };
  if (nodes !== undefined)
    yield { at: ['nodes'], why: 'a run cannot be both an array and a gang: remove "array" or "nodes"' };
}

/** `key` is the key under which the definition lists its parents. */
export function* validateJobDependencies(
  { dependencies, schedules, suspended }: JobSpec,
  key = 'dependencies',
): Iterable<FieldError> {
  if (dependencies === undefined) {
    if (suspended)
      yield { at: ['suspended'], why: 'requires "after". To suspend a schedule, set its "enabled" to false' };
    return;
  }
  if (schedules.length > 0)
    yield { at: [key], why: 'a job cannot have both dependencies and a schedule: remove one of them' };
  const repeated = dependencies.find((id, i) => dependencies.indexOf(id) !== i);
  if (repeated !== undefined) yield { at: [key], why: `the parent "${repeated}" is listed twice` };
}
