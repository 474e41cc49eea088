/**
 * Handles the calls that launch, attach to, wait for, kill and remove a container. See docs/reference/protocol.md#agent-calls.
 */
import { getErrorMessage } from '../../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { SIGKILL } from '../../../../base/signals.js';
import type { Exchange } from '../../../../http/exchange.js';
import type * as agent from '../../../../wire/gen/agent.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { KILLED_PROCESSES_HEADER } from '../../../../wire/killed-processes.js';
import { negotiateAgentResponse } from '../../../../wire/media-type.js';
import type { CallApiResult, ReceivedCall } from '../../../http/handle-call.js';
import { authorizeAttach, authorizeContainerAction, authorizeContainerLaunch } from '../../auth/container-rules.js';
import { findContainerAuthzObject, findContainerTeam } from '../../auth/objects.js';
import { formatContainerId, rootContainerId } from '../../containers/container-id.js';
import type { AgentView } from '../../core/model/view.js';
import type { AgentHandlerContext } from '../handler-context.js';
import { ContainerCallFailure, SWITCHBOARD_DISABLED_FAILURE, sendContainerCallError } from './failure.js';
import { type ContainerControlHandle, findContainer, listClientUsers } from './find-container.js';
import { ProcessIoStream } from './process-io-stream.js';

type ContainerResponse = Promise<CallApiResult<agent.Response>>;

/** The context of a container call handler. */
export interface ContainerCallContext {
  readonly context: AgentHandlerContext;
  readonly view: AgentView;
}

type Handler = (callContext: ContainerCallContext, received: ReceivedCall<agent.Call>) => ContainerResponse;

/** Handlers by call type. Other calls are unsupported or do not concern containers. */
export const CONTAINER_CALL_HANDLERS: Readonly<Partial<Record<agent.Call_Type, Handler>>> = {
  LAUNCH_CONTAINER: (callContext, { call, exchange }) => launch(callContext, exchange, call.launch_container),
  LAUNCH_NESTED_CONTAINER: (callContext, { call, exchange }) =>
    launch(callContext, exchange, call.launch_nested_container),
  LAUNCH_NESTED_CONTAINER_SESSION: launchSession,
  ATTACH_CONTAINER_OUTPUT: attachOutput,
  WAIT_CONTAINER: async (callContext, { call, exchange }) => {
    const ended = await waitForExit(callContext, exchange, call.wait_container?.container_id);
    return isRejection(ended) ? ended : { type: 'WAIT_CONTAINER', wait_container: ended };
  },
  WAIT_NESTED_CONTAINER: async (callContext, { call, exchange }) => {
    const ended = await waitForExit(callContext, exchange, call.wait_nested_container?.container_id);
    return isRejection(ended) ? ended : { type: 'WAIT_NESTED_CONTAINER', wait_nested_container: ended };
  },
  KILL_CONTAINER: (callContext, received) => kill(callContext, received, received.call.kill_container),
  KILL_NESTED_CONTAINER: (callContext, received) => kill(callContext, received, received.call.kill_nested_container),
  REMOVE_CONTAINER: (callContext, received) => remove(callContext, received, received.call.remove_container),
  REMOVE_NESTED_CONTAINER: (callContext, received) =>
    remove(callContext, received, received.call.remove_nested_container),
};

function unknownContainer(id: mesos.ContainerID | undefined): Rejection {
  return reject('not-found', `Container ${id === undefined ? '' : `${formatContainerId(id)} `}cannot be found`);
}

/** Launches a container and responds once its command is running. */
async function launch(
  { context, view }: ContainerCallContext,
  exchange: Exchange,
  request: agent.Call_LaunchContainer | undefined,
): ContainerResponse {
  if (request === undefined) return unknownContainer(undefined);
  if (view.full !== undefined)
    return reject(
      'unavailable',
      `The agent is under resource pressure and does not accept new containers: ${view.full}`,
    );
  const forbidden = authorizeContainerLaunch(
    exchange,
    view,
    'container',
    request,
    listClientUsers(context, request.container_id),
  );
  if (forbidden !== undefined) return forbidden;
  const launched = await launchOne({ context, view }, request);
  if (isRejection(launched)) return launched;
  if (launched instanceof ContainerCallFailure) sendContainerCallError(exchange, launched);
  else exchange.send({ status: launched === 'taken' ? 202 : 200 });
  return undefined;
}

/** Launches the container unless a session uses its id. Both share one id space. */
async function launchOne(
  { context: { containers, sessions }, view }: ContainerCallContext,
  request: agent.Call_LaunchContainer,
) {
  if (sessions.isTaken(request.container_id)) return 'taken';
  const roles = findContainerAuthzObject(view, request.container_id)?.roles;
  const team = findContainerTeam(view, request.container_id);
  return containers
    .launch(request, roles, team)
    .catch((error: unknown) => new ContainerCallFailure(getErrorMessage(error)));
}

