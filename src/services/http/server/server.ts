/**
 * HTTP server for the native, Marathon, Metronome and extension APIs, with the same request guards as the masters (../../http).
 * The active scheduler handles requests; standbys forward them.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Logger } from '../../../base/system/logger.js';
import type { RouteAccess } from '../../../http/auth/access.js';
import type { AuthenticationOutcome, RequestCredentials } from '../../../http/auth/authenticator.js';
import { AuthenticationFailure } from '../../../http/auth/authenticator.js';
import { createHostGuard } from '../../../http/auth/host-guard.js';
import type { Exchange, ResponseHeadersAndErrorFormat } from '../../../http/exchange.js';
import type { Route } from '../../../http/router.js';
import { Router } from '../../../http/router.js';
import { HttpServer } from '../../../http/server.js';
import type { Address } from '../../../net/address.js';
import { formatAddress, hostAndPort } from '../../../net/address.js';
import type { TlsListenerConfig } from '../../../net/secure-port.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import type { Caller } from '../../../security/caller.js';
import { NATIVE_API_PATH } from '../../api/native-client.js';
import type { AccessControl } from '../../auth/access-control.js';
import type { Workload } from '../../auth/permissions.js';
import { Permissions } from '../../auth/permissions.js';
import { createRemoteAccessControl } from '../../auth/remote-access-control.js';
import { StreamRevocation } from '../../auth/stream-revocation.js';
import type { ActiveScheduler } from '../../shell/services.js';
import { ApiRequest } from '../api-request.js';
import { buildAuditLine } from '../audit-line.js';
import { handleExtensionRequest } from '../extension/extension-api.js';
import { FeedStreams } from '../extension/feed-streams.js';
import { readRoutes, routeFeedOf } from '../extension/route-feed.js';
import { AppJsonCache } from '../marathon/app-json-cache.js';
import type { SchedulerInfo } from '../marathon/info.js';
import { showLeader } from '../marathon/info.js';
import { handleMarathonRequest } from '../marathon/marathon-api.js';
import { jsonMetricsReply, prometheusMetricsReply } from '../metrics/metrics.js';
import { showMetronomeInfo } from '../metronome/info.js';
import { handleMetronomeRequest } from '../metronome/metronome-api.js';
import { isNativeRequest, toNativeReply } from '../native/errors.js';
import type { ServerContext } from '../native/route.js';
import { handleNativeRequest } from '../native/router.js';
import type { Reply } from '../reply.js';
import { ErrorReply, isErrorReply } from '../reply.js';
import { runRouteDurably } from './durable-reply.js';
import { EventStreams } from './event-stream.js';
import { extractRequestTargetIds } from './named-ids.js';
import type { StandbyOptions } from './standby.js';
import { forwardToScheduler, readinessReply } from './standby.js';

export interface ServicesHttpOptions {
  /** Returns this process's scheduler, or undefined on a standby. */
  services(): ActiveScheduler | undefined;
  /** Returns the active scheduler's address on a standby, if known. */
  holder(): Address | undefined;
  readonly ip: string;
  /** Port to listen on; 0 picks a free one. */
  readonly port: number;
  /** The advertised hostname of this machine. */
  readonly hostname: string;
  /** Additional hostnames accepted in the Host header. */
  readonly names?: readonly string[] | undefined;
  readonly masters: readonly Address[];
  /** Returns the cluster's CA certificates as PEM. Undefined if the masters use plain HTTP. */
  readonly authorities?: (() => readonly string[] | undefined) | undefined;
  /** TLS settings of the listener. Undefined for plain HTTP. */
  readonly secure?: TlsListenerConfig | undefined;
  /** TLS verification for connections to other services processes. Undefined if they use plain HTTP. */
  readonly trust?: TlsTrustConfig | undefined;
  /** Unix user for tasks that specify none. */
  readonly defaultUser: string;
  /** The value of --max-service-port. */
  readonly maxServicePort?: number | undefined;
  /**
   * Access control of the master that started this process. If undefined, requests are authenticated with the masters
   * over HTTP.
   */
  readonly accessControl?: AccessControl | undefined;
  readonly logger: Logger;
}

export interface ServicesHttpHandle {
  readonly port: number;
  readonly readRoutes: typeof readRoutes;
  close(): Promise<void>;
}

