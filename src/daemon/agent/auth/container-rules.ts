/**
 * Authorizes container calls. ACLs match a task's or executor's container, and those nested in it, by user and
 * framework principal. Standalone containers have separate actions without an object.
 */
import { type Rejection, reject } from '../../../base/rejection.js';
import { currentUserName } from '../../../base/system/account.js';
import type { Exchange } from '../../../http/exchange.js';
import type { ExecUserScope } from '../../../runtime/containerizer.js';
import { mayRunServices } from '../../../security/caller.js';
import type { Action } from '../../../security/rules/actions.js';
import { type ActionObject, FORBIDDEN } from '../../../security/rules/approver.js';
import { isRootUser, mayActAsRoot } from '../../../security/rules/root-user.js';
import { findTeamViolation, needsOfNestedContainer, needsOfSession } from '../../../security/rules/team-policy.js';
import { SECRET_OWNER_LABEL } from '../../../security/secrets/job-tie.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import { isBackupTask } from '../../../wire/backup-task.js';
import { hasCsiVolume } from '../../../wire/csi-volumes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isDockerEngineContainer } from '../../../wire/system-container.js';
import { labelValue } from '../../../wire/usage.js';
import { rootEquivalenceReason } from '../../../wire/validation/root-equivalence.js';
import { rootContainerId } from '../containers/container-id.js';
import type { AgentView } from '../core/model/view.js';
import { findContainerAuthzObject, findContainerTeam } from './objects.js';

type AuthorizationContext = Pick<Exchange, 'approves' | 'caller'>;
/**
 * The host users of a container and its ancestors, counting only sessions and containers launched by API clients. The
 * HTTP handler supplies them.
 */
type ClientUsers = readonly string[];
type ContainerAction = 'kill' | 'wait' | 'remove' | 'view';

const ACTIONS: Readonly<Record<ContainerAction, { readonly inTask: Action; readonly standalone: Action }>> = {
  kill: { inTask: 'kill_nested_containers', standalone: 'kill_standalone_containers' },
  wait: { inTask: 'wait_nested_containers', standalone: 'wait_standalone_containers' },
  remove: { inTask: 'remove_nested_containers', standalone: 'remove_standalone_containers' },
  view: { inTask: 'view_containers', standalone: 'view_standalone_containers' },
};

const ROOT_FORBIDDEN = reject(
  'forbidden',
  'Cannot launch a container as root: the masters run with --no-root-submissions. Specify another user',
);

const ENGINE_FORBIDDEN = reject(
  'forbidden',
  'Cannot launch a Docker Engine container, because its image may run as root and the masters run with --no-root-submissions. Use container type MESOS',
);

const CSI_FORBIDDEN = reject(
  'forbidden',
  'Cannot launch a container with a CSI volume, which needs the permission to run as root. Remove the volume, or ask an administrator',
);

const BACKUP_FORBIDDEN = reject(
  'forbidden',
  "Cannot run a command in a team's backup task, which sees the agent's files",
);

const DRIVER_VOLUME_FORBIDDEN = reject(
  'forbidden',
  'Cannot launch a container with this driver volume, because only the masters know which role owns it. Add the volume to a task',
);

export function authorizeContainerAction(
  auth: AuthorizationContext,
  view: AgentView,
  action: ContainerAction,
  id: mesos.ContainerID,
  clientUsers: ClientUsers = [],
): Rejection | undefined {
  const object = findObject(view, id, clientUsers);
  const { inTask, standalone } = ACTIONS[action];
  const isAllowed =
    object === undefined ? auth.approves(standalone, { users: clientUsers }) : auth.approves(inTask, object);
  return isAllowed ? undefined : FORBIDDEN;
}

/** Returns a predicate for the containers that the caller may view. It skips the lookup if the caller may view all. */
export function containerVisibilityFilter(
  auth: AuthorizationContext & Pick<Exchange, 'approvesAll'>,
  view: AgentView,
): (id: mesos.ContainerID) => boolean {
  const { inTask, standalone } = ACTIONS.view;
  if (auth.approvesAll(inTask) && auth.approvesAll(standalone)) return () => true;
  return (id) => authorizeContainerAction(auth, view, 'view', id) === undefined;
}

/** Authorizes attaching to a container's input or output. Standalone containers cannot be attached to. */
export function authorizeAttach(
  auth: AuthorizationContext,
  view: AgentView,
  stream: 'input' | 'output',
  id: mesos.ContainerID,
  clientUsers: ClientUsers = [],
): Rejection | undefined {
  if (!auth.approves(`attach_containers_${stream}`, findObject(view, id, clientUsers))) return FORBIDDEN;
  // The task's own output is its log.
  return stream === 'output' && id.parent === undefined ? undefined : rejectOthersSecrets(auth, view, id);
}

/** Rejects entering a run that holds the tied secrets of another account, which a shell could read. */
function rejectOthersSecrets(
  { caller }: AuthorizationContext,
  { frameworks }: AgentView,
  id: mesos.ContainerID,
): Rejection | undefined {
  if (mayRunServices(caller)) return undefined;
  const { value } = rootContainerId(id);
  const task = [...frameworks]
    .flatMap(([frameworkId, { tasks }]) => (isBuiltInFrameworkId(frameworkId) ? [...tasks.values()] : []))
    .find(({ container }) => container.id === value);
  const owner = labelValue(task?.info.labels, SECRET_OWNER_LABEL);
  return owner === undefined || owner === caller.principal
    ? undefined
    : reject('forbidden', `Cannot enter this task, because it has secrets that ${owner} set for its job. Ask ${owner}`);
}

