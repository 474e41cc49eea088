/**
 * Builds a daemon's approver from account levels, --acls and executor permissions. Both the level and --acls must allow
 * an action.
 */
import { type Caller, type ExecutorClaims, isServicesCaller } from '../caller.js';
import type { Acls } from './acls.js';
import { type Action, isMesosAction, isSecretAction, type MesosActionName, type SecretAction } from './actions.js';
import { type ActionObject, ALLOW_ALL_APPROVER, type Approver } from './approver.js';
import { type AccountCaller, levelAllows, levelAllowsAll } from './levels.js';
import { type AclRule, evaluateAcl, evaluateAclForAllObjects, listAclObjects, matchesRolePattern } from './matching.js';
import { isRootUser } from './root-user.js';

export interface ApproverOptions {
  /** If undefined, ACLs restrict nothing. */
  readonly acls?: Acls | undefined;
  /** Whether the cluster has accounts. If so, only accounts may administer it. */
  readonly hasAccounts: boolean;
  /** True with --no-root-submissions: no caller may run a task as root. */
  readonly forbidsRoot?: boolean | undefined;
}

/**
 * Actions that an executor may perform on its nested containers, regardless of --acls. All others are denied, as in
 * Mesos.
 */
const EXECUTOR_ACTIONS: ReadonlySet<Action> = new Set<Action>([
  'launch_nested_containers_as_user',
  'launch_nested_containers_under_parent_with_user',
  'launch_nested_container_sessions_as_user',
  'launch_nested_container_sessions_under_parent_with_user',
  'wait_nested_containers',
  'kill_nested_containers',
  'remove_nested_containers',
  'attach_containers_output',
]);

/**
 * The Mesos actions on a role of which a caller needs one to access that role's secrets. A framework can read the
 * secrets of its roles through a task, so separate ACLs for secrets would protect nothing.
 */
const ROLE_ACTIONS: Readonly<Record<SecretAction, readonly MesosActionName[]>> = {
  view_secrets: ['view_roles', 'register_frameworks'],
  reveal_secrets: ['register_frameworks'],
  change_secrets: ['register_frameworks'],
  reuse_images: ['register_frameworks'],
};

/** Returns the action whose ACL applies, if any. */
function aclActionOf(action: Action): MesosActionName | undefined {
  if (action === 'pull_images') return 'prune_images';
  return isMesosAction(action) ? action : undefined;
}

export function createApprover({ acls, forbidsRoot = false, hasAccounts }: ApproverOptions): Approver {
  if (acls === undefined && !hasAccounts && !forbidsRoot) return ALLOW_ALL_APPROVER;
  // --acls cannot grant `administer`, so in a cluster without accounts it follows `permissive`.
  const allowsOwn = (action: Action) => action !== 'administer' || (!hasAccounts && acls?.permissive !== false);

  const approver: Approver = {
    approves: (caller, action, object = {}) => {
      if (isExecutor(caller)) return executorMay(caller.claims, action, object);
      if (forbidsRoot && action === 'run_tasks' && isRootUser(object.value)) return false;
      if (isAccount(caller) && !levelAllows(caller, action, object)) return false;
      if (isSecretAction(action)) return approvesSecret({ acls, approver, caller }, action, object.roles);
      const aclAction = aclActionOf(action);
      if (aclAction === undefined) return isAccount(caller) || allowsOwn(action);
      const { permissive, rules } = rulesFor(acls, caller, aclAction);
      return rules.length === 0
        ? permissive
        : evaluateAcl(rules, { principal: caller.principal, object: object.value }, permissive);
    },
    approvesAll: (caller, action) => {
      if (isExecutor(caller) || (isAccount(caller) && !levelAllowsAll(caller, action))) return false;
      if (forbidsRoot && action === 'run_tasks') return false;
      if (isSecretAction(action)) return ROLE_ACTIONS[action].some((needed) => approver.approvesAll(caller, needed));
      const aclAction = aclActionOf(action);
      if (aclAction === undefined) return isAccount(caller) || allowsOwn(action);
      const { permissive, rules } = rulesFor(acls, caller, aclAction);
      return evaluateAclForAllObjects(rules, caller.principal, permissive);
    },
  };
  return approver;
}

/**
 * Authorizes an action on a secret by its roles. A change needs all of them, and the other actions need one. The
 * caller's level must have been checked.
 */
function approvesSecret(
  { acls, approver, caller }: { readonly acls: Acls | undefined; readonly approver: Approver; readonly caller: Caller },
  action: SecretAction,
  roles: readonly string[] | undefined,
): boolean {
  if (roles === undefined) return true;
  // Snapshots show the metadata to admins anyway, and a standalone services process runs with an admin's login.
  if (action === 'view_secrets' && caller.level === 'admin') return true;
  const needed = ROLE_ACTIONS[action];
  // The roles below a pattern are all treated like the pattern itself, except those that the account or an ACL names.
  const namedRoles = () => [
    ...(caller.roles ?? []),
    ...needed.flatMap((one) => listAclObjects(rulesFor(acls, caller, one).rules)),
  ];
  const cases = roles.flatMap((role) =>
    role.endsWith('/%') ? [role, ...namedRoles().filter((named) => matchesRolePattern(role, named))] : role,
  );
  const isAllowed = (value: string) => needed.some((one) => approver.approves(caller, one, { value }));
  return action === 'change_secrets' ? cases.length > 0 && cases.every(isAllowed) : cases.some(isAllowed);
}

interface ActionRules {
  readonly rules: readonly AclRule[];
  readonly permissive: boolean;
}

const UNRESTRICTED: ActionRules = { rules: [], permissive: true };

/**
 * Returns the --acls rules that apply to the caller. The services process needs no grants, because it acts for users
 * who were already authorized. A matching `run_tasks` rule still applies to it, which also covers apps that predate the
 * rule.
 */
function rulesFor(acls: Acls | undefined, caller: Caller, action: MesosActionName): ActionRules {
  if (acls === undefined || caller.isRoot === true) return UNRESTRICTED;
  const rules = acls.rules.get(action) ?? [];
  if (!isServicesCaller(caller)) return { rules, permissive: acls.permissive };
  return action === 'run_tasks' ? { rules, permissive: true } : UNRESTRICTED;
}

function isAccount(caller: Caller): caller is AccountCaller {
  return caller.level !== undefined;
}

/** An executor has claims and no principal. */
function isExecutor(caller: Caller): caller is Caller & { readonly claims: ExecutorClaims } {
  return caller.claims !== undefined && caller.principal === undefined;
}

function executorMay(claims: ExecutorClaims, action: Action, { rootContainer }: ActionObject): boolean {
  return EXECUTOR_ACTIONS.has(action) && rootContainer === claims.containerId;
}