type Handler = (request: ApiRequest, path: string) => Reply | Promise<Reply | undefined> | undefined;

const CLOSE_GRACE_MS = 1_000;
const RESPONSE_STYLE: ResponseHeadersAndErrorFormat = {
  headers: {
    'X-Frame-Options': 'DENY',
    'Cache-Control': 'no-cache, no-store, must-revalidate',
    Pragma: 'no-cache',
    Expires: '0',
  },
  message: (status, message, exchange) => {
    const reply = new ErrorReply(status, message);
    return isNativeRequest(exchange)
      ? toNativeReply(reply)
      : { status, contentType: 'application/json', body: reply.body };
  },
};
const OPEN: RouteAccess = { realm: 'open', permission: 'nothing' };
/** Only the process that schedules knows the caller, so `admit` checks the level and src/services/auth/authorize-change.ts the object. */
const KNOWN: RouteAccess = { realm: 'extension', permission: 'nothing' };
/** Placeholder caller on a standby, which forwards requests without authenticating them. */
const UNCHECKED_CALLER: Caller = { proof: 'none' };
/** Path prefixes that the DC/OS tools add. */
const PREFIXES = ['service/marathon', 'service/metronome'];

export async function startHttp(options: ServicesHttpOptions): Promise<ServicesHttpHandle> {
  const port = new ServicesHttpServer(options);
  return await port.open();
}

class ServicesHttpServer {
  readonly #options: ServicesHttpOptions;
  readonly #events: EventStreams;
  readonly #feeds: FeedStreams;
  readonly #server: HttpServer;
  readonly #standby: StandbyOptions;
  readonly #access: AccessControl;
  readonly #context: ServerContext;
  #port = 0;
  /** The JSON cache of each term. The map is weak, so that the state of an ended term can be freed. */
  readonly #jsonCaches = new WeakMap<ActiveScheduler, AppJsonCache>();

  constructor(options: ServicesHttpOptions) {
    this.#options = options;
    const isScheduling = () => this.#scheduling !== undefined;
    this.#standby = { self: () => this.#address, holder: options.holder, isScheduling, trust: options.trust };
    const { hostname, logger, names = [], secure } = options;
    this.#access = options.accessControl ?? createRemoteAccessControl(options);
    const revocation = new StreamRevocation(this.#access);
    this.#context = { masters: options.masters, authorities: options.authorities, revocation };
    this.#events = new EventStreams(() => this.#scheduling, revocation);
    this.#feeds = new FeedStreams(() => this.#scheduling, revocation);
    this.#server = new HttpServer({
      router: this.#routes(),
      hostGuard: createHostGuard([hostname, ...names]),
      authenticator: { authenticate: (credentials) => this.#authenticate(credentials) },
      auditor: this.#access.auditor,
      responseStyle: RESPONSE_STYLE,
      logger,
      secure,
    });
  }

  async open(): Promise<ServicesHttpHandle> {
    const { ip, port } = this.#options;
    this.#port = (await this.#server.listen({ ip, port })).port;
    return {
      port: this.#port,
      readRoutes,
      close: async () => {
        this.#events.close();
        await this.#server.close(CLOSE_GRACE_MS);
      },
    };
  }

