/**
 * Connects clients to loopback ports of tasks. It requires the same permission as `exec`, because a caller with `exec`
 * could open the same connection. See docs/reference/extension-api.md#port-forwarding.
 */
import { once } from 'node:events';
import { type Duplex, finished } from 'node:stream';
import { getErrorMessage } from '../../../base/error.js';
import { HTTP_STATUS_OF_REJECTION, isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import { authorizedPerObject, type RouteAccess } from '../../../http/auth/access.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Router } from '../../../http/router.js';
import { acceptUpgrade, endWith, type UpgradeHandler, type UpgradeRoute } from '../../../http/server.js';
import { FramedConnection } from '../../../net/framed-connection.js';
import { unmapIpv4 } from '../../../net/ip.js';
import { spliceConnections } from '../../../net/splice.js';
import { containsRanges } from '../../../offers/resources/resource-value.js';
import { Resources } from '../../../offers/resources/resources.js';
import { MAX_FORWARDED_CONNECTIONS } from '../../../runtime/network/port-connection.js';
import { requestedNonHostNetworks } from '../../../runtime/validation/own-networks.js';
import type { Approver } from '../../../security/rules/approver.js';
import { FORWARD_PATH, FORWARD_PROTOCOL, FRAMED_PORT_PARAMETER } from '../../../wire/tunnel-protocol.js';
import { authorizeContainerLaunch } from '../auth/container-rules.js';
import { toMesosContainerId } from '../core/model/container-run.js';
import type { AgentView, ExecutorView, TaskView } from '../core/model/view.js';
import type { AgentHandlerContext } from './handler-context.js';
import { NOT_RECOVERED_REJECTION } from './operator-api.js';

interface TaskPort {
  readonly task: TaskView;
  readonly port: number;
}

const ACCESS: RouteAccess = {
  realm: 'readwrite',
  permission: authorizedPerObject(
    'launch_nested_container_sessions_under_parent_with_user',
    'launch_nested_container_sessions_as_user',
  ),
};
const CONNECT_TIMEOUT_MS = 10_000;
const MAX_PORT = 65_535;

/** Adds the plain GET route (no protocol upgrade), which authorizes and resolves a port without connecting. */
export function addForwardCheckRoute(router: Router, context: AgentHandlerContext): void {
  router.add(FORWARD_PATH, {
    methods: ['GET'],
    access: ACCESS,
    handle: (exchange) => {
      const target = findTaskPort(context.findView(), exchange, exchange.query);
      if (isRejection(target)) exchange.reject(target);
      else exchange.sendJson(JSON.stringify({ port: target.port }));
    },
  });
}

export function createForwardUpgradeRoute(
  context: AgentHandlerContext,
  approver: Approver,
  auditor: Auditor | undefined,
): UpgradeRoute {
  const connectionsByContainer = new WeakMap<TaskView['container'], { count: number }>();
  const take: UpgradeHandler = (request, socket, head, caller) => {
    const query = new URLSearchParams(request.url?.split('?')[1]);
    const approves: Exchange['approves'] = (action, object) => approver.approves(caller, action, object);
    const target = findTaskPort(context.findView(), { caller, approves }, query);
    if (isRejection(target)) return { status: HTTP_STATUS_OF_REJECTION[target.code], message: target.message };
    const audited = { caller, request, remoteIp: unmapIpv4(socket.remoteAddress) };
    const object = `${target.task.taskId}:${target.port}`;
    const audit = (status: number) => auditor?.record(audited, status, { event: 'request', action: 'FORWARD', object });
    const open = connectionsByContainer.get(target.task.container) ?? { count: 0 };
    if (open.count >= MAX_FORWARDED_CONNECTIONS) {
      audit(409);
      return { status: 409, message: `the task already has ${open.count} forwarded connections: close one first` };
    }
    open.count++;
    connectionsByContainer.set(target.task.container, open);
    connect(context, target).then(
      (connection) => {
        finished(connection, () => open.count--);
        audit(101);
        acceptUpgrade(socket, FORWARD_PROTOCOL, head);
        spliceConnections(socket, connection, query.has(FRAMED_PORT_PARAMETER) ? new FramedConnection(socket) : socket);
      },
      (error: NodeJS.ErrnoException) => {
        open.count--;
        audit(409);
        endWith(socket, { status: 409, message: describeConnectError(error, target.port) });
      },
    );
    return undefined;
  };
  return { access: ACCESS, take };
}

function findTaskPort(
  view: AgentView | undefined,
  auth: Pick<Exchange, 'approves' | 'caller'>,
  query: URLSearchParams,
): TaskPort | Rejection {
  if (view === undefined) return NOT_RECOVERED_REJECTION;
  const [containerId, reference] = [query.get('container_id'), query.get(FRAMED_PORT_PARAMETER) ?? query.get('port')];
  if (!containerId || !reference) return reject('invalid', "Expecting 'container_id' and 'port' in the query");
  const task = [...view.frameworks.values()]
    .flatMap(({ tasks }) => [...tasks.values()])
    .find(({ container }) => container.id === containerId && container.phase === 'running');
  const executor = task && view.frameworks.get(task.frameworkId)?.executors.get(task.executorId);
  if (task === undefined || executor === undefined) return reject('conflict', 'the task is not running');
  const session = { container_id: { value: 'forward', parent: toMesosContainerId(task.container) } };
  const port = authorizeContainerLaunch(auth, view, 'container_session', session) ?? resolvePort(executor, reference);
  if (isRejection(port)) return port;
  // On the host network, rejects ports that the agent manages but has not allocated to this executor. The private port
  // firewall would not block this connection, because it comes from the agent itself.
  const isOnHost = requestedNonHostNetworks((executor.info ?? task.info).container).length === 0;
  const own = Resources.of(listInfos(executor).flatMap(({ resources = [] }) => resources));
  const hasPort = (resources: Resources) => containsRanges(resources.ranges('ports'), [port, port]);
  if (isOnHost && hasPort(view.total) && !hasPort(own))
    return reject('forbidden', `the task uses the host network, where port ${port} is reserved for other tasks`);
  return { task, port };
}

/** Returns the number that a port has inside the container. The tasks of an executor share its network. */
function resolvePort(executor: ExecutorView, reference: string): number | Rejection {
  if (/^[1-9]\d*$/.test(reference) && Number(reference) <= MAX_PORT) return Number(reference);
  const infos = listInfos(executor);
  const named = infos
    .flatMap(({ discovery }) => discovery?.ports?.ports ?? [])
    .filter(({ name, protocol }) => name && protocol !== 'udp');
  const advertised = named.find(({ name }) => name === reference)?.number;
  if (advertised === undefined) {
    const choices = [...new Set(named.map(({ name }) => name)), `a number from 1 to ${MAX_PORT}`];
    return reject('invalid', `the task has no such TCP port: use ${choices.join(', or ')}`);
  }
  const mapping = infos
    .flatMap(({ container }) => [container?.docker, ...(container?.network_infos ?? [])])
    .flatMap((network) => network?.port_mappings ?? [])
    .find(({ host_port }) => host_port === advertised);
  return mapping?.container_port ?? advertised;
}

function listInfos(executor: ExecutorView) {
  return [executor, ...executor.tasks.values()].flatMap(({ info }) => info ?? []);
}

/** Connects to the task's loopback port. Tries IPv6 too, because some servers listen only on ::1. */
function connect({ dial }: AgentHandlerContext, { port, task }: TaskPort): Promise<Duplex> {
  const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  const attempt = async (host: string) => {
    const connection = dial(task.container.id, { host, port, isForwarded: true });
    connection.on('error', () => undefined).allowHalfOpen = true;
    await once(connection, 'connect', { signal }).catch((error: unknown) => {
      connection.destroy();
      throw error;
    });
    return connection;
  };
  return attempt('127.0.0.1').catch((error: unknown) => attempt('::1').catch(() => Promise.reject(error)));
}

function describeConnectError(error: NodeJS.ErrnoException, port: number): string {
  switch (error.code) {
    case 'ECONNREFUSED':
      return `nothing listens on localhost:${port} in the task`;
    case 'ENOENT':
      return 'the task was started by an earlier version: restart it';
    case 'ABORT_ERR':
      return `port ${port} did not answer in time`;
    default:
      return getErrorMessage(error);
  }
}
