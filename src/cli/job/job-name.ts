/** Resolves jobs by their exact ID, and runs by an ID prefix or suffix. */

import { MesoError } from '../../base/error.js';
import { findNearest } from '../../base/text/nearest.js';
import { sh } from '../../base/text/shell-word.js';
import { ID_SEGMENT_PATTERN, INVALID_JOB_ID_MESSAGE } from '../../services/api/definitions.js';
import type { JobReport, RunReport } from '../../services/api/reports.js';

/** Returns the job with the given name. Throws NOT_FOUND if there is none. */
export function findJob<Found extends { readonly spec: { readonly id: string } }>(
  jobs: readonly Found[],
  name: string,
): Found {
  const found = jobs.find(({ spec }) => spec.id === name);
  if (found !== undefined) return found;
  const intended = findNearest(
    name,
    jobs.map(({ spec }) => spec.id),
  );
  const guess = intended === undefined ? '' : `. Did you mean "${intended}"?`;
  throw new MesoError('NOT_FOUND', `job "${name}" not found${guess}`, { suggestions: ['mesoctl job list'] });
}

/** Validates the ID of a job that may be created. A slash would change the API path. Throws BAD_INPUT. */
export function checkJobId(id: string): void {
  if (!ID_SEGMENT_PATTERN.test(id)) throw new MesoError('BAD_INPUT', `"${id}": ${INVALID_JOB_ID_MESSAGE}`);
}

/** Parses JOB or JOB/RUN. Throws BAD_INPUT. */
export function parseJobRunReference(target: string): { readonly job: string; readonly run: string | undefined } {
  const [job = '', run, ...more] = target.split('/');
  if (job === '' || run === '' || more.length > 0)
    throw new MesoError('BAD_INPUT', `"${target}" is neither JOB nor JOB/RUN`, { suggestions: ['mesoctl job list'] });
  return { job, run };
}

/** Finds a run by its ID, or by a unique prefix or suffix. Throws NOT_FOUND or AMBIGUOUS. */
export function findRun({ runs, spec }: JobReport, name: string): RunReport {
  // Prefer an exact match: a scheduled run's ID is a prefix of the IDs of manual runs from the same second.
  const exact = runs.find(({ id }) => id === name || id === `${spec.id}.${name}`);
  if (exact !== undefined) return exact;
  const [first, ...others] = runs.filter(
    ({ id }) => id.startsWith(name) || id.startsWith(`${spec.id}.${name}`) || id.endsWith(name),
  );
  const suggestions = [sh`mesoctl job show ${spec.id}`];
  if (first === undefined) throw new MesoError('NOT_FOUND', `${spec.id} has no run ${name}`, { suggestions });
  if (others.length === 0) return first;
  throw new MesoError('AMBIGUOUS', `${others.length + 1} runs of ${spec.id} match "${name}"`, { suggestions });
}
