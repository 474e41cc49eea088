/** Converts the batch flags of `job run` and `job schedule` into the keys of a request. */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { withoutUndefined } from '../../../base/json-object.js';
import { readRunRequest } from '../../../services/formats/metronome/batch-settings.js';
import type { JobDocument } from '../../../services/formats/native/document-schema.js';
import { DURATION } from '../../../services/formats/native/units.js';
import type { BatchSettings } from '../../../services/spec/job-spec.js';
import { isSpecErrors } from '../../../services/spec/spec-errors.js';

export interface BatchFlags extends Omit<BatchSettings, 'maxFailures'> {
  readonly 'max-failures'?: number | undefined;
  readonly 'max-wait'?: string | undefined;
}

type BatchKeys = Pick<
  JobDocument,
  'array' | 'max_failures' | 'nodes' | 'preemptible' | 'priority' | 'requeue' | 'wait'
>;

/** Returns the keys that the flags set. Throws BAD_INPUT that names the flag. */
export function parseBatchFlags(flags: BatchFlags): BatchKeys {
  const { array, 'max-failures': max_failures, 'max-wait': wait, nodes, preemptible, priority, requeue } = flags;
  const keys = { array, max_failures, nodes, preemptible, priority, requeue, wait };
  const read = readRunRequest(keys);
  if (!isSpecErrors(read)) {
    const seconds = read.settings?.maxLaunchDelaySeconds;
    return withoutUndefined({ ...keys, wait: seconds === undefined ? undefined : DURATION.format(seconds) });
  }
  const [error = { at: [], why: read.message }] = read.errors;
  const key = String(error.at.at(-1));
  throw invalidFlagError(key === 'wait' ? '--max-wait' : `--${key.replace('_', '-')}`, error.why);
}
