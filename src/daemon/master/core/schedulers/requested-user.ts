/**
 * Applies the user with which a framework has resubscribed, where its registered user is no longer allowed. The user is
 * set on each launch instead of in the FrameworkInfo, from which running tasks and executors inherit theirs: they would
 * otherwise be authorized as a user that they do not run as.
 */
import { findRoleViolation } from '../../../../security/rules/team-policy.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AcceptCallContext } from './accept-scope.js';

/** Sets the user of a task or an executor that names none. A task of a custom executor inherits the executor's. */
export function withRequestedUser<T extends Pick<mesos.TaskInfo, 'command' | 'executor'>>(
  scope: AcceptCallContext,
  info: T,
): T {
  const user = scope.framework.requestedUser;
  if (user === undefined || isRegisteredUserAllowed(scope)) return info;
  const { command, executor } = info;
  if (executor?.command !== undefined) return { ...info, executor: withRequestedUser(scope, executor) };
  return command === undefined || command.user ? info : { ...info, command: { ...command, user } };
}

function isRegisteredUserAllowed({ caller, context, framework: { info }, role }: AcceptCallContext): boolean {
  return (
    context.approver.approves(caller, 'run_tasks', { value: info.user, owner: info.principal, roles: [role] }) &&
    findRoleViolation(context.teams, role, [{ key: 'host_user', name: info.user }]) === undefined
  );
}
