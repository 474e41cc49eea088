/** Formats apps as JSON records (docs/schemas/app-list.json). */

import type { PlanResponse } from '../../../services/api/changes.js';
import type { AppReport } from '../../../services/api/reports.js';
import { oldestVersionUnixSeconds } from '../../../views/fields/services/app.js';

export function appToJson(report: AppReport): Readonly<Record<string, unknown>> {
  const { by, id, problem, ready, rollout, spec, state, version, wait, wanted } = report;
  return {
    id,
    state,
    wanted,
    ready,
    cpus: spec.cpus,
    mem_mb: spec.mem,
    used_cpus: report.used?.cpus,
    used_mem_mb: report.used?.memMb,
    working_set_mb: report.used?.workingSetMb,
    addresses: report.addresses,
    version,
    created_at: new Date(oldestVersionUnixSeconds(report) * 1000).toISOString(),
    deployments: report.deployments,
    rollout: rollout?.state ?? null,
    waiting: wait?.count ?? 0,
    changed_by: by?.principal ?? null,
    message: by?.message ?? null,
    last_failure: failureRecord(report),
    problem:
      problem === undefined ? null : { code: problem.code, summary: problem.summary, cause: problem.cause ?? null },
    verdict: report.verdict,
  };
}

/** One change in a `plan` or `apply` response. Only a `plan` response includes `files`. */
export type Change = Omit<PlannedChange, 'definition' | 'files'> & Partial<Pick<PlannedChange, 'files'>>;
type PlannedChange = PlanResponse['changes'][number];

/** Returns the fields that `app deploy` and `app set` add to a record (docs/schemas/app-deploy.json). */
export function changeToJson({ change, files, keys, kind, restarts, summary }: Change): object {
  return { kind, change, changed_keys: keys, changed_files: files, restarts, summary };
}

function failureRecord({ lastFailure }: AppReport): unknown {
  if (lastFailure === undefined) return null;
  const { at, host, message, state, taskId } = lastFailure;
  return { task: taskId, state, message, host, at: new Date(at).toISOString() };
}
