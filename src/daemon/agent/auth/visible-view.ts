/**
 * Filters the agent's state down to the frameworks, executors and tasks that a caller may view. As in Mesos, hiding a
 * framework hides its contents. Unrestricted callers get the original view without a copy.
 */
import type { Action } from '../../../security/rules/actions.js';
import { type ActionObject, canViewFramework } from '../../../security/rules/approver.js';
import type { AgentView, FrameworkView } from '../core/model/view.js';
import { executorToAuthzObject, frameworkToAuthzObject, taskToAuthzObject } from './objects.js';

/** The view permissions of one caller. */
export interface AgentViewAuthorizer {
  approves(action: Action, object?: ActionObject): boolean;
  approvesAll(action: Action): boolean;
}

const VIEW_ACTIONS = [
  'view_frameworks',
  'view_executors',
  'view_tasks',
  'view_roles',
] as const satisfies readonly Action[];

export function filterViewByPermissions(view: AgentView, authorizer: AgentViewAuthorizer): AgentView {
  if (VIEW_ACTIONS.every((action) => authorizer.approvesAll(action))) return view;
  const canViewRoles = authorizer.approvesAll('view_roles');
  return {
    ...view,
    frameworks: visibleFrameworks(view.frameworks, authorizer),
    completedFrameworks: visibleFrameworks(view.completedFrameworks, authorizer),
    // An operation has no single role, so the caller must be allowed to view all roles.
    operations: canViewRoles ? view.operations : new Map(),
  };
}

function visibleFrameworks(
  frameworks: ReadonlyMap<string, FrameworkView>,
  authorizer: AgentViewAuthorizer,
): ReadonlyMap<string, FrameworkView> {
  const approves = (action: Action, object: ActionObject) => authorizer.approves(action, object);
  const visible = [...frameworks].filter(([, framework]) =>
    canViewFramework(approves, frameworkToAuthzObject(framework)),
  );
  return new Map(visible.map(([id, framework]) => [id, visibleFramework(framework, authorizer)]));
}

function visibleFramework(framework: FrameworkView, authorizer: AgentViewAuthorizer): FrameworkView {
  const { completedExecutors, completedTasks, executors, info, tasks } = framework;
  const canViewTask = (task: (typeof completedTasks)[number]) =>
    authorizer.approves('view_tasks', taskToAuthzObject(info, task));
  const canViewExecutor = (executor: (typeof completedExecutors)[number]) =>
    authorizer.approves('view_executors', executorToAuthzObject(info, executor));
  const visibleTasks = new Map([...tasks].filter(([, task]) => canViewTask(task)));
  const visibleExecutors = [...executors]
    .filter(([, executor]) => canViewExecutor(executor))
    .map(
      ([id, executor]) =>
        [id, { ...executor, tasks: new Map([...executor.tasks].filter(([, task]) => canViewTask(task))) }] as const,
    );
  const object = frameworkToAuthzObject(framework);
  const canViewRole = (role: string) => authorizer.approves('view_frameworks', { ...object, roles: [role] });
  return {
    info: info.roles === undefined ? info : { ...info, roles: info.roles.filter(canViewRole) },
    terminating: framework.terminating,
    executors: new Map(visibleExecutors),
    tasks: visibleTasks,
    completedTasks: completedTasks.filter(canViewTask),
    completedExecutors: completedExecutors.filter(canViewExecutor),
  };
}
