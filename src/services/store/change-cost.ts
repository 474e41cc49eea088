/**
 * Estimates how much a request adds to the store. Deleting, stopping, scaling down and restarting an app cost nothing,
 * so they are allowed even if the store is full.
 */

import type { ServicesView } from '../core/model/view.js';
import type { JobChange, JobsView } from '../core/protocol/job-protocol.js';
import type { ServicesChange } from '../core/protocol/protocol.js';
import { targetSpecOf, workloadOf } from '../core/read/project-definitions.js';
import { OUTCOMES_PER_PAGE } from '../jobs/outcome-pages.js';
import type { Job } from '../records/jobs.js';
import type { AppSpec } from '../spec/app-spec.js';
import { parseArrayIndexes } from '../spec/array-indexes.js';
import { isDeepEqual } from '../spec/configuration.js';
import type { JobSpec, RunSpec } from '../spec/job-spec.js';
import { assignServicePorts } from '../spec/network/service-ports.js';
import { maxInstancesOf } from '../spec/rules/autoscale-rules.js';
import type { SpecWithFiles } from '../spec/secrets/file-map.js';
import { listFiles, mapFiles, mapJobFiles } from '../spec/secrets/file-map.js';
import { encodeValue } from './codec.js';
import { toStoredFile } from './file-contents.js';
import type { StoreCost } from './store-space.js';

type IsContentStored = (digest: string) => boolean;

const FREE: StoreCost = { bytes: 0, keys: 0 };
/** Estimated record overhead beyond the definition: the key, versions, the rollout and its share of a deployment. */
const RECORD_BYTES = 512;
/** Estimated size of one instance. It is small because similar instances are compressed together. */
const INSTANCE_BYTES = 100;
/** Store keys of a new app: the app, its history and the first page of instances. */
const KEYS_PER_APP = 3;
/** Store keys of a new job: the job and its history. */
const KEYS_PER_JOB = 2;
/** Store keys of a release: its plan and its progress. */
const KEYS_PER_RELEASE = 2;
/** Estimated size of a member's outcome in a deflated page. */
const OUTCOME_BYTES = 16;

export function costOfChange(
  change: ServicesChange,
  view: Pick<ServicesView, 'apps' | 'groups'>,
  isStored: IsContentStored,
  others: readonly StoreCost[] = [],
): StoreCost {
  if (change.type === 'storage-class' && change.storageClass !== null && change.basedOn === null)
    return { bytes: sizeOf(change.storageClass), keys: 1 };
  if (change.type !== 'apps') return FREE;
  const newGroups = (change.groups ?? []).filter((group) => !('isGone' in group) && !view.groups.has(group.id));
  return [
    ...costsOfContents(
      change.apps.flatMap(({ spec }) => spec ?? []),
      isStored,
    ),
    ...change.apps.map(({ id, spec }) => (spec === null ? FREE : costOfApp(spec, view.apps.get(id)?.spec))),
    ...newGroups.map((group) => ({ bytes: sizeOf(group), keys: 1 })),
    ...others,
  ].reduce(add, FREE);
}

/**
 * Estimates the store cost of a release's own records. The size is doubled, because the plan also holds the definitions
 * for a rollback.
 */
export function costOfRelease(
  change: ServicesChange,
  { jobs, view }: { readonly view: ServicesView; readonly jobs: JobsView },
): StoreCost {
  const spec = change.type === 'project' ? targetSpecOf(view, jobs, change) : undefined;
  if (spec === undefined) return FREE;
  const services = Object.values(spec.services).map((service) => mapFiles(workloadOf(service), toStoredFile));
  return { bytes: 2 * sizeOf({ ...spec, services }), keys: KEYS_PER_RELEASE };
}

/**
 * Estimates the store cost of a job change. `pending` is the job's new definition, if the same request also creates or
 * replaces the job.
 */
