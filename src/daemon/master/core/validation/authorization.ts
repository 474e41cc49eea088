/**
 * Authorizes registrations, launches and operations. The actions and objects that each requires follow Mesos (its
 * src/master/authorization.cpp). Callers decide how to report a denial. See docs/explanations/security-model.md.
 */

import { type Caller, isServicesCaller, rightsKey, SERVICES_PRINCIPAL } from '../../../../security/caller.js';
import { FULL_VISIBILITY_ACTIONS, type MesosActionName } from '../../../../security/rules/actions.js';
import { type ActionObject, ALLOW_ALL_APPROVER, type Approver } from '../../../../security/rules/approver.js';
import { mayActAsRoot } from '../../../../security/rules/root-user.js';
import { hasCsiVolume } from '../../../../wire/csi-volumes.js';
import { parseDockerSemantics } from '../../../../wire/docker-semantics.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isCliLaunchFramework } from '../../../../wire/launch-label.js';
import { isDockerEngineContainer } from '../../../../wire/system-container.js';
import { rolesOfFramework } from '../../../../wire/validation/framework-info.js';
import { DEFAULT_ROLE } from '../../../../wire/validation/roles.js';
import { rootEquivalenceReason } from '../../../../wire/validation/root-equivalence.js';
import { usersOfTask } from '../../../../wire/validation/task-users.js';
import type { FrameworkAuthorizationScope } from '../model/view.js';

/** An action and its object. An undefined object stands for any object. */
export type RequiredPermission = readonly [action: MesosActionName, object?: ActionObject | undefined];

export function hasAllPermissions(
  approver: Approver,
  caller: Caller,
  required: readonly RequiredPermission[],
): boolean {
  return required.every(([action, object]) => approver.approves(caller, action, object));
}

/** Returns whether the caller may view the whole cluster. */
export function canViewWholeCluster(approver: Approver, caller: Caller): boolean {
  return FULL_VISIBILITY_ACTIONS.every((action) => approver.approvesAll(caller, action));
}

/** Returns a key that is equal for callers with the same visibility. '' means unrestricted. */
export function callerVisibilityKey(approver: Approver, caller: Caller): string {
  if (canViewWholeCluster(approver, caller)) return '';
  // These are all the caller fields on which authorization depends.
  return rightsKey(caller) + JSON.stringify([caller.isRoot, caller.claims]);
}

/** Returns the identity to authorize. An unauthenticated scheduler acts as the principal in its FrameworkInfo. */
export function resolveSchedulerCaller(caller: Caller, { principal }: mesos.FrameworkInfo): Caller {
  return caller.principal !== undefined || principal === undefined ? caller : { ...caller, principal };
}

/** Returns the Mesos error message if the authenticated principal differs from the framework's. */
export function validateFrameworkPrincipal({ principal }: Caller, info: mesos.FrameworkInfo): string | undefined {
  if (principal === undefined || principal === info.principal) return undefined;
  return `Authenticated principal '${principal}' does not match principal '${info.principal ?? ''}' set in \`FrameworkInfo\``;
}

/**
 * Builds the authorization object for a framework. With `role`, the object represents one of its tasks, executors or
 * offers and is authorized by that role alone.
 */
export function toFrameworkActionObject(
  { info, roles }: FrameworkAuthorizationScope,
  value: string,
  role?: string,
): ActionObject {
  return { value, owner: info.principal, roles: role === undefined ? [...roles] : [role] };
}

/** Returns the Mesos error message if the caller may not register a framework with these roles. */
export function authorizeFrameworkRegistration(
  approver: Approver,
  caller: Caller,
  info: mesos.FrameworkInfo,
): string | undefined {
  const roles = rolesOfFramework(info);
  const required =
    roles.length === 0
      ? [['register_frameworks'] as const]
      : roles.map((value) => ['register_frameworks', { value }] as const);
  return hasAllPermissions(approver, resolveSchedulerCaller(caller, info), required)
    ? undefined
    : `Not authorized to register framework ${info.id?.value ?? ''} with roles { ${[...roles].sort().join(', ')} }${launchHint(info, '--role', roles, caller.roles) || missingRoleHint(roles, caller)}`;
}

