/**
 * What accounts of the cluster may do by their level, and within the roles and users that they are bound to. Pure; docs/security.md has the
 * table for people. An account that is bound may do nothing of which it is not known that it is within its bounds.
 */
import type { Caller, Level } from '../caller.js';
import { type Action, isMesosAction, MESOS_ACTIONS } from './actions.js';
import type { ActionObject } from './approver.js';
import { isRoleOf } from './matching.js';

/** Somebody with an account. */
export type Account = Caller & { readonly level: Level };

/** Of frameworks, within the account's bounds. */
const OF_FRAMEWORKS: ReadonlySet<Action> = new Set<Action>([
  'register_frameworks',
  'run_tasks',
  'reserve_resources',
  'unreserve_resources',
  'create_volumes',
  'resize_volumes',
  'destroy_volumes',
  'create_block_disks',
  'destroy_block_disks',
  'create_mount_disks',
  'destroy_mount_disks',
  'destroy_raw_disks',
  'view_roles',
  'get_quotas',
  'view_resource_providers',
]);

/** Of frameworks, on what is their own: their tasks, and containers of these. */
const ON_THEIR_OWN: ReadonlySet<Action> = new Set<Action>([
  'view_frameworks',
  'view_tasks',
  'view_executors',
  'view_containers',
  'teardown_frameworks',
  'access_sandboxes',
  'attach_containers_input',
  'attach_containers_output',
  'kill_nested_containers',
  'wait_nested_containers',
  'remove_nested_containers',
  'launch_nested_containers_as_user',
  'launch_nested_containers_under_parent_with_user',
  'launch_nested_container_sessions_as_user',
  'launch_nested_container_sessions_under_parent_with_user',
]);

/** Whoever does it decides what runs as that user. */
const RUNS_AS: ReadonlySet<Action> = new Set<Action>([
  'run_tasks',
  'attach_containers_input',
  'launch_nested_containers_as_user',
  'launch_nested_containers_under_parent_with_user',
  'launch_nested_container_sessions_as_user',
  'launch_nested_container_sessions_under_parent_with_user',
  'launch_standalone_containers',
]);

/** These actions decide how roles share the cluster, so an account that is bound to roles may not perform them, even on its own roles. */
const DIVIDES_CLUSTER: ReadonlySet<Action> = new Set<Action>(['update_quotas', 'update_weights']);

/** A GET that changes something. */
const TOGGLES_LOGGING = '/logging/toggle';

export function levelAllows(account: Account, action: Action, object: ActionObject = {}): boolean {
  return (
    isOfLevel(account, action, object) &&
    isWithinRoles(account, action, object) &&
    (account.runAs === undefined ||
      !RUNS_AS.has(action) ||
      (object.value !== undefined && account.runAs.includes(object.value)))
  );
}

/** Whether `levelAllows` says yes whatever the object. */
export function levelAllowsAll(account: Account, action: Action): boolean {
  if (account.level === 'framework' && ON_THEIR_OWN.has(action)) return false;
  if (account.runAs !== undefined && RUNS_AS.has(action)) return false;
  return (account.roles === undefined || !belongsToRoles(action)) && levelAllows(account, action);
}

function isOfLevel({ level, principal }: Account, action: Action, { owner, value }: ActionObject): boolean {
  switch (level) {
    case 'admin':
      return true;
    case 'operate':
      return action !== 'administer';
    case 'view':
      return onlyReads(action, value);
    case 'framework':
      return OF_FRAMEWORKS.has(action) || (ON_THEIR_OWN.has(action) && owner !== undefined && owner === principal);
  }
}

/** For `get_endpoints` the path must be known, because one endpoint changes something by a GET. */
function onlyReads(action: Action, path: string | undefined): boolean {
  return (
    /^(?:view|get)_/.test(action) && (action !== 'get_endpoints' || (path !== undefined && path !== TOGGLES_LOGGING))
  );
}

/** What belongs to no role (machines, logs, images) a bound account may look at and not change. */
function isWithinRoles({ roles, principal }: Account, action: Action, object: ActionObject): boolean {
  if (roles === undefined || !isMesosAction(action)) return true;
  if (!belongsToRoles(action)) return onlyReads(action, object.value);
  if (DIVIDES_CLUSTER.has(action)) return false;
  // Whoever registered it had its roles then.
  if (ON_THEIR_OWN.has(action) && object.owner !== undefined && object.owner === principal) return true;
  const ofRule = MESOS_ACTIONS[action].object === 'roles' && object.value !== undefined ? [object.value] : undefined;
  const asked = object.roles ?? ofRule ?? [];
  return asked.length > 0 && asked.every((role) => roles.some((bound) => isRoleOf(bound, role)));
}

function belongsToRoles(action: Action): boolean {
  return isMesosAction(action) && MESOS_ACTIONS[action].whole !== true && action !== 'get_endpoints';
}