function findObject(view: AgentView, id: mesos.ContainerID, clientUsers: ClientUsers): ActionObject | undefined {
  const object = findContainerAuthzObject(view, id);
  return object && { ...object, users: [object.value ?? '', ...(object.users ?? []), ...clientUsers] };
}

export interface ContainerLaunchToAuthorize {
  readonly container_id: mesos.ContainerID;
  readonly command?: mesos.CommandInfo | undefined;
  readonly container?: mesos.ContainerInfo | undefined;
  /** The scope of `command.user`. The default is `host`. */
  readonly userScope?: ExecUserScope | undefined;
}

/** Authorizes a container launch. A `container_session` lasts only while its client is connected. */
export function authorizeContainerLaunch(
  auth: AuthorizationContext,
  view: AgentView,
  what: 'container' | 'container_session',
  { command, container, container_id: id, userScope }: ContainerLaunchToAuthorize,
  clientUsers: ClientUsers = [],
): Rejection | undefined {
  // The new container inherits the user of its parent. An executor does not gain the rights of its tasks' users.
  const object = findObject(
    view,
    auth.caller.claims === undefined ? (id.parent ?? id) : rootContainerId(id),
    clientUsers,
  );
  const team = findContainerTeam(view, id);
  if (team !== undefined) {
    // Authorize first, so that a policy error reveals the team only to a caller who may use the parent.
    if (!auth.approves(`launch_nested_${what}s_under_parent_with_user`, object)) return FORBIDDEN;
    if (isInBackupTask(view, id)) return BACKUP_FORBIDDEN;
    const program = { container, command: { ...command, user: hostUserOf(command?.user, userScope) } };
    const violation = findTeamViolation(
      team,
      (what === 'container' ? needsOfNestedContainer : needsOfSession)(program),
    );
    if (violation !== undefined) return reject('forbidden', violation);
  }
  if (hasCsiVolume(container) && !mayUseCsiVolumes(auth, view, what, object)) return CSI_FORBIDDEN;
  if (rootEquivalenceReason(container) !== undefined && !mayBeRoot(auth, object?.value)) return FORBIDDEN;
  if (!mayUseDriverVolumes(auth, view, container)) return DRIVER_VOLUME_FORBIDDEN;
  const user = hostUserOf(command?.user, userScope) ?? object?.value;
  if (view.forbidsRoot === true && isRootUser(user ?? currentUserName())) return ROOT_FORBIDDEN;
  if (view.forbidsRoot === true && isDockerEngineContainer(container)) return ENGINE_FORBIDDEN;
  if (object === undefined)
    return auth.approves(
      'launch_standalone_containers',
      user === undefined ? undefined : { value: user, users: [user, ...clientUsers] },
    )
      ? undefined
      : FORBIDDEN;
  const isAllowed =
    auth.approves(`launch_nested_${what}s_under_parent_with_user`, object) &&
    auth.approves(`launch_nested_${what}s_as_user`, { ...object, value: user, users: undefined });
  return isAllowed && mayBecome(auth, object.value, user) ? rejectOthersSecrets(auth, view, id) : FORBIDDEN;
}

function isInBackupTask({ frameworks }: AgentView, id: mesos.ContainerID): boolean {
  const { value } = rootContainerId(id);
  return [...frameworks.values()].some(({ tasks }) =>
    [...tasks.values()].some(({ container, info }) => container.id === value && isBackupTask(info)),
  );
}

/**
 * Whether the caller may use the container's Docker driver volumes. An executor may use only the volumes that it or its
 * tasks were launched with. An account restricted to roles may use none. Other callers may use any.
 */
function mayUseDriverVolumes(
  { caller: { claims, roles } }: AuthorizationContext,
  view: AgentView,
  container: mesos.ContainerInfo | undefined,
): boolean {
  if (claims === undefined && roles === undefined) return true;
  const namesIn = (info: mesos.ContainerInfo | undefined) =>
    (info?.volumes ?? []).flatMap(({ source }) => source?.docker_volume?.name ?? []);
  const executor = claims && view.frameworks.get(claims.frameworkId)?.executors.get(claims.executorId);
  const granted = [executor, ...(executor?.tasks.values() ?? [])].flatMap((owner) => namesIn(owner?.info?.container));
  return namesIn(container).every((name) => granted.includes(name));
}

/** Whether the caller could launch the same container as root. `parent` is undefined for a standalone container. */
function mayUseCsiVolumes(
  auth: AuthorizationContext,
  { forbidsRoot }: AgentView,
  what: 'container' | 'container_session',
  parent: ActionObject | undefined,
): boolean {
  if (forbidsRoot === true || !mayBeRoot(auth, parent?.value)) return false;
  const action = parent === undefined ? 'launch_standalone_containers' : (`launch_nested_${what}s_as_user` as const);
  return auth.approves(action, { ...parent, value: 'root', users: undefined });
}

/** Returns the host user to authorize, or undefined to use the parent container's user. */
export function hostUserOf(named: string | undefined, scope: ExecUserScope | undefined): string | undefined {
  if (!named || scope === 'image') return undefined;
  return scope === 'docker' ? 'root' : named;
}

/** Prevents a non-root executor from launching a container as another user. ACLs do not cover executors. */
function mayBecome({ caller }: AuthorizationContext, own: string | undefined, wanted: string | undefined): boolean {
  return caller.claims === undefined || isRootUser(own) || wanted === own;
}

/**
 * Whether the caller may launch a container that has root-equivalent privileges. Masters apply the same rule to tasks.
 */
function mayBeRoot({ caller }: AuthorizationContext, own: string | undefined): boolean {
  return caller.claims === undefined ? mayActAsRoot(caller) : isRootUser(own);
}
