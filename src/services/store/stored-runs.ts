/** Stored form of a job's run history. Most runs share a definition, which is stored once and loaded as one object. */

import type { JobRecord } from '../core/protocol/job-protocol.js';
import type { Run } from '../records/jobs.js';
import type { JobSpec } from '../spec/job-spec.js';

type RunsRecord = Extract<JobRecord, { readonly kind: 'runs' }>;

export interface StoredRuns extends Omit<RunsRecord, 'runs'> {
  readonly specs: readonly JobSpec[];
  /** Each run's `spec` is an index into `specs`. */
  readonly runs: readonly (Omit<Run, 'spec'> & { readonly spec: number })[];
}

export function toStoredRuns({ jobId, kind, runs }: RunsRecord): StoredRuns {
  const specs: JobSpec[] = [];
  const indexes = new Map<JobSpec | string, number>();
  const specIndexOf = (spec: JobSpec): number => {
    const known = indexes.get(spec);
    if (known !== undefined) return known;
    const text = JSON.stringify(spec);
    const index = indexes.get(text) ?? specs.push(spec) - 1;
    indexes.set(spec, index).set(text, index);
    return index;
  };
  return { kind, jobId, runs: runs.map((run) => ({ ...run, spec: specIndexOf(run.spec) })), specs };
}

export function fromStoredRuns({ jobId, kind, runs, specs }: StoredRuns): RunsRecord {
  const whole = runs.flatMap(({ spec: index, ...run }) => {
    const spec = specs[index];
    return spec === undefined ? [] : [{ ...run, spec }];
  });
  return { kind, jobId, runs: whole };
}
