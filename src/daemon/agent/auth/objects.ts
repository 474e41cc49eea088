/**
 * Builds the authorization objects of tasks, executors and containers: the user, the framework principal and the
 * allocation role. The user defaults to the agent's.
 */
import { currentUserName } from '../../../base/system/account.js';
import type { ActionObject } from '../../../security/rules/approver.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { hasCapability, rolesOfFramework } from '../../../wire/validation/framework-info.js';
import { rootEquivalenceReason } from '../../../wire/validation/root-equivalence.js';
import { rootContainerId } from '../containers/container-id.js';
import { isBuiltInExecutor } from '../core/model/executor-run.js';
import type { AgentView, ExecutorView, FrameworkView, TaskView } from '../core/model/view.js';
import type { LaunchRequest } from '../core/protocol.js';

/**
 * Builds a framework's authorization object. It has the framework's current roles and those of its tasks known to this
 * agent.
 */
export function frameworkToAuthzObject({ completedTasks, info, tasks }: FrameworkView): ActionObject {
  const ofTasks = [...tasks.values(), ...completedTasks].flatMap((task) => allocationRoleOf(task.info.resources) ?? []);
  const roles = [...new Set([...rolesOfFramework(info), ...ofTasks])];
  return { owner: info.principal ?? '', roles, value: info.user || currentUserName() };
}

export function taskToAuthzObject(info: mesos.FrameworkInfo, task: Pick<TaskView, 'info'>): ActionObject {
  const { command, executor, resources } = task.info;
  const role = allocationRoleOf(resources) ?? allocationRoleOf(executor?.resources);
  return {
    ...belongingTo(info, role),
    value: command?.user || executor?.command?.user || info.user || currentUserName(),
  };
}

/**
 * Builds the authorization object for a launch. For a task in a group, the user goes into `users` instead of `value`,
 * because the group's tasks share one sandbox.
 */
export function launchToAuthzObject({ executor, framework, task, within }: LaunchRequest): ActionObject {
  const { command, resources } = executor ?? task;
  const role = allocationRoleOf(resources) ?? allocationRoleOf(task.resources);
  const user = command?.user || framework.user || currentUserName();
  return { ...belongingTo(framework, role), ...(within === undefined ? { value: user } : { users: [user] }) };
}

/** Returns the executor's authorization object. A generated command executor uses that of its task. */
export function executorToAuthzObject(
  framework: mesos.FrameworkInfo,
  { container, info, tasks }: ExecutorView,
): ActionObject {
  const [task] = tasks.values();
  const role = allocationRoleOf(info?.resources) ?? allocationRoleOf(task?.info.resources);
  const object =
    info === undefined && task !== undefined
      ? taskToAuthzObject(framework, task)
      : { ...belongingTo(framework, role), value: info?.command?.user || framework.user || currentUserName() };
  return { ...object, rootContainer: container.id };
}

/**
 * Returns the authorization object of the task or executor that owns the container or an ancestor, or undefined if
 * there is none.
 */
export function findContainerAuthzObject(view: AgentView, id: mesos.ContainerID): ActionObject | undefined {
  const { value: rootContainer } = rootContainerId(id);
  for (const framework of allFrameworks(view)) {
    const executors = [...framework.executors.values(), ...framework.completedExecutors];
    const executor = executors.find(({ container }) => container.id === rootContainer);
    if (executor !== undefined) {
      const object = executorToAuthzObject(framework.info, executor);
      const [first] = executor.tasks.values();
      const { command, container } = findGroupTask(framework, id)?.info ?? {};
      const value = command?.user || object.value;
      const hasRootPower = rootEquivalenceReason(container ?? (executor.info ?? first?.info)?.container) !== undefined;
      return { ...object, value, users: hasRootPower ? ['root'] : undefined };
    }
    const task = framework.completedTasks.find(
      ({ container }) => (container.parentId ?? container.id) === rootContainer,
    );
    if (task !== undefined) return { ...taskToAuthzObject(framework.info, task), rootContainer };
  }
  return undefined;
}

