/**
 * Gives the wait, kill and remove calls one interface to sessions, client containers, and task and executor containers.
 * See docs/reference/protocol.md#agent-calls.
 */
import { currentUserName } from '../../../../base/system/account.js';
import { removeTree } from '../../../../runtime/sandbox/remove-tree.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ClientContainerManager } from '../../containers/client-containers.js';
import type { ContainerExit } from '../../containers/container-exit.js';
import { formatContainerId } from '../../containers/container-id.js';
import { toMesosContainerId } from '../../core/model/container-run.js';
import { isBuiltInExecutor } from '../../core/model/executor-run.js';
import type { AgentView, ContainerView, TaskView } from '../../core/model/view.js';
import type { ContainerSessionManager } from '../../sessions/sessions.js';
import type { AgentHandlerContext } from '../handler-context.js';

export interface ContainerControlHandle {
  readonly isOver: boolean;
  /** Resolves on exit, or to undefined if the container never ran. */
  readonly ended: Promise<ContainerExit | undefined>;
  signal(signalNumber: number): Promise<void>;
  /** Called after a client has received the exit status. */
  onExitReported(): void;
  /**
   * Deletes the exit status and the sandbox. Undefined if the API cannot remove this container. Throws file system
   * errors.
   */
  readonly remove: (() => void | Promise<void>) | undefined;
}

export function findContainer(
  context: AgentHandlerContext,
  view: AgentView,
  id: mesos.ContainerID,
): ContainerControlHandle | undefined {
  return findSession(context.sessions, id) ?? findOfClient(context.containers, id) ?? findOfTask(context, view, id);
}

/** Returns the host users of the sessions and client containers from `id` up to its root container. */
export function listClientUsers(
  context: Pick<AgentHandlerContext, 'containers' | 'sessions'>,
  id: mesos.ContainerID | undefined,
): readonly string[] {
  if (id === undefined) return [];
  const container = context.containers.find(id);
  // Only a top-level container defaults to the agent's user. A nested container inherits its parent's user.
  const fallback = container !== undefined && id.parent === undefined ? currentUserName() : undefined;
  const user = container?.user ?? context.sessions.userOf(id) ?? fallback;
  return [...(user === undefined ? [] : [user]), ...listClientUsers(context, id.parent)];
}

function findSession(sessions: ContainerSessionManager, id: mesos.ContainerID): ContainerControlHandle | undefined {
  const session = sessions.find(id);
  return (
    session && {
      isOver: !sessions.isRunning(id),
      ended: session.ended,
      signal: (signalNumber) => session.signal(signalNumber),
      onExitReported: () => undefined,
      remove: () => sessions.forget(id),
    }
  );
}

/**
 * Finds a client container. As in Mesos, a standalone one cannot be removed: its exit is reported once, and its sandbox
 * is garbage collected.
 */
function findOfClient(containers: ClientContainerManager, id: mesos.ContainerID): ContainerControlHandle | undefined {
  const container = containers.find(id);
  return (
    container && {
      isOver: container.phase === 'over',
      ended: container.ended,
      signal: (signalNumber) => containers.signal(container, signalNumber),
      onExitReported: () => containers.onExitReported(container),
      remove: id.parent && (() => containers.remove(container)),
    }
  );
}

function findOfTask(
  context: AgentHandlerContext,
  view: AgentView,
  id: mesos.ContainerID,
): ContainerControlHandle | undefined {
  const outerId = id.parent?.value ?? id.value;
  for (const framework of view.frameworks.values())
    for (const executor of framework.executors.values()) {
      const { container } = executor;
      if (container.id !== outerId || container.phase !== 'running') continue;
      if (id.parent !== undefined)
        return findGroupTask(context, [...executor.tasks.values(), ...framework.completedTasks], id);
      return running(
        context,
        container,
        isBuiltInExecutor(executor) ? context.exits.waitForGroupExit(container) : context.exits.of(container.id),
      );
    }
  return undefined;
}

/** Finds a group task's container. Its exit status stays available while the parent exists, as in Mesos. */
function findGroupTask(
  context: AgentHandlerContext,
  tasks: readonly TaskView[],
  id: mesos.ContainerID,
): ContainerControlHandle | undefined {
  const name = formatContainerId(id);
  const task = tasks.find(({ container }) => formatContainerId(toMesosContainerId(container)) === name);
  if (task?.container.phase === 'running') return running(context, task.container, context.exits.of(id.value));
  const end = task && context.exits.findExit(id.value);
  if (task === undefined || end === undefined) return undefined;
  return {
    isOver: true,
    ended: Promise.resolve(end),
    signal: () => Promise.resolve(),
    onExitReported: () => undefined,
    remove: async () => {
      const removal = await removeTree(context.sandboxPath(task));
      if (removal.state === 'failed') throw removal.error;
      context.exits.forget(id.value);
    },
  };
}

function running(
  { signal }: AgentHandlerContext,
  { id, parentId }: ContainerView,
  ended: Promise<ContainerExit>,
): ContainerControlHandle {
  return {
    isOver: false,
    ended,
    signal: (signalNumber) => signal(id, signalNumber),
    onExitReported: () => undefined,
    remove: parentId === undefined ? undefined : () => undefined,
  };
}