async function launchSession(
  { context, view }: ContainerCallContext,
  { call, exchange }: ReceivedCall<agent.Call>,
): ContainerResponse {
  const { containers, sessions } = context;
  const launch = call.launch_nested_container_session;
  const media = mediaOf(exchange);
  if (launch === undefined) return unknownContainer(undefined);
  if (isRejection(media)) return media;
  const userScope = sessions.userScopeOf(launch.container_id);
  const forbidden = authorizeContainerLaunch(
    exchange,
    view,
    'container_session',
    { ...launch, userScope },
    listClientUsers(context, launch.container_id),
  );
  if (forbidden !== undefined) return forbidden;
  const { command, container, container_id: id } = launch;
  const isTaken = containers.find(id) !== undefined;
  const session = isTaken ? 'taken' : await sessions.launch({ id, command, container });
  if (isRejection(session)) return session;
  if (session === 'taken') exchange.send({ status: 202 });
  else session.switchboard.watch(new ProcessIoStream(exchange, media, () => session.end()));
  return undefined;
}

async function attachOutput(
  { context, view }: ContainerCallContext,
  { call, exchange }: ReceivedCall<agent.Call>,
): ContainerResponse {
  const id = call.attach_container_output?.container_id;
  const media = mediaOf(exchange);
  if (isRejection(media)) return media;
  const forbidden = id && authorizeAttach(exchange, view, 'output', id, listClientUsers(context, id));
  if (forbidden !== undefined) return forbidden;
  const switchboard = id === undefined ? unknownContainer(id) : await context.sessions.findStreams(id);
  if (isRejection(switchboard)) return switchboard;
  if (switchboard === 'none') {
    sendContainerCallError(exchange, SWITCHBOARD_DISABLED_FAILURE);
    return undefined;
  }
  const stream: ProcessIoStream = new ProcessIoStream(exchange, media, () => switchboard.leave(stream));
  switchboard.watch(stream);
  return undefined;
}

function mediaOf(exchange: ReceivedCall<agent.Call>['exchange']): ReturnType<typeof negotiateAgentResponse> {
  return negotiateAgentResponse({
    accept: exchange.header('accept'),
    messageAccept: exchange.header('message-accept'),
  });
}

async function waitForExit(
  { context, view }: ContainerCallContext,
  exchange: Exchange,
  id: mesos.ContainerID | undefined,
): Promise<agent.Response_WaitContainer | Rejection> {
  const forbidden = id && authorizeContainerAction(exchange, view, 'wait', id, listClientUsers(context, id));
  if (forbidden !== undefined) return forbidden;
  const container = id && findContainer(context, view, id);
  if (container === undefined) return unknownContainer(id);
  const ended = await context.waits.until(exchange, container.ended);
  if (isRejection(ended)) return ended;
  container.onExitReported();
  if (ended === undefined) return unknownContainer(id);
  const { killedDescendants, ...exit } = ended;
  if (killedDescendants !== undefined)
    exchange.extraHeaders = { ...exchange.extraHeaders, [KILLED_PROCESSES_HEADER]: String(killedDescendants) };
  return exit;
}

async function kill(
  { context, view }: ContainerCallContext,
  { exchange }: ReceivedCall<agent.Call>,
  request: agent.Call_KillContainer | undefined,
): ContainerResponse {
  const id = request?.container_id;
  const forbidden = id && authorizeContainerAction(exchange, view, 'kill', id, listClientUsers(context, id));
  if (forbidden !== undefined) return forbidden;
  const container = id && findContainer(context, view, id);
  if (container === undefined || container.isOver)
    return reject(
      'not-found',
      `Container '${id === undefined ? '' : formatContainerId(id)}' cannot be found (or is already killed)`,
    );
  try {
    await container.signal(request?.signal ?? SIGKILL);
    exchange.send({ status: 200 });
  } catch (error) {
    sendContainerCallError(exchange, new ContainerCallFailure(getErrorMessage(error)));
  }
  return undefined;
}

async function remove(
  { context, view }: ContainerCallContext,
  { exchange }: ReceivedCall<agent.Call>,
  request: agent.Call_RemoveContainer | undefined,
): ContainerResponse {
  const id = request?.container_id;
  const forbidden = id && authorizeContainerAction(exchange, view, 'remove', id, listClientUsers(context, id));
  if (forbidden !== undefined) return forbidden;
  const container = id && findContainer(context, view, id);
  if (id === undefined || (container === undefined && id.parent === undefined)) return unknownContainer(id);
  const failure = container === undefined ? validateRootContainer({ context, view }, id) : await removeOne(container);
  if (failure === undefined) exchange.send({ status: 200 });
  else sendContainerCallError(exchange, new ContainerCallFailure(failure));
  return undefined;
}

/**
 * Returns an error if an unknown container's root is not running. Otherwise its removal succeeds, as in Mesos, because
 * check runners start no new check until the previous container is removed.
 */
function validateRootContainer({ context, view }: ContainerCallContext, id: mesos.ContainerID): string | undefined {
  return findContainer(context, view, rootContainerId(id))?.isOver === false ? undefined : 'Unknown root container';
}

/** Removes a terminated nested container. Returns an error message on failure. */
async function removeOne({ isOver, remove }: ContainerControlHandle): Promise<string | undefined> {
  if (remove === undefined) return 'Only nested containers can be removed';
  if (!isOver) return 'Nested container has not terminated yet';
  try {
    await remove();
    return undefined;
  } catch (error) {
    return getErrorMessage(error);
  }
}
