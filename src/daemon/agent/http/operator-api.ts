/**
 * Handles the agent's `POST /api/v1`: read calls and container calls (containers/). It responds with 503 until the
 * agent has recovered. See docs/reference/protocol.md#agent-calls.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Route } from '../../../http/router.js';
import * as agent from '../../../wire/gen/agent.js';
import {
  APPLICATION_RECORDIO,
  type MessageFormat,
  negotiateAgentResponse,
  negotiateFormat,
  parseAgentContentType,
} from '../../../wire/media-type.js';
import { validateAgentCall } from '../../../wire/validation/agent-call.js';
import { handleSharedDaemonCall } from '../../http/daemon-routes.js';
import { handleFileCall, wantsPhysicalFiles } from '../../http/files.js';
import {
  type CallApiDefinition,
  type CallApiResult,
  createCallApiRoute,
  type ReceivedCall,
} from '../../http/handle-call.js';
import { handleLoggingLevelCall } from '../../http/verbosity.js';
import { OPERATOR_CALL_PERMISSIONS } from '../auth/call-permissions.js';
import { containerVisibilityFilter } from '../auth/container-rules.js';
import { filterViewByPermissions } from '../auth/visible-view.js';
import type { AgentView } from '../core/model/view.js';
import { pruneImages } from '../images/prune-images.js';
import { attachInput } from './containers/attach-input.js';
import { CONTAINER_CALL_HANDLERS } from './containers/container-calls.js';
import { describeContainers } from './containers.js';
import type { AgentHandlerContext } from './handler-context.js';
import { getAgent, getExecutors, getFrameworks, getOperations, getState, getTasks } from './snapshot.js';

/** Calls with a streaming response. */
const STREAMING_CALLS: ReadonlySet<agent.Call_Type> = new Set<agent.Call_Type>([
  'ATTACH_CONTAINER_OUTPUT',
  'LAUNCH_NESTED_CONTAINER_SESSION',
]);

export const NOT_RECOVERED_REJECTION = reject('unavailable', 'Agent has not finished recovery');

/** Creates the route. Streaming request bodies bypass call decoding and go to `attachInput`. */
export function createAgentOperatorApiRoute(context: AgentHandlerContext): Route {
  const route = createCallApiRoute(createAgentApi(context));
  return {
    ...route,
    handle(exchange) {
      const media = mediaOf(exchange);
      const isInput = exchange.method === 'POST' && !isRejection(media) && media.isStream;
      if (!isInput) return route.handle(exchange);
      if (context.findView() !== undefined) return attachInput(context, exchange, media.format);
      exchange.reject(NOT_RECOVERED_REJECTION);
    },
  };
}

function createAgentApi(context: AgentHandlerContext): CallApiDefinition<agent.Call, agent.Response> {
  return {
    realm: 'readwrite',
    permissions: OPERATOR_CALL_PERMISSIONS,
    call: agent.Call,
    response: agent.Response,
    admits(exchange) {
      const hasRecovered = context.findView() !== undefined;
      if (!hasRecovered) exchange.reject(NOT_RECOVERED_REJECTION);
      return hasRecovered;
    },
    bodyFormat,
    check: (call) => validateAgentCall(call) ?? call,
    responseFormat: responseFormatOf,
    answer: (received) => answer(context, received),
  };
}

function mediaOf(exchange: Exchange): ReturnType<typeof parseAgentContentType> {
  return parseAgentContentType({
    contentType: exchange.header('content-type'),
    messageContentType: exchange.header('message-content-type'),
  });
}

function bodyFormat(exchange: Exchange): MessageFormat | Rejection {
  const media = mediaOf(exchange);
  return isRejection(media) ? media : media.format;
}

function responseFormatOf(exchange: Exchange, { type }: agent.Call): MessageFormat | Rejection {
  const accept = exchange.header('accept');
  if (type === undefined || !STREAMING_CALLS.has(type)) return negotiateFormat(accept);
  const media = negotiateAgentResponse({ accept, messageAccept: exchange.header('message-accept') });
  return isRejection(media) ? media : media.format;
}

function unsupported(type: agent.Call['type']): Rejection {
  return reject('unimplemented', `This agent does not support the call ${type ?? 'UNKNOWN'} yet`);
}

async function answer(
  context: AgentHandlerContext,
  received: ReceivedCall<agent.Call>,
): Promise<CallApiResult<agent.Response>> {
  const { call, exchange } = received;
  const view = context.findView();
  if (view === undefined) return NOT_RECOVERED_REJECTION;
  const aboutContainer = call.type && CONTAINER_CALL_HANDLERS[call.type];
  if (aboutContainer !== undefined) return aboutContainer({ context, view }, received);
  switch (call.type) {
    case 'ATTACH_CONTAINER_INPUT':
      return reject('unsupported-media-type', `Expecting 'Content-Type' of ${APPLICATION_RECORDIO} for ${call.type}`);
    case 'GET_LOGGING_LEVEL':
    case 'SET_LOGGING_LEVEL':
      return handleLoggingLevelCall(context.verbosity, received);
    case 'GET_CONTAINERS': {
      const { show_nested: nested = false, show_standalone: standalone = false } = call.get_containers ?? {};
      const described = await describeContainers(context, view, {
        nested,
        standalone,
        isVisible: containerVisibilityFilter(exchange, view),
      });
      const containers = described.map(({ source: _source, ...container }) => container);
      return { type: 'GET_CONTAINERS', get_containers: { containers } };
    }
    case 'PRUNE_IMAGES':
      return prune(context, received);
    default:
      return (
        handleSharedDaemonCall(context, call.type) ??
        handleFileCall(context.files, call, {
          allows: context.fileAuthorizerFor(exchange),
          physical: wantsPhysicalFiles(exchange),
        }) ??
        read(filterViewByPermissions(view, exchange), call.type)
      );
  }
}

function read(view: AgentView, type: agent.Call['type']): agent.Response | Rejection {
  switch (type) {
    case 'GET_STATE':
      return { type, get_state: getState(view) };
    case 'GET_TASKS':
      return { type, get_tasks: getTasks(view) };
    case 'GET_EXECUTORS':
      return { type, get_executors: getExecutors(view) };
    case 'GET_FRAMEWORKS':
      return { type, get_frameworks: getFrameworks(view) };
    case 'GET_AGENT':
      return { type, get_agent: getAgent(view) };
    case 'GET_OPERATIONS':
      return { type, get_operations: getOperations(view) };
    case 'GET_RESOURCE_PROVIDERS':
      return { type, get_resource_providers: {} };
    default:
      return unsupported(type);
  }
}

async function prune(
  { images }: AgentHandlerContext,
  { call, exchange }: ReceivedCall<agent.Call>,
): Promise<CallApiResult<agent.Response>> {
  const excluded = call.prune_images?.excluded_images ?? [];
  const pruned = await pruneImages(
    images,
    excluded.flatMap(({ docker }) => docker?.name ?? []),
  );
  if (isRejection(pruned)) return pruned;
  exchange.send({ status: 200 });
  return undefined;
}