/** Names the account's roles for a framework that has set none, whose operator may not know that it needs one. */
function missingRoleHint(roles: readonly string[], { roles: allowed = [] }: Caller): string {
  const isMissing =
    allowed.length > 0 && !allowed.includes(DEFAULT_ROLE) && roles.every((role) => role === DEFAULT_ROLE);
  return isMissing ? `. Set the framework's role to one of: ${allowed.join(', ')}` : '';
}

/**
 * Names the flag of `task launch` to change, and the account's values that were not refused. Other frameworks do
 * not have that flag.
 */
function launchHint(
  info: mesos.FrameworkInfo,
  flag: string,
  refused: readonly string[],
  ofAccount: readonly string[] = [],
): string {
  if (!isCliLaunchFramework(info.labels)) return '';
  const others = ofAccount.filter((value) => !refused.includes(value));
  return `. Set ${flag} to ${others.length === 0 ? 'a value that the masters allow' : `one of: ${others.join(', ')}`}`;
}

function userHint(caller: Caller, info: mesos.FrameworkInfo, task: mesos.TaskInfo, refused: string): string {
  if (
    isCliLaunchFramework(info.labels) &&
    isDockerEngineContainer(task.container) &&
    (refused === 'root' || !mayActAsRoot(caller))
  )
    return '. Docker Engine containers require root, so remove --runtime docker';
  return launchHint(info, parseDockerSemantics(task) === undefined ? '--user' : '--host-user', [refused], caller.runAs);
}

/** Returns an error message if the caller may not register an agent with these static reservations. */
export function authorizeAgentRegistration(
  approver: Approver,
  caller: Caller,
  info: mesos.AgentInfo,
): string | undefined {
  const roles = new Set((info.resources ?? []).map((resource) => roleOf(stackOf(resource).at(-1))));
  roles.delete(DEFAULT_ROLE);
  const required: readonly RequiredPermission[] = [
    ['register_agents'],
    ...Array.from(roles, (value): RequiredPermission => ['reserve_resources', { value }]),
  ];
  const refused = firstDenied(approver, caller, required);
  return refused === undefined
    ? undefined
    : `${nameOf(caller)} is not authorized to ${refused}: see --acls of the masters`;
}

/** Returns an error message unless the caller may run as every user that the task uses. `role` is the offer's role. */
export function authorizeLaunch(
  approver: Approver,
  caller: Caller,
  { info, task, role }: { readonly info: mesos.FrameworkInfo; readonly task: mesos.TaskInfo; readonly role: string },
): string | undefined {
  // Fast path for open clusters, because launches are frequent.
  if (approver === ALLOW_ALL_APPROVER) return undefined;
  for (const value of usersOfTask(task, info))
    if (!approver.approves(caller, 'run_tasks', { value, owner: info.principal, roles: [role] }))
      return `${nameOf(caller)} is not authorized to run tasks as user '${value}'${userHint(caller, info, task, value)}`;
  if (!mayActAsRoot(caller) && [...(task.resources ?? []), ...(task.executor?.resources ?? [])].some(isAppVolume))
    return `${nameOf(caller)} may not run tasks as root, which is required to use the persistent volume of an app`;
  // The services process is exempt: it checks apps on submission, and apps stored by an earlier release must keep
  // running.
  const needsRoot =
    !isServicesCaller(caller) &&
    [task.container, task.executor?.container].some((one) => isDockerEngineContainer(one) || hasCsiVolume(one));
  const privilege = (needsRoot ? mayRunAsRoot(approver, caller, info, role) : mayActAsRoot(caller))
    ? undefined
    : (rootEquivalenceReason(task.container) ?? rootEquivalenceReason(task.executor?.container));
  return privilege === undefined ? undefined : `${nameOf(caller)} may not run tasks as root, and ${privilege}`;
}

/**
 * Whether the resource is a persistent volume of an app. Authorization treats such a volume as owned by root, because
 * the master does not know the app's user.
 */
function isAppVolume(resource: mesos.Resource): boolean {
  return resource.disk?.persistence !== undefined && stackOf(resource).at(-1)?.principal === SERVICES_PRINCIPAL;
}

