/**
 * Validates reservation and volume operations against the framework, principal and agent. Rules that depend only on the
 * resources are in offers/resources/operations.ts. See src/wire/proto/DESIGN.md#operations.
 */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import {
  applyConversion,
  listOperationResources,
  operationToConversion,
  type ResourceConversion,
  unallocateConversion,
} from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { describeFeatureRemedy } from '../../../../wire/agent-features.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { mountTextOf } from '../../../../wire/network-volumes.js';
import { validateMountRequests } from '../../../../wire/validation/mount-requests.js';
import { MAX_OPERATIONS_PER_AGENT } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';

export interface OperationContext {
  readonly agent: AgentRecord;
  /** The principal of the framework or of the authenticated operator. */
  readonly principal: string | undefined;
  /** Undefined for an operator call, to which the framework-specific rules do not apply. */
  readonly framework: FrameworkRecord | undefined;
  /** The value of `--roles`. Undefined if all roles are allowed. */
  readonly roles: readonly string[] | undefined;
  /**
   * Whether the caller may view all roles. Only then may an error message list the agent's resources, which reveal the
   * reservations and volumes of other roles.
   */
  readonly seesAllRoles: boolean;
}

const PROVIDERS_MISSING = 'is not supported: it needs a resource provider, which this master does not support';

/** Agents without this capability ignore operations, so an operation would stay pending forever. */
const FEEDBACK_MISSING =
  "the agent's version does not support resource operations or operation feedback (AGENT_OPERATION_FEEDBACK): upgrade it";

const TOO_MANY = `the agent has ${MAX_OPERATIONS_PER_AGENT} pending or unacknowledged operations: try again later`;

/** Validates a normalized operation and returns its resource conversion. Has no side effects. */
export function validateAndBuildConversion(
  context: OperationContext,
  operation: mesos.Offer_Operation,
): ResourceConversion | Rejection {
  if (operation.type === 'CREATE_DISK' || operation.type === 'DESTROY_DISK')
    return reject('unimplemented', `${operation.type} ${PROVIDERS_MISSING}`);
  if (!context.agent.capabilitySet.has('AGENT_OPERATION_FEEDBACK')) return reject('invalid', FEEDBACK_MISSING);
  const conversion = operationToConversion(operation);
  if (isRejection(conversion)) return conversion;
  const error =
    validateOperationId(context, operation) ??
    validateOperationResources(context, operation) ??
    validateMounts(context, operation) ??
    validateByType(context, operation);
  if (error !== undefined) return reject('invalid', error);
  if (context.agent.operations.size >= MAX_OPERATIONS_PER_AGENT) return reject('unavailable', TOO_MANY);
  const after = applyConversion(context.agent.total, unallocateConversion(conversion));
  if (!isRejection(after)) return conversion;
  const { consumed } = unallocateConversion(conversion);
  return context.seesAllRoles || context.agent.total.contains(consumed)
    ? after
    : reject('conflict', `the agent does not contain ${consumed}`);
}

function validateOperationId({ framework }: OperationContext, { id }: mesos.Offer_Operation): string | undefined {
  if (id === undefined) return undefined;
  return framework?.operations.has(id.value) === true ? `operation id '${id.value}' is in use` : undefined;
}

function validateOperationResources(context: OperationContext, operation: mesos.Offer_Operation): string | undefined {
  for (const resource of listOperationResources(operation)) {
    const error = validateResourceSupport(context, resource);
    if (error !== undefined) return `Resource '${resource.name}': ${error}`;
  }
  return undefined;
}

function validateResourceSupport({ agent, framework }: OperationContext, resource: mesos.Resource): string | undefined {
  const stack = resource.reservations ?? [];
  if (stack.length > 1 && !agent.capabilitySet.has('RESERVATION_REFINEMENT'))
    return 'the agent does not support refined reservations';
  if (stack.length > 1 && framework?.has('RESERVATION_REFINEMENT') === false)
    return 'refined reservations need the framework capability RESERVATION_REFINEMENT';
  const isNested = stack.some(({ role }) => role?.includes('/') === true);
  if (isNested && !agent.capabilitySet.has('HIERARCHICAL_ROLE')) return 'the agent does not support hierarchical roles';
  return undefined;
}