/** Returns the team of the task or executor that owns the container or an ancestor. */
export function findContainerTeam(view: AgentView, id: mesos.ContainerID): ExecutorView['team'] {
  const { value } = rootContainerId(id);
  for (const { completedExecutors, executors } of allFrameworks(view))
    for (const { container, team } of [...executors.values(), ...completedExecutors])
      if (container.id === value) return team;
  return undefined;
}

/**
 * Returns the group task that owns a container. Its user may differ from the executor's user, and nested
 * containers inherit it.
 */
function findGroupTask(framework: FrameworkView, id: mesos.ContainerID): TaskView | undefined {
  if (id.parent === undefined) return undefined;
  if (id.parent.parent !== undefined) return findGroupTask(framework, id.parent);
  const { completedTasks, tasks } = framework;
  const isHost = ({ container }: TaskView) => container.parentId === id.parent?.value && container.id === id.value;
  return [...tasks.values(), ...completedTasks].find(isHost);
}

/** Whether `id` names the container of an executor, or that of a task in a group together with its true parent. */
export function isTaskContainer(view: AgentView, id: mesos.ContainerID): boolean {
  if (id.parent === undefined) return findContainerAuthzObject(view, id) !== undefined;
  return id.parent.parent === undefined && [...allFrameworks(view)].some((one) => findGroupTask(one, id) !== undefined);
}

/** The ids in a path below the agent's sandbox root. `containerId` is undefined for paths above a run directory. */
export interface SandboxPathIds {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string | undefined;
}

/**
 * Returns the authorization object of one executor run, because an executor id may be reused in another role.
 * `readRecord` covers runs that are no longer in memory.
 */
export function findSandboxAuthzObject(
  view: AgentView,
  { containerId, executorId, frameworkId }: SandboxPathIds,
  readRecord: () => ActionObject | undefined,
): ActionObject | undefined {
  const framework = view.frameworks.get(frameworkId) ?? view.completedFrameworks.get(frameworkId);
  if (framework === undefined) return readRecord();
  const isMatch = (run: Pick<TaskView, 'container' | 'executorId'>) =>
    run.executorId === executorId &&
    (containerId === undefined || containerId === (run.container.parentId ?? run.container.id));
  const live = framework.executors.get(executorId);
  const executor = live !== undefined && isMatch(live) ? live : framework.completedExecutors.findLast(isMatch);
  // The built-in executor has no process, so its sandbox belongs to the users of its tasks.
  const usersOfGroup = () => {
    const tasks = [...framework.tasks.values(), ...framework.completedTasks].filter(isMatch);
    const users = tasks.flatMap((one) => taskToAuthzObject(framework.info, one).value ?? []);
    users.push(...(readRecord()?.users ?? []));
    return users.length === 0 ? undefined : users;
  };
  if (executor !== undefined)
    return {
      ...executorToAuthzObject(framework.info, executor),
      users: isBuiltInExecutor(executor) ? usersOfGroup() : undefined,
    };
  const task = framework.completedTasks.findLast(isMatch);
  if (task === undefined) return readRecord() ?? belongingTo(framework.info, undefined);
  return {
    ...taskToAuthzObject(framework.info, task),
    users: task.container.parentId === undefined ? undefined : usersOfGroup(),
  };
}

/**
 * Returns the owner and roles of a framework's object. An unknown role defaults to the framework's only if that cannot
 * change; otherwise role-restricted accounts are denied.
 */
function belongingTo(info: mesos.FrameworkInfo, role: string | undefined): ActionObject {
  const owner = info.principal ?? '';
  if (role !== undefined) return { owner, roles: [role] };
  const isMultiRole = hasCapability(info, 'MULTI_ROLE');
  return { owner, roles: isMultiRole ? undefined : rolesOfFramework(info) };
}

function allocationRoleOf(resources: readonly mesos.Resource[] | undefined): string | undefined {
  return resources?.[0]?.allocation_info?.role;
}

export function* allFrameworks(view: AgentView): Iterable<FrameworkView> {
  yield* view.frameworks.values();
  yield* view.completedFrameworks.values();
}
