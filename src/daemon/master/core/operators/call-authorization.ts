/**
 * Authorizes operator calls. A call is rejected as a whole unless every action that it implies is allowed. Calls on
 * unknown objects pass, so that the handler can report them as unknown. Resource changes are authorized with their
 * operation (resource-calls.ts).
 */
import { type Caller, SERVICES_PRINCIPAL } from '../../../../security/caller.js';
import type { MesosActionName } from '../../../../security/rules/actions.js';
import type * as master from '../../../../wire/gen/master.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { FrameworkAuthorizationScope, TaskView } from '../model/view.js';
import type { Context } from '../step/context.js';
import { hasAllPermissions, type RequiredPermission, toFrameworkActionObject } from '../validation/authorization.js';

export function isOperatorCallAllowed(context: Context, caller: Caller, call: master.Call): boolean {
  const required = requiredPermissions(context, call);
  return required !== undefined && hasAllPermissions(context.approver, caller, required);
}

/**
 * Returns whether the caller may kill or resize a task of the framework. Authorizes against the task's role and user, or
 * against any of the framework's roles if `task` is undefined.
 */
export function mayKillOrResizeTask(
  { approver }: Context,
  caller: Caller,
  scope: FrameworkAuthorizationScope,
  task: Pick<TaskView, 'resources' | 'user'> | undefined,
): boolean {
  const users = task && [task.user || scope.info.user];
  const mayIn = (role: string | undefined) =>
    approver.approves(caller, 'teardown_frameworks', {
      ...toFrameworkActionObject(scope, scope.info.principal ?? '', role),
      users,
    });
  return task === undefined ? mayIn(undefined) || [...scope.roles].some(mayIn) : mayIn(task.resources.allocationRole);
}

function tearingDown({ scope, tasks }: FrameworkRecord): RequiredPermission {
  const users = [...new Set(Array.from(tasks.values(), ({ user }) => user || scope.info.user))];
  const object = { ...toFrameworkActionObject(scope, scope.info.principal ?? ''), users };
  // The services framework runs the apps and jobs of all teams, so its current roles are ignored.
  return ['teardown_frameworks', object.owner === SERVICES_PRINCIPAL ? { ...object, roles: undefined } : object];
}

/** Returns the permissions that a call requires. Undefined for an unlisted call type, which is denied. */
function requiredPermissions({ state }: Context, call: master.Call): readonly RequiredPermission[] | undefined {
  switch (call.type) {
    case 'TEARDOWN': {
      const framework = state.frameworks.get(call.teardown?.framework_id.value ?? '');
      return framework === undefined ? [] : [tearingDown(framework)];
    }
    case 'MARK_AGENT_GONE':
      return [['mark_agents_gone']];
    case 'DRAIN_AGENT':
      return call.drain_agent?.mark_gone === true ? [['drain_agents'], ['mark_agents_gone']] : [['drain_agents']];
    case 'DEACTIVATE_AGENT':
      return [['deactivate_agents']];
    case 'REACTIVATE_AGENT':
      return [['reactivate_agents']];
    case 'UPDATE_WEIGHTS':
      return ofRoles('update_weights', call.update_weights?.weight_infos);
    case 'UPDATE_QUOTA':
      return ofRoles('update_quotas', call.update_quota?.quota_configs);
    case 'SET_QUOTA':
      return ofRoles('update_quotas', [call.set_quota?.quota_request ?? {}]);
    case 'REMOVE_QUOTA':
      return ofRoles('update_quotas', [call.remove_quota ?? {}]);
    case 'UPDATE_MAINTENANCE_SCHEDULE':
      return [['update_maintenance_schedules']];
    case 'START_MAINTENANCE':
      return [['start_maintenances']];
    case 'STOP_MAINTENANCE':
      return [['stop_maintenances']];
    default:
      return undefined;
  }
}

function ofRoles(
  action: MesosActionName,
  items: readonly { readonly role?: string | undefined }[] = [],
): readonly RequiredPermission[] {
  return items.map(({ role }) => [action, { value: role }]);
}