export function costOfJobChange(
  change: JobChange,
  view: Pick<JobsView, 'findJob' | 'jobs' | 'runsOf'>,
  isStored: IsContentStored,
  pending?: JobSpec,
): StoreCost {
  if (change.type === 'put-job') {
    const before = view.jobs.get(change.spec.id);
    const bytes = Math.max(0, sizeOfJob(change) - sizeOfJob(before));
    return costsOfContents([change.spec.run], isStored).reduce(add, { bytes, keys: before ? 0 : KEYS_PER_JOB });
  }
  if (change.type !== 'run-job' && change.type !== 'retry-run') return FREE;
  // A run has its own copy of the definition.
  const job = pending === undefined ? view.findJob(change.jobId) : { spec: pending };
  // An archived job is stored like a new one again.
  const returning = job && pending === undefined && !view.jobs.has(change.jobId) ? job.spec : undefined;
  const run = add(
    { bytes: sizeOf([{ ...change, spec: undefined }, job && mapJobFiles(job, toStoredFile).spec]), keys: 1 },
    returning ? costOfJobChange({ type: 'put-job', spec: returning }, view, isStored) : FREE,
  );
  if (change.type === 'run-job') return add(run, costOfMembers(countMembers({ ...job?.spec.run, ...change.settings })));
  const { succeeded = 0, total = 0 } = view.runsOf(change.jobId).find(({ id }) => id === change.runId)?.members ?? {};
  return add(run, costOfMembers(total - succeeded));
}

function countMembers({ array, nodes = 0 }: Pick<RunSpec, 'array' | 'nodes'>): number {
  const indexes = array === undefined ? undefined : parseArrayIndexes(array);
  return typeof indexes === 'object' ? indexes.count : nodes;
}

/** Counts only the outcomes. The records of live members use the share of the store that is reserved for running tasks. */
function costOfMembers(count: number): StoreCost {
  return { bytes: count * OUTCOME_BYTES, keys: Math.ceil(count / OUTCOMES_PER_PAGE) };
}

function costOfApp(spec: AppSpec, before: AppSpec | undefined): StoreCost {
  const instanceBytes = Math.max(0, maxInstancesOf(spec) - (before ? maxInstancesOf(before) : 0)) * INSTANCE_BYTES;
  if (before === undefined) return { bytes: sizeOfApp(spec) + instanceBytes, keys: KEYS_PER_APP };
  const { allAgents, autoscale, instances } = before;
  const withPorts = assignServicePorts({ ...spec, allAgents, autoscale, instances }, before, new Set(), {
    next: () => 0,
  });
  if (isDeepEqual(withPorts, before)) return { bytes: instanceBytes, keys: 0 };
  // The old definition moves to the history, and the deployment keeps a second copy until it ends.
  return { bytes: sizeOfApp(spec) + sizeOfApp(before) + instanceBytes, keys: 0 };
}

/** Returns the cost of each distinct file content that the store does not have yet. */
function costsOfContents(specs: readonly SpecWithFiles[], isStored: IsContentStored): readonly StoreCost[] {
  const contents = new Map(specs.flatMap(listFiles).map((file) => [toStoredFile(file).sha256, file.content]));
  return [...contents].flatMap(([digest, content]) =>
    digest === undefined || isStored(digest) ? [] : { bytes: sizeOf(content), keys: 1 },
  );
}

function add(a: StoreCost, b: StoreCost): StoreCost {
  return { bytes: a.bytes + b.bytes, keys: a.keys + b.keys };
}

function sizeOfApp(spec: AppSpec): number {
  return sizeOf(mapFiles(spec, toStoredFile));
}

function sizeOfJob(job: Pick<Job, 'spec'> | undefined): number {
  return job === undefined ? 0 : sizeOf(mapJobFiles(job, toStoredFile).spec);
}

function sizeOf(definition: unknown): number {
  return encodeValue(definition).length + RECORD_BYTES;
}