/** The scheduler API has also checked the scheduler's lease. A driver's calls do not pass through it. */
function validateMounts({ agent, framework }: OperationContext, operation: mesos.Offer_Operation): string | undefined {
  const text = mountTextOf(operation);
  if (text === undefined) return undefined;
  if (framework === undefined || !isBuiltInFrameworkId(framework.id) || framework.pid !== undefined)
    return 'only the built-in scheduler may mount volumes with a class';
  if (operation.type !== 'CREATE') return 'only a CREATE may have mount requests';
  // Any other agent would create an empty local volume instead.
  if (agent.features['network-volumes'] !== true)
    return `agent ${agent.info.hostname} cannot mount volumes with a class: ${describeFeatureRemedy('network-volumes')}`;
  return validateMountRequests(text, operation.create?.volumes ?? []);
}

function validateByType(context: OperationContext, operation: mesos.Offer_Operation): string | undefined {
  switch (operation.type) {
    case 'RESERVE':
      return validateReserve(context, operation.reserve ?? {});
    case 'CREATE':
      return validateCreate(context, operation.create?.volumes ?? []);
    case 'DESTROY':
      return validateDestroy(context, operation.destroy?.volumes ?? []);
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME':
      return context.agent.capabilitySet.has('RESIZE_VOLUME') ? undefined : 'the agent cannot resize volumes';
    default:
      return undefined;
  }
}

function validateReserve(
  context: OperationContext,
  { resources, source }: mesos.Offer_Operation_Reserve,
): string | undefined {
  if (context.framework !== undefined && (source ?? []).length > 0)
    return "'reserve.source' is for operators only: unreserve first";
  for (const { reservations, allocation_info } of resources ?? []) {
    const { role, principal } = reservations?.at(-1) ?? {};
    const error =
      validateReservationRole(context, role ?? '', allocation_info?.role) ??
      validatePrincipal(context, principal, 'the last reservation');
    if (error !== undefined) return error;
  }
  return undefined;
}

function validateReservationRole(
  { framework, roles }: OperationContext,
  role: string,
  allocationRole: string | undefined,
): string | undefined {
  if (roles !== undefined && !roles.includes(role)) return `role '${role}' is not listed in the master's --roles`;
  if (framework === undefined) return undefined;
  if (role !== allocationRole)
    return `resources allocated to role '${allocationRole}' cannot be reserved to role '${role}'`;
  return framework.roles.includes(role) ? undefined : `the framework is not subscribed to role '${role}'`;
}

function validatePrincipal(
  { principal }: OperationContext,
  given: string | undefined,
  where: string,
): string | undefined {
  if (principal === undefined || given === principal) return undefined;
  return given === undefined
    ? `${where} has no principal: it must be '${principal}'`
    : `${where} has the principal '${given}' instead of '${principal}'`;
}

function validateCreate(context: OperationContext, volumes: readonly mesos.Resource[]): string | undefined {
  for (const { shared, disk } of volumes) {
    if (shared !== undefined && context.framework?.has('SHARED_RESOURCES') === false)
      return 'shared volumes need the framework capability SHARED_RESOURCES';
    const error = validatePrincipal(context, disk?.persistence?.principal, "the volume's persistence");
    if (error !== undefined) return error;
  }
  return undefined;
}

function validateDestroy({ agent }: OperationContext, volumes: readonly mesos.Resource[]): string | undefined {
  for (const volume of volumes) {
    const [entry] = Resources.of([volume]).entries;
    const id = volume.disk?.persistence?.id;
    if (!agent.total.contains(Resources.of([volume]).unallocated())) return `volume '${id}' not found on the agent`;
    for (const { used } of agent.allocations.values())
      if (used.entries.some(({ kind }) => kind.key === entry?.kind.key))
        return `volume '${id}' is in use: kill the tasks that use it first`;
  }
  return undefined;
}
