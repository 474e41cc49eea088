/** Route-level authorization: the checks that depend only on the caller and run before the handler. Pure. */
import { type Rejection, reject } from '../../base/rejection.js';
import { type Caller, levelNameOf } from '../../security/caller.js';
import type { Action } from '../../security/rules/actions.js';
import { type Approver, FORBIDDEN } from '../../security/rules/approver.js';
import type { RequiredPermission } from './access.js';

/** The levels that rejections name. Mesos lacks these actions, so no client depends on the generic message. */
const REQUIRED_LEVELS: Partial<Record<Action, string>> = {
  administer: 'admin',
  reveal_secrets: 'operate',
  change_secrets: 'deploy or operate',
  manage_secrets: 'operate',
};

/** Returns a rejection if the caller lacks the permission. `operation` names the call or path for the message. */
export function authorizeRoute(
  permission: RequiredPermission,
  { caller, approver, operation }: { readonly caller: Caller; readonly approver: Approver; readonly operation: string },
): Rejection | undefined {
  if (typeof permission === 'string' || permission.at !== 'route') return undefined;
  if ('allOf' in permission)
    return permission.allOf.every((action) => approver.approvesAll(caller, action)) ? undefined : FORBIDDEN;
  const { action, path } = permission;
  if (approver.approves(caller, action, path === undefined ? undefined : { value: path })) return undefined;
  const level = REQUIRED_LEVELS[action];
  return level !== undefined
    ? reject('forbidden', `${nameOf(caller)} may not call ${operation}: requires level ${level}`)
    : FORBIDDEN;
}

function nameOf(caller: Caller): string {
  const [{ principal, proof }, level] = [caller, levelNameOf(caller)];
  if (principal === undefined) return proof === 'none' ? 'An anonymous caller' : `A caller authenticated by ${proof}`;
  return level === undefined ? principal : `${principal} (${level})`;
}
