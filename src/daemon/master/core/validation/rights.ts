/**
 * What whoever asks may do, in terms of frameworks, tasks and operations: which actions and objects each comes to is Mesos' choice
 * (src/master/authorization.cpp there). What follows from a no is said where these are asked. See docs/security.md.
 */
import { type Caller, isServices } from '../../../../security/caller.js';
import { type MesosActionName, SEEING_EVERYTHING } from '../../../../security/rules/actions.js';
import { type ActionObject, ALLOWS_EVERYTHING, type Approver } from '../../../../security/rules/approver.js';
import { mayActAsRoot } from '../../../../security/rules/root-user.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isEngineContainer } from '../../../../wire/system-container.js';
import { rolesOfFramework } from '../../../../wire/validation/framework-info.js';
import { DEFAULT_ROLE } from '../../../../wire/validation/roles.js';
import { rootPowerOf } from '../../../../wire/validation/root-power.js';
import { usersOfTask } from '../../../../wire/validation/task-users.js';
import type { FrameworkScope } from '../model/view.js';

/** An action and what it is done to; undefined: whatever there is. */
export type Asked = readonly [action: MesosActionName, object?: ActionObject | undefined];

export function mayAll(approver: Approver, caller: Caller, asked: readonly Asked[]): boolean {
  return asked.every(([action, object]) => approver.approves(caller, action, object));
}

/** Whether nothing of the cluster is kept from them. */
export function seesEverything(approver: Approver, caller: Caller): boolean {
  return SEEING_EVERYTHING.every((action) => approver.approvesAll(caller, action));
}

/** Equal for those who see the same; '': everything. */
export function sightOf(approver: Approver, caller: Caller): string {
  if (seesEverything(approver, caller)) return '';
  // All that rules look at.
  const { claims, isRoot, level, principal, roles, runAs } = caller;
  return JSON.stringify([principal, level, roles, runAs, isRoot, claims]);
}

/** A scheduler that nobody asked who it is acts as the principal that its framework names. */
export function schedulerOf(caller: Caller, { principal }: mesos.FrameworkInfo): Caller {
  return caller.principal !== undefined || principal === undefined ? caller : { ...caller, principal };
}

/** In the words of Mesos: why `caller` does not speak for the framework. */
export function principalComplaint({ principal }: Caller, info: mesos.FrameworkInfo): string | undefined {
  if (principal === undefined || principal === info.principal) return undefined;
  return `Authenticated principal '${principal}' does not match principal '${info.principal ?? ''}' set in \`FrameworkInfo\``;
}

/** Describes a framework to the rules. With `role`, describes one of its tasks, executors or offers, which is judged by that role alone. */
export function frameworkObject({ info, roles }: FrameworkScope, value: string, role?: string): ActionObject {
  return { value, owner: info.principal, roles: role === undefined ? [...roles] : [role] };
}

/** In the words of Mesos. */
export function registrationComplaint(
  approver: Approver,
  caller: Caller,
  info: mesos.FrameworkInfo,
): string | undefined {
  const roles = rolesOfFramework(info);
  const asked =
    roles.length === 0
      ? [['register_frameworks'] as const]
      : roles.map((value) => ['register_frameworks', { value }] as const);
  return mayAll(approver, schedulerOf(caller, info), asked)
    ? undefined
    : `Not authorized to register framework ${info.id?.value ?? ''} with roles { ${[...roles].sort().join(', ')} }`;
}

/** Why the agent may not come in with what it says to be reserved on it. */
export function agentComplaint(approver: Approver, caller: Caller, info: mesos.AgentInfo): string | undefined {
  const roles = new Set((info.resources ?? []).map((resource) => roleOf(stackOf(resource).at(-1))));
  roles.delete(DEFAULT_ROLE);
  const asked: readonly Asked[] = [
    ['register_agents'],
    ...Array.from(roles, (value): Asked => ['reserve_resources', { value }]),
  ];
  const refused = refusedOf(approver, caller, asked);
  return refused === undefined
    ? undefined
    : `${nameOf(caller)} is not authorized to ${refused}: see --acls of the masters`;
}

