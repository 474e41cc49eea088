/**
 * Authorization by account level, within the roles and users that the account is restricted to. Pure; docs/explanations/security-model.md
 * has the table. A restricted account is denied if the object's role or user is unknown.
 */
import { type AccessLevel, type Caller, visibleRoles } from '../caller.js';
import { type Action, isMesosAction, MESOS_ACTIONS } from './actions.js';
import type { ActionObject } from './approver.js';
import { matchesRolePattern } from './matching.js';

/** A caller that has an account. */
export type AccountCaller = Caller & { readonly level: AccessLevel };

/**
 * Actions that the `deploy` level has in addition to those of `view`. None of them deletes or overwrites a volume,
 * returns a secret's value, or enters a running container.
 */
const DEPLOY_ACTIONS: ReadonlySet<Action> = new Set<Action>([
  'change_apps',
  'register_frameworks',
  'run_tasks',
  'teardown_frameworks',
  'reserve_resources',
  'create_volumes',
  'access_sandboxes',
  'attach_containers_output',
  'change_secrets',
  'pull_images',
  'reuse_images',
]);

/** Actions of the `framework` level, within the account's restrictions. */
const FRAMEWORK_ACTIONS: ReadonlySet<Action> = new Set<Action>([
  'register_frameworks',
  'run_tasks',
  'reserve_resources',
  'unreserve_resources',
  'create_volumes',
  'resize_volumes',
  'destroy_volumes',
  'import_volumes',
  'create_block_disks',
  'destroy_block_disks',
  'create_mount_disks',
  'destroy_mount_disks',
  'destroy_raw_disks',
  'view_roles',
  'get_quotas',
  'view_resource_providers',
  'view_secrets',
]);

/** Actions that the `framework` level may perform only on its own frameworks, tasks and containers. */
const OWNER_ACTIONS: ReadonlySet<Action> = new Set<Action>([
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

/** Actions that run code as a Unix user, or read, stop or delete what that user owns. `runAs` restricts them. */
const USER_ACTIONS: ReadonlySet<Action> = new Set<Action>([
  'run_tasks',
  'teardown_frameworks',
  'destroy_volumes',
  'resize_volumes',
  'access_sandboxes',
  'attach_containers_input',
  'attach_containers_output',
  'kill_nested_containers',
  'wait_nested_containers',
  'remove_nested_containers',
  'kill_standalone_containers',
  'wait_standalone_containers',
  'remove_standalone_containers',
  'launch_nested_containers_as_user',
  'launch_nested_containers_under_parent_with_user',
  'launch_nested_container_sessions_as_user',
  'launch_nested_container_sessions_under_parent_with_user',
  'launch_standalone_containers',
]);

/**
 * Actions that control how roles share the cluster. Role-restricted accounts may not perform them, even on their own
 * roles.
 */
const DIVIDES_CLUSTER: ReadonlySet<Action> = new Set<Action>(['update_quotas', 'update_weights']);

/** An endpoint whose GET has side effects. */
const TOGGLES_LOGGING = '/logging/toggle';

export function levelAllows(account: AccountCaller, action: Action, object: ActionObject = {}): boolean {
  return (
    isOfLevel(account, action, object) &&
    isWithinRoles(account, action, object) &&
    isWithinUsers(account, action, object)
  );
}

/** Whether `levelAllows` is true for every object. */
export function levelAllowsAll(account: AccountCaller, action: Action): boolean {
  if (account.level === 'framework' && OWNER_ACTIONS.has(action)) return false;
  if (account.runAs !== undefined && USER_ACTIONS.has(action)) return false;
  return (rolesFor(account, action) === undefined || !belongsToRoles(action)) && levelAllows(account, action);
}

function isOfLevel({ level, principal }: AccountCaller, action: Action, { owner, value }: ActionObject): boolean {
  switch (level) {
    case 'admin':
      return true;
    case 'operate':
      return action !== 'administer';
    case 'deploy':
      return DEPLOY_ACTIONS.has(action) || onlyReads(action, value);
    case 'view':
      return onlyReads(action, value);
    case 'framework':
      return FRAMEWORK_ACTIONS.has(action) || (OWNER_ACTIONS.has(action) && owner !== undefined && owner === principal);
  }
}

/**
 * Returns whether an action is read-only. `get_endpoints` requires a known path, because one endpoint's GET has side
 * effects.
 */
function onlyReads(action: Action, path: string | undefined): boolean {
  return (
    /^(?:view|get)_/.test(action) && (action !== 'get_endpoints' || (path !== undefined && path !== TOGGLES_LOGGING))
  );
}

/**
 * Checks the account's role restriction. A restricted account may read but not change objects without a role (machines,
 * logs, images).
 */
function isWithinRoles(account: AccountCaller, action: Action, object: ActionObject): boolean {
  const roles = rolesFor(account, action);
  if (roles === undefined || !isMesosAction(action)) return true;
  if (!belongsToRoles(action)) return onlyReads(action, object.value);
  if (DIVIDES_CLUSTER.has(action)) return false;
  // Ownership suffices only for an object without roles, because the owner's name may have passed to another account.
  const isOwn = OWNER_ACTIONS.has(action) && object.owner !== undefined && object.owner === account.principal;
  if (isOwn && !object.roles?.length) return true;
  const ofRule = MESOS_ACTIONS[action].object === 'roles' && object.value !== undefined ? [object.value] : undefined;
  const requested = object.roles ?? ofRule ?? [];
  return requested.length > 0 && requested.every((role) => roles.some((bound) => matchesRolePattern(bound, role)));
}

function rolesFor(account: AccountCaller, action: Action): readonly string[] | undefined {
  return account.viewRoles !== undefined && onlyReads(action, undefined) ? visibleRoles(account) : account.roles;
}

function isWithinUsers({ runAs }: AccountCaller, action: Action, { users, value }: ActionObject): boolean {
  if (runAs === undefined || !isMesosAction(action) || !USER_ACTIONS.has(action)) return true;
  const needed = users ?? (MESOS_ACTIONS[action].object === 'users' ? [value] : []);
  return needed.every((user) => user !== undefined && runAs.includes(user));
}

function belongsToRoles(action: Action): boolean {
  return isMesosAction(action) && MESOS_ACTIONS[action].whole !== true && action !== 'get_endpoints';
}