  /** The active scheduler. Undefined on a standby, and while the stored state is loading. */
  get #scheduling(): ActiveScheduler | undefined {
    const services = this.#options.services();
    return services?.view.isLoaded === true ? services : undefined;
  }

  get #address(): string {
    return hostAndPort(this.#options.hostname, this.#port);
  }

  get #about(): SchedulerInfo {
    const { defaultUser, masters, maxServicePort } = this.#options;
    return {
      address: this.#address,
      port: this.#port,
      masters: masters.map(formatAddress).join(','),
      defaultUser,
      maxServicePort,
    };
  }

  #routes(): Router {
    const router = new Router(PREFIXES);
    // Redirect browsers to a master, which serves the web UI.
    router.add('/', { methods: ['GET'], access: OPEN, handle: (exchange) => this.#showMaster(exchange) });
    router.add('/ping', {
      methods: ['GET'],
      access: OPEN,
      handle: (exchange) => send(exchange, ping(exchange.header('accept')), this.#scheduling && this.#leaderHeader),
    });
    router.add('/ready', {
      methods: ['GET'],
      access: OPEN,
      handle: (exchange) => send(exchange, readinessReply(this.#standby)),
    });
    for (const [path, write] of [
      ['/metrics', jsonMetricsReply],
      ['/metrics/prometheus', prometheusMetricsReply],
    ] as const)
      router.add(path, {
        methods: ['GET'],
        access: KNOWN,
        // Metrics are per process and are not forwarded, so monitoring scrapes every process.
        handle: async (exchange) => {
          const services = exchange.caller === UNCHECKED_CALLER ? undefined : this.#scheduling;
          const permissions = this.#permissionsOf(exchange);
          const whyNot = services && permissions.whyNotReadMetrics();
          const visible = services && {
            jobs: services.jobs,
            maySee: (spec: Workload) => permissions.maySee(spec),
            routes: () => routeFeedOf(services).report(permissions),
          };
          send(exchange, whyNot === undefined ? await write(services?.view, visible) : new ErrorReply(403, whyNot));
        },
      });
    router.add(
      '/v2',
      this.#route('/v2', (request, path) => {
        if (path === 'events' && request.method === 'GET') return this.#openEvents(request, false);
        return handleMarathonRequest(
          { request, jsonCache: this.#jsonCacheOf(request.services), about: this.#about },
          path,
        );
      }),
    );
    for (const [path, show] of [
      ['/info', showMetronomeInfo],
      ['/leader', () => showLeader(this.#about)],
    ] as const)
      router.add(path, { methods: ['GET'], access: KNOWN, isExact: true, handle: this.#route(path, show).handle });
    for (const version of ['v0', 'v1'])
      router.add(
        `/${version}`,
        this.#route(`/${version}`, (request, path) => handleMetronomeRequest(request, `${version}/${path}`)),
      );
    router.add(
      '/mesoctl/v1',
      this.#route('/mesoctl/v1', (request, path) => {
        if (path === 'events' && request.method === 'GET') return this.#openEvents(request, true);
        if (path === 'names' && request.method === 'GET') return this.#feeds.serveNames(request);
        if (path === 'routes' && request.method === 'GET' && request.flag('watch', request.query.has('watch')))
          return this.#feeds.serveRoutes(request);
        return handleExtensionRequest(request, path);
      }),
    );
    router.add(
      NATIVE_API_PATH,
      this.#route(NATIVE_API_PATH, (request, path) => handleNativeRequest(request, path, this.#context)),
    );
    return router;
  }

  #route(at: string, handler: Handler): Route {
    return {
      methods: [],
      methodCheck: 'handler',
      access: KNOWN,
      handle: async (exchange) => {
        const services = await this.#servicesFor(exchange);
        if (services === undefined) return;
        const permissions = this.#permissionsOf(exchange);
        const request = new ApiRequest(exchange, services, permissions, ({ body, subjects, type }) => {
          void services.whenDurable().then((isDurable) => isDurable && this.#events.publish(type, body, subjects));
        });
        const path = pathBelow(at, exchange.path);
        if (!(await admit(request, at, path))) return;
        const reply = await runRouteDurably(request, () => handler(request, path));
        if (reply !== undefined)
          send(exchange, at === NATIVE_API_PATH ? toNativeReply(reply) : reply, this.#leaderHeader);
      },
    };
  }

  #authenticate({ remoteIp, request }: RequestCredentials): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    if (this.#scheduling === undefined) return UNCHECKED_CALLER;
    return this.#access.authenticate({ authorization: request.headers.authorization, remoteIp });
  }

  #permissionsOf({ caller }: Exchange): Permissions {
    return new Permissions(caller, this.#access.approver, this.#options.defaultUser, this.#scheduling?.view.teams);
  }

  /**
   * Returns the local scheduler for an authenticated request. Undefined if the request has been forwarded or rejected.
   */
  async #servicesFor(exchange: Exchange): Promise<ActiveScheduler | undefined> {
    if (this.#scheduling === undefined || exchange.caller === UNCHECKED_CALLER) {
      if ((await forwardToScheduler(exchange, this.#standby)) === 'answered') return undefined;
      // The request arrived before this process took over, so it has not been authenticated yet.
      const outcome = await this.#authenticate(exchange);
      if (outcome instanceof AuthenticationFailure) {
        exchange.reject(outcome.rejection, outcome.headers);
        return undefined;
      }
      exchange.caller = outcome;
    }
    const services = this.#scheduling;
    if (services === undefined || exchange.caller === UNCHECKED_CALLER) {
      exchange.sendMessage(503, 'The active scheduler has just changed: try again', { 'Retry-After': '1' });
      return undefined;
    }
    return services;
  }

  #showMaster(exchange: Exchange): void {
    const { authorities, masters } = this.#options;
    const [master] = masters;
    if (master === undefined) exchange.sendMessage(404, 'No endpoint at /');
    else {
      const scheme = authorities === undefined ? 'http' : 'https';
      exchange.send({ status: 302, headers: { Location: `${scheme}://${formatAddress(master)}/` } });
    }
  }

  get #leaderHeader(): Readonly<Record<string, string>> {
    const scheme = this.#options.secure === undefined ? 'http' : 'https';
    return { 'X-Marathon-Leader': `${scheme}://${this.#address}` };
  }

  #jsonCacheOf(services: ActiveScheduler): AppJsonCache {
    return getOrInsert(this.#jsonCaches, services, () => new AppJsonCache(services.view));
  }

  #openEvents(request: ApiRequest, includesExtensions: boolean): Reply | undefined {
    if (request.exchange.method === 'HEAD') return { status: 200 };
    this.#events.open(request, { includesExtensions, headers: this.#leaderHeader });
    return undefined;
  }
}

const LOGS_PATH = `${NATIVE_API_PATH}/logs/`;
const FRAMEWORK_LOGS_ADVICE =
  'To read the output of its own tasks and executors, run `mesoctl task logs TASK` with the same token';

/** Checks that the caller's level permits the request's method. If not, sends 403 and returns false. */
async function admit(request: ApiRequest, base: string, path: string): Promise<boolean> {
  const { exchange, method, permissions } = request;
  // The report of an ingress is authorized for each route, and is too frequent for the audit log.
  const isChange = method !== 'GET' && `${base}/${path}` !== '/mesoctl/v1/routes/reports';
  const whyNot = permissions.whyNotEnter(isChange);
  const audit = (body?: unknown) =>
    exchange.setAuditLine(() => buildAuditLine(exchange, extractRequestTargetIds({ base, body, method, path })));
  if (isChange || whyNot !== undefined) audit();
  if (whyNot === undefined) return true;
  // Read the body for the audit line, because a create request has its id only there.
  const read = isChange ? await request.readJson() : undefined;
  if (read !== undefined && !isErrorReply(read)) audit(read.value);
  // The level `framework` may read the sandboxes of its own tasks, but only from their agents.
  const isLogOfFramework = permissions.caller.level === 'framework' && `${base}/${path}`.startsWith(LOGS_PATH);
  exchange.sendMessage(403, isLogOfFramework ? `${whyNot}. ${FRAMEWORK_LOGS_ADVICE}` : whyNot);
  return false;
}

function send(exchange: Exchange, { body, contentType = 'application/json', headers, status }: Reply, more = {}): void {
  // Mutating requests already have an audit line. Reads are audited only when denied.
  if (status === 403 && exchange.method === 'GET') exchange.setAuditLine(() => buildAuditLine(exchange));
  exchange.send({
    status,
    body,
    contentType: body === undefined ? undefined : contentType,
    headers: { ...more, ...headers },
  });
}

/** Returns the path after `at`, without any DC/OS prefix and without leading or trailing slashes. */
function pathBelow(at: string, path: string): string {
  let from = path.indexOf(at) + at.length;
  let to = path.length;
  while (path[from] === '/') from++;
  while (to > from && path[to - 1] === '/') to--;
  return path.slice(from, to);
}

/** `/ping`, the liveness endpoint for load balancers and the master. */
function ping(accept: string | undefined): Reply {
  const types = (accept ?? '*/*').split(',').map((type) => type.split(';')[0]?.trim());
  const takes = (...wanted: readonly string[]) => types.some((type) => wanted.includes(type ?? ''));
  if (takes('text/plain', 'text/*', '*/*')) return { status: 200, contentType: 'text/plain', body: 'pong' };
  if (takes('text/html')) return { status: 200, contentType: 'text/html', body: 'pong' };
  if (takes('application/json', 'application/*')) return { status: 200, body: '"pong"' };
  return { status: 204 };
}