/** `role`: of the offer. Everybody as whom something of the task runs must be allowed. */
export function rightsComplaint(
  approver: Approver,
  caller: Caller,
  { info, task, role }: { readonly info: mesos.FrameworkInfo; readonly task: mesos.TaskInfo; readonly role: string },
): string | undefined {
  // In open clusters a launch, of which there are many, costs nothing more.
  if (approver === ALLOWS_EVERYTHING) return undefined;
  for (const value of usersOfTask(task, info))
    if (!approver.approves(caller, 'run_tasks', { value, owner: info.principal, roles: [role] }))
      return `${nameOf(caller)} is not authorized to run tasks as user '${value}'`;
  // The services check an app when it is submitted, and those that an earlier release stored must keep running.
  const needsRoot = !isServices(caller) && [task.container, task.executor?.container].some(isEngineContainer);
  const power = (needsRoot ? mayRunAsRoot(approver, caller, info, role) : mayActAsRoot(caller))
    ? undefined
    : (rootPowerOf(task.container) ?? rootPowerOf(task.executor?.container));
  return power === undefined ? undefined : `${nameOf(caller)} may not run tasks as root, and ${power}`;
}

/** Considers --run-as, --acls and --no-root-submissions. */
export function mayRunAsRoot(approver: Approver, caller: Caller, info: mesos.FrameworkInfo, role: string): boolean {
  return approver.approves(caller, 'run_tasks', { value: 'root', owner: info.principal, roles: [role] });
}

/** Of a prepared operation: its resources are in the format with a stack of reservations. */
export function operationComplaint(
  approver: Approver,
  caller: Caller,
  operation: mesos.Offer_Operation,
): string | undefined {
  const refused = refusedOf(approver, caller, askedBy(operation));
  return refused === undefined ? undefined : `${nameOf(caller)} is not authorized to ${refused}`;
}

/** The first that is forbidden, in words. */
function refusedOf(approver: Approver, caller: Caller, asked: readonly Asked[]): string | undefined {
  const refused = asked.find(([action, object]) => !approver.approves(caller, action, object));
  if (refused === undefined) return undefined;
  const [action, object] = refused;
  return `${action.replaceAll('_', ' ')}${object?.value === undefined ? '' : ` of '${object.value}'`}`;
}

function nameOf({ principal }: Caller): string {
  return principal === undefined ? 'Whoever gives no principal' : `Principal '${principal}'`;
}

function askedBy(operation: mesos.Offer_Operation): readonly Asked[] {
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
        { value: volume.disk?.persistence?.principal ?? '', roles: [roleOf(stackOf(volume).at(-1))] },
      ]);
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME': {
      const volume = grow?.volume ?? shrink?.volume;
      return [ofRole('resize_volumes', volume === undefined ? undefined : stackOf(volume).at(-1))];
    }
    default:
      // Of disks: no agent has what they need, and they are refused for that.
      return [];
  }
}

type Reservation = mesos.Resource_ReservationInfo | undefined;

/** With a source, what it does not have in common with the target is undone first, then done anew. */
function reservations({ resources = [], source = [] }: mesos.Offer_Operation_Reserve): readonly Asked[] {
  if (source.length === 0) return resources.map((resource) => ofRole('reserve_resources', stackOf(resource).at(-1)));
  const target = resources[0] === undefined ? [] : stackOf(resources[0]);
  return source.flatMap((resource): readonly Asked[] => {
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

function ofRole(action: MesosActionName, reservation: Reservation): Asked {
  return [action, { value: roleOf(reservation) }];
}

function unreservation(reservation: Reservation): Asked {
  return ['unreserve_resources', { value: reservation?.principal, roles: [roleOf(reservation)] }];
}
