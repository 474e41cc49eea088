/**
 * Normalizes tasks before validation: converts resources to post-refinement format with the offer's role, and fills in
 * an executor's framework id and the health check type that old frameworks omit. See src/wire/proto/DESIGN.md#accept.
 */
import { shallowMerge } from '../../../../base/merged.js';
import { isRejection, type Rejection } from '../../../../base/rejection.js';
import { listOperationResources, mapOperationResources } from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { toPostRefinement, upgradeResource, validateResources } from '../../../../offers/resources/validation.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { validateLaunchResources } from './resources.js';

/** The number of distinct resource lists to cache. One ACCEPT may mix the tasks of many apps. */
const RECENT_SIZES = 16;

export interface NormalizedTask {
  readonly info: mesos.TaskInfo;
  /** The resources of `info`, tagged with allocation_info. */
  readonly resources: Resources;
  /** The validation error of the resources, if any. */
  readonly resourcesError: string | undefined;
}

interface PreparedResources {
  readonly wire: mesos.Resource[];
  readonly resources: Resources;
  readonly error: string | undefined;
}

/**
 * Normalizes the tasks of one framework and role. Most tasks request identical resources, so recent resource lists are
 * cached and shared between tasks. Each is then parsed, validated and stored only once.
 */
export class TaskNormalizer {
  readonly #recent: { readonly given: readonly mesos.Resource[]; readonly prepared: PreparedResources }[] = [];

  constructor(
    private readonly frameworkId: string,
    readonly role: string,
  ) {}

  prepare(task: mesos.TaskInfo): NormalizedTask | Rejection {
    const { frameworkId, role } = this;
    const prepared = this.#prepareResources(task.resources ?? []);
    if (isRejection(prepared)) return prepared;
    const executor = task.executor === undefined ? undefined : normalizeExecutor(task.executor, frameworkId, role);
    if (isRejection(executor)) return executor;
    const health_check = task.health_check === undefined ? undefined : preparedHealthCheck(task.health_check);
    const info = taskWith(task, prepared.wire, executor, health_check);
    return { info, resources: prepared.resources, resourcesError: prepared.error };
  }

  #prepareResources(given: readonly mesos.Resource[]): PreparedResources | Rejection {
    for (const known of this.#recent) if (samePlainResources(given, known.given)) return known.prepared;
    const wire = preparedResources(given, this.role);
    if (isRejection(wire)) return wire;
    const prepared = { wire, resources: Resources.of(wire), error: validateLaunchResources(wire) };
    if (given.every(isPlainScalar) && this.#recent.unshift({ given, prepared }) > RECENT_SIZES) this.#recent.pop();
    return prepared;
  }
}

/**
 * Copies a task field by field, because a spread is ten times slower to create and to read. The return type ensures
 * that no field is missed.
 */
function taskWith(
  task: mesos.TaskInfo,
  resources: mesos.Resource[],
  executor: mesos.ExecutorInfo | undefined,
  health_check: mesos.HealthCheck | undefined,
): { [Member in keyof Required<mesos.TaskInfo>]: mesos.TaskInfo[Member] } {
  return {
    name: task.name,
    task_id: task.task_id,
    agent_id: task.agent_id,
    resources,
    executor,
    data: task.data,
    command: task.command,
    health_check,
    container: task.container,
    labels: task.labels,
    discovery: task.discovery,
    kill_policy: task.kill_policy,
    check: task.check,
    max_completion_time: task.max_completion_time,
    limits: task.limits,
  };
}

/** Returns whether both lists contain only plain scalars, with the same names, amounts and roles in the same order. */
function samePlainResources(left: readonly mesos.Resource[], right: readonly mesos.Resource[]): boolean {
  if (left.length !== right.length) return false;
  for (let i = 0; i < left.length; i++) if (!samePlainResource(left[i], right[i])) return false;
  return true;
}

function samePlainResource(left: mesos.Resource | undefined, right: mesos.Resource | undefined): boolean {
  if (left === undefined || right === undefined) return false;
  return (
    left.name === right.name &&
    left.scalar?.value === right.scalar?.value &&
    left.allocation_info?.role === right.allocation_info?.role &&
    left.role === right.role &&
    isPlainScalar(left) &&
    isPlainScalar(right)
  );
}

function isPlainScalar(resource: mesos.Resource): boolean {
  return (
    resource.type === 'SCALAR' &&
    resource.ranges === undefined &&
    resource.set === undefined &&
    resource.reservation === undefined &&
    resource.reservations === undefined &&
    resource.disk === undefined &&
    resource.revocable === undefined &&
    resource.shared === undefined &&
    resource.provider_id === undefined
  );
}

export function normalizeExecutor(
  executor: mesos.ExecutorInfo,
  frameworkId: string,
  role: string,
): mesos.ExecutorInfo | Rejection {
  const resources = preparedResources(executor.resources ?? [], role);
  if (isRejection(resources)) return resources;
  return shallowMerge(executor, { resources, framework_id: executor.framework_id ?? { value: frameworkId } });
}

/**
 * Normalizes the resources of a reservation or volume operation. For operator calls, `role` is undefined and no
 * allocation role is added.
 */
export function normalizeOperation(
  operation: mesos.Offer_Operation,
  role: string | undefined,
): mesos.Offer_Operation | Rejection {
  const invalid = validateResources(listOperationResources(operation));
  if (invalid !== undefined) return invalid;
  return mapOperationResources(operation, (given) => {
    const resource = upgradeResource(given);
    if (role === undefined || resource.allocation_info?.role !== undefined) return resource;
    return shallowMerge(resource, { allocation_info: { role } });
  });
}

function preparedResources(given: readonly mesos.Resource[], role: string): mesos.Resource[] | Rejection {
  const invalid = validateResources(given);
  if (invalid !== undefined) return invalid;
  return toPostRefinement(given).map((resource) =>
    resource.allocation_info?.role === undefined ? shallowMerge(resource, { allocation_info: { role } }) : resource,
  );
}

function preparedHealthCheck(check: mesos.HealthCheck): mesos.HealthCheck {
  if (check.type !== undefined) return check;
  if (check.command !== undefined) return { ...check, type: 'COMMAND' };
  return check.http === undefined ? check : { ...check, type: 'HTTP' };
}
