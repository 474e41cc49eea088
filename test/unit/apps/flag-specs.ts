/** The definitions that the scheduler stores for the flags of `app run`, `app set`, `job run` and `job schedule`. */
import { type AppEditInput, parseAppEdit } from '../../../src/cli/workloads/app/app-edit.js';
import { type AppDefinitionInput, buildAppDocument } from '../../../src/cli/workloads/app/app-request.js';
import { type JobInput, newJobDocument, withJobFlags } from '../../../src/cli/workloads/job/job-request.js';
import type { AppDocument, JobDocument } from '../../../src/services/formats/native/document-schema.js';
import { toNativeDocument } from '../../../src/services/formats/native/print-document.js';
import { type ReadDocumentOptions, readNativeDocument } from '../../../src/services/formats/native/read-document.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import type { JobSpec } from '../../../src/services/spec/job-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';

const OWN_ENV = { OWN: 'mine' };

function read(document: object, options: ReadDocumentOptions): unknown {
  const spec = readNativeDocument(JSON.parse(JSON.stringify(document)), options);
  if (isSpecErrors(spec)) throw new Error(spec.errors.map(({ at, why }) => `${at.join('.')}: ${why}`).join('\n'));
  return spec;
}

export function specOfAppRun(name: string, input: AppDefinitionInput, options: ReadDocumentOptions = {}): AppSpec {
  return read(buildAppDocument(name, input, OWN_ENV), options) as AppSpec;
}

export function specOfAppSet(existing: AppSpec, input: Partial<AppEditInput>, options: ReadDocumentOptions = {}) {
  const edit = parseAppEdit({ words: [], ...input }, OWN_ENV);
  return read(edit(toNativeDocument(existing) as AppDocument), { ...options, existing }) as AppSpec;
}

/** `job` is the name of a new job, or a stored job. */
export function specOfJobFlags(job: string | JobSpec, input: JobInput, options: ReadDocumentOptions = {}): JobSpec {
  const [before, existing] = typeof job === 'string' ? [newJobDocument(job)] : [toNativeDocument(job), job];
  return read(withJobFlags(before as JobDocument, input, OWN_ENV), { ...options, existing }) as JobSpec;
}