/** Returns whether --run-as, --acls and --no-root-submissions allow the caller to run tasks as root. */
export function mayRunAsRoot(approver: Approver, caller: Caller, info: mesos.FrameworkInfo, role: string): boolean {
  return approver.approves(caller, 'run_tasks', { value: 'root', owner: info.principal, roles: [role] });
}

/**
 * Returns an error message if the caller may not perform the operation. Its resources must be in the reservation stack
 * format.
 */
export function authorizeOperation(
  approver: Approver,
  caller: Caller,
  operation: mesos.Offer_Operation,
): string | undefined {
  const refused = firstDenied(approver, caller, requiredPermissions(operation));
  return refused === undefined ? undefined : `${nameOf(caller)} is not authorized to ${refused}`;
}

/** Describes the first denied permission, or returns undefined if all are granted. */
function firstDenied(approver: Approver, caller: Caller, required: readonly RequiredPermission[]): string | undefined {
  const refused = required.find(([action, object]) => !approver.approves(caller, action, object));
  if (refused === undefined) return undefined;
  const [action, object] = refused;
  return `${action.replaceAll('_', ' ')}${object?.value === undefined ? '' : ` of '${object.value}'`}`;
}

function nameOf({ principal }: Caller): string {
  return principal === undefined ? 'An anonymous caller' : `Principal '${principal}'`;
}

function requiredPermissions(operation: mesos.Offer_Operation): readonly RequiredPermission[] {
  const { reserve, unreserve, create, destroy, grow_volume: grow, shrink_volume: shrink } = operation;
  switch (operation.type) {
    case 'RESERVE':
      return reservations(reserve ?? {});
    case 'UNRESERVE':
      return (unreserve?.resources ?? []).map((resource) => unreservation(stackOf(resource).at(-1)));
    case 'CREATE':
      return (create?.volumes ?? []).map((volume) => ofRole('create_volumes', stackOf(volume).at(-1)));
    case 'DESTROY':
      return (destroy?.volumes ?? []).map((volume) => [
        'destroy_volumes',
        {
          value: volume.disk?.persistence?.principal ?? '',
          roles: [roleOf(stackOf(volume).at(-1))],
          users: isAppVolume(volume) ? ['root'] : [],
        },
      ]);
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME': {
      const volume = grow?.volume ?? shrink?.volume;
      const [action, object] = ofRole('resize_volumes', volume === undefined ? undefined : stackOf(volume).at(-1));
      return [[action, { ...object, users: volume !== undefined && isAppVolume(volume) ? ['root'] : [] }]];
    }
    default:
      // Disk operations need a resource provider and are rejected as unsupported elsewhere.
      return [];
  }
}

type Reservation = mesos.Resource_ReservationInfo | undefined;

/**
 * Returns the permissions for RESERVE. With a `source`, the reservations that differ from the target are unreserved and
 * then reserved again.
 */
function reservations({ resources = [], source = [] }: mesos.Offer_Operation_Reserve): readonly RequiredPermission[] {
  if (source.length === 0) return resources.map((resource) => ofRole('reserve_resources', stackOf(resource).at(-1)));
  const target = resources[0] === undefined ? [] : stackOf(resources[0]);
  return source.flatMap((resource): readonly RequiredPermission[] => {
    const before = stackOf(resource);
    let common = 0;
    while (common < before.length && common < target.length && isSame(before[common], target[common])) common++;
    return [
      ...before.slice(common).map(unreservation),
      ...target.slice(common).map((reservation) => ofRole('reserve_resources', reservation)),
    ];
  });
}

function isSame(one: Reservation, other: Reservation): boolean {
  return one?.role === other?.role && one?.principal === other?.principal && one?.type === other?.type;
}

function stackOf({ reservations: stack = [] }: mesos.Resource): readonly mesos.Resource_ReservationInfo[] {
  return stack;
}

function roleOf(reservation: Reservation): string {
  return reservation?.role ?? DEFAULT_ROLE;
}

function ofRole(action: MesosActionName, reservation: Reservation): RequiredPermission {
  return [action, { value: roleOf(reservation) }];
}

function unreservation(reservation: Reservation): RequiredPermission {
  return ['unreserve_resources', { value: reservation?.principal, roles: [roleOf(reservation)] }];
}
