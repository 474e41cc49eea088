/**
 * Builds task and executor records from a re-registering agent's report. The functions return undefined for invalid
 * resources.
 */
import { shallowMerge } from '../../../../base/merged.js';
import { isRejection, type Rejection } from '../../../../base/rejection.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { toPostRefinement, validateResources } from '../../../../offers/resources/validation.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { ExecutorRecord } from '../model/agent-allocation.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { ParsedResources } from '../model/message-memo.js';
import { TaskRecord } from '../model/task.js';

/** Validates and normalizes resources. Old reports may lack the allocation role, which defaults to `*`. */
function parseResources(reported: readonly mesos.Resource[]): ParsedResources | Rejection {
  const invalid = validateResources(reported);
  if (invalid !== undefined) return invalid;
  const wire = toPostRefinement(reported).map((resource) =>
    resource.allocation_info?.role === undefined
      ? shallowMerge(resource, { allocation_info: { role: '*' } })
      : resource,
  );
  return { wire, resources: Resources.of(wire) };
}

export function parseReportedResources(reported: readonly mesos.Resource[]): Resources | undefined {
  const parsed = parseResources(reported);
  return isRejection(parsed) ? undefined : parsed.resources;
}

export function parseReportedTask(message: mesos.Task, framework: FrameworkRecord): TaskRecord | undefined {
  const parsed = framework.reportedTaskResources.get(message.resources ?? [], parseResources);
  if (isRejection(parsed)) return undefined;
  const task = shallowMerge(message, {
    resources: parsed.wire,
    statuses: message.statuses?.map((status) => (status.data === undefined ? status : { ...status, data: undefined })),
  });
  return new TaskRecord(task, parsed.resources);
}

export function parseReportedExecutor(
  info: mesos.ExecutorInfo,
  frameworkId: string,
  agentId: string,
): ExecutorRecord | undefined {
  const parsed = parseResources(info.resources ?? []);
  if (isRejection(parsed)) return undefined;
  return new ExecutorRecord(frameworkId, agentId, { ...info, resources: parsed.wire }, parsed.resources);
}
