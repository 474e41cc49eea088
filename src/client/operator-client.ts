/**
 * Client for the master's v1 operator API and the mesoctl extension API. A mutating call is not retried unless it is
 * known to be idempotent; its lost response is reported as OUTCOME_UNKNOWN. See
 * src/wire/proto/DESIGN.md#operator-calls.
 */
import type { Agent, IncomingMessage } from 'node:http';
import { isTransient, MesoError } from '../base/error.js';
import { isRejection, type Rejection } from '../base/rejection.js';
import { type Address, formatAddress, parseAddress, parseAddresses } from '../net/address.js';
import { createConnectionPool } from '../net/dial.js';
import * as master from '../wire/gen/master.js';
import * as extension from '../wire/gen/mesoctl-api.js';
import type * as claims from '../wire/gen/mesoctl-claims.js';
import type * as secrets from '../wire/gen/mesoctl-secrets.js';
import type * as mesos from '../wire/gen/mesos.js';
import { encodeMessage } from '../wire/message-body.js';
import type { MessageType } from '../wire/schema.js';
import type { Access } from './access.js';
import { isSafeToRetry, LOOKUPS, MEMBERSHIP_CHANGES } from './call-kinds.js';
import { type HttpResponse, readBody } from './http-request.js';
import { LeaderRoute, type LeaderRouteOptions, type RoutedRequest } from './leader-route.js';
import { fetchMasterVersion, listMemberVersions, type MemberVersion } from './member-versions.js';
import { decodeMessage, type MessageFormat, mediaHeaders } from './message-codec.js';
import { createAgentTicketAccess } from './renewed-access.js';
import { connectionFailureToError, explainMissingExtensionApi, readResponseError } from './response-error.js';
import { type Disconnected, type HeartbeatOptions, subscribe, subscribeInBatches } from './subscription.js';

/** The options of an `OperatorClient`. */
export interface OperatorClientOptions extends Omit<LeaderRouteOptions, 'masters'> {
  /** Master addresses, either parsed or as `HOST:PORT[,HOST:PORT...]`. */
  readonly masters: string | readonly Address[];
  /** Wire format. Defaults to protobuf. */
  readonly format?: MessageFormat | undefined;
  /** Timeout of each call. Defaults to 30 s. */
  readonly timeoutMs?: number | undefined;
}

/** The options of every call. */
export interface CallOptions {
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

export interface ChangeOptions extends CallOptions {
  /** Response timeout. Defaults to the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Cluster membership as reported by one master. */
export interface SeenMembers {
  readonly members: extension.Response_Members;
  /** The master that responded. */
  readonly master: Address;
  /** Whether that master is the leader. Only the leader knows the replication progress of the others. */
  readonly isLeader: boolean;
}

/** A registry snapshot download in progress. */
export interface SnapshotDownload {
  /** The snapshot file. The caller must consume or destroy the stream. */
  readonly body: IncomingMessage;
  readonly sizeBytes: number;
}

export interface WebUiAddress {
  /** URL of the web UI. In a secured cluster, the fragment holds a one-time sign-in code. */
  readonly url: string;
  /** When the code expires, in Unix seconds. Undefined if the cluster has no authentication. */
  readonly expiresAt?: number | undefined;
}

interface SignInCode {
  readonly code: string;
  readonly expires_at: number;
}

/** The options of the operator event stream. */
export interface WatchOptions {
  /** Keeps retrying if the first attempt finds no master. Defaults to false. */
  readonly waitForMaster?: boolean | undefined;
}

const API_PATH = '/api/v1';
const EXTENSION_PATH = '/api/mesoctl/v1';
const SNAPSHOT_PATH = '/api/mesoctl/v1/snapshot';
const SIGN_IN_CODE_PATH = '/api/mesoctl/v1/code';
const MAX_CODE_BYTES = 16 * 1024;
const DEFAULT_TIMEOUT_MS = 30_000;
/**
 * Heartbeat settings for watches. The master writes at least once a second, and a view should report a lost leader
 * within 3 s.
 */
const WATCH_HEARTBEATS: HeartbeatOptions = { initialMs: 1_000, maxMissed: 2.5 };
/** A master that takes longer to accept a stream is treated as lost, because another may be the leader. */
const WATCH_RESPONSE_TIMEOUT_MS = 5_000;
/** Short timeout for in-memory lookups, so that a hung master does not block the user and another master is tried. */
const LOOKUP_TIMEOUT_MS = 5_000;
/** Maximum response size. The state of a cluster with 100,000 tasks is about 100 MB as JSON. */
const MAX_RESPONSE_BYTES = 1024 ** 3;

/** The path and message types of one API. */
interface Exchange<Call extends object, Response extends object> {
  readonly path: string;
  readonly callType: MessageType<Call>;
  readonly responseType: MessageType<Response>;
}

interface ExchangeOptions extends ChangeOptions {
  readonly what: string;
  /** Where to send the call. Defaults to the leader. */
  readonly route?: LeaderRoute | undefined;
}

const MASTER_API: Exchange<master.Call, master.Response> = {
  path: API_PATH,
  callType: master.Call,
  responseType: master.Response,
};
const EXTENSION_API: Exchange<extension.Call, extension.Response> = {
  path: EXTENSION_PATH,
  callType: extension.Call,
  responseType: extension.Response,
};

/** A client of the leading master's operator API and extension API. */
export class OperatorClient {
  readonly #options: LeaderRouteOptions;
  readonly #route: LeaderRoute;
  readonly #format: MessageFormat;
  readonly #timeoutMs: number;
  readonly #connections: Agent;

  /** Throws BAD_INPUT if an address is invalid. */
  constructor(options: OperatorClientOptions) {
    const masters = typeof options.masters === 'string' ? parseAddresses(options.masters) : options.masters;
    if (isRejection(masters)) throw new MesoError('BAD_INPUT', masters.message);
    this.#options = { ...options, masters };
    this.#route = new LeaderRoute(this.#options);
    this.#connections = createConnectionPool(8, this.#route.access?.trust);
    this.#format = options.format ?? 'protobuf';
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  }

  /** The master that answered last. */
  get master(): Address | undefined {
    return this.#route.leader;
  }

  /** Sends a raw, non-streaming call. An empty response is returned as `{}`. */
  call(call: master.Call, options: CallOptions = {}): Promise<master.Response> {
    return this.#exchange(MASTER_API, call, { what: call.type ?? 'UNKNOWN', signal: options.signal });
  }

  /** Sends a raw, non-streaming extension API call. */
  callExtension(call: extension.Call, options: ChangeOptions = {}): Promise<extension.Response> {
    return this.#exchange(EXTENSION_API, call, { what: call.update?.type ?? call.type ?? 'UNKNOWN', ...options });
  }

  /** Returns the agents, frameworks, executors and tasks, as one snapshot. */
  async getState(options: CallOptions = {}): Promise<master.Response_GetState> {
    return (await this.call({ type: 'GET_STATE' }, options)).get_state ?? {};
  }

  /** Returns the registered agents. */
  async getAgents(options: CallOptions = {}): Promise<readonly master.Response_GetAgents_Agent[]> {
    return (await this.call({ type: 'GET_AGENTS' }, options)).get_agents?.agents ?? [];
  }

  /** Returns the current and the completed frameworks. */
  async getFrameworks(options: CallOptions = {}): Promise<master.Response_GetFrameworks> {
    return (await this.call({ type: 'GET_FRAMEWORKS' }, options)).get_frameworks ?? {};
  }

  /** Returns the current, unreachable and completed tasks. */
  async getTasks(options: CallOptions = {}): Promise<master.Response_GetTasks> {
    return (await this.call({ type: 'GET_TASKS' }, options)).get_tasks ?? {};
  }

  /** Removes a framework and kills its tasks. */
  async teardown(frameworkId: mesos.FrameworkID, options: CallOptions = {}): Promise<void> {
    await this.call({ type: 'TEARDOWN', teardown: { framework_id: frameworkId } }, options);
  }

  /**
   * Dry-runs a quota, maintenance or drain call. Resolves if the call would succeed now, and otherwise rejects with its
   * error. Specific to mesoctl.
   */
  async check(call: master.Call, options: CallOptions = {}): Promise<void> {
    await this.callExtension({ type: 'CHECK', check: call }, options);
  }

  /** Explains why the given resource request currently gets no offer. Specific to mesoctl. */
  async why(request: extension.Call_Why, options: CallOptions = {}): Promise<extension.Response_Why> {
    return (await this.callExtension({ type: 'WHY', why: request }, options)).why ?? { summary: '' };
  }

  /** Returns the cluster id, leader and version. Specific to mesoctl. */
  getInfo(options: CallOptions = {}): Promise<extension.Response_Info> {
    return this.#callForField({ type: 'GET_INFO' }, 'info', options);
  }

  /**
   * Resolves an id or name typed by a user to matching objects, ranked as documented on `Find` in the schema. Specific
   * to mesoctl.
   */
  async find(request: extension.Call_Find, options: CallOptions = {}): Promise<extension.Response_Find> {
    return (await this.callExtension({ type: 'FIND', find: request }, options)).find ?? { total: 0 };
  }

  /**
   * Returns a scheduler's recent calls and their outcomes. Specific to mesoctl. Rejects with PROTOCOL and
   * `details.status` 501 if the master is too old.
   */
  frameworkCalls(
    frameworkId: mesos.FrameworkID,
    options: CallOptions = {},
  ): Promise<extension.Response_FrameworkCalls> {
    const call = { type: 'FRAMEWORK_CALLS', framework_calls: { framework_id: frameworkId } } as const;
    return this.#callForField(call, 'framework_calls', options);
  }

  /**
   * Kills a task of any framework. Specific to mesoctl. Resolves once the kill is sent; status updates report the
   * result. Rejects with NOT_FOUND for an unknown task, and with REFUSED if the task is terminal or unreachable or its
   * id exists in several frameworks.
   */
  killTask(request: extension.Call_KillTask, options: CallOptions = {}): Promise<extension.Response_KillTask> {
    return this.#callForField({ type: 'KILL_TASK', kill_task: request }, 'kill_task', options);
  }

  /**
   * Changes the resources of a running task of any framework. Specific to mesoctl. Resolves once the change is applied.
   * Rejects with NOT_FOUND for an unknown task, and with REFUSED if resources are insufficient, the memory is below
   * current usage, or the agent cannot resize. After OUTCOME_UNKNOWN, check the task's resources.
   */
  resizeTask(request: extension.Call_ResizeTask, options: CallOptions = {}): Promise<extension.Response_ResizeTask> {
    return this.#callForField({ type: 'RESIZE_TASK', resize_task: request }, 'resize_task', options);
  }

  /**
   * Returns the masters as the leader sees them, or as another master does if no leader responds. Specific to mesoctl.
   */
  async members(options: CallOptions = {}): Promise<SeenMembers> {
    const seen = await this.#membersBy(this.#route, options);
    const leader = addressOfLeader(seen.members);
    if (seen.isLeader) return seen;
    // A removed or partitioned master reports no leader even when there is one.
    const others = leader === undefined ? this.#options.masters : [leader];
    for (const master of others) {
      if (formatAddress(master) === formatAddress(seen.master)) continue;
      const other = await this.#membersAt(master, options);
      if (other?.isLeader === true) return other;
    }
    return seen;
  }

  /**
   * Returns the masters' versions by member id. If a member in `wanted` has no version, as with older masters, queries
   * every known master directly and omits those that do not respond. Specific to mesoctl.
   */
  async memberVersions(
    seen: SeenMembers,
    wanted: readonly extension.Response_Member[],
    options: CallOptions = {},
  ): Promise<ReadonlyMap<string, string>> {
    const missing = wanted.filter(({ version }) => version === undefined);
    const advertised = missing.map(({ api_address = '' }) => parseAddress(api_address));
    const known = [seen.master, ...this.#options.masters, ...advertised].flatMap((one) =>
      isRejection(one) ? [] : [one],
    );
    const targets = new Map(missing.length === 0 ? [] : known.map((address) => [formatAddress(address), address]));
    const reported = await Promise.all([...targets.values()].map((address) => this.#versionsAt(address, options)));
    return new Map([...reported.flat(), ...listMemberVersions(seen.members)]);
  }

  /**
   * Returns the agents' releases and the registry format. Specific to mesoctl. Rejects with PROTOCOL and
   * `details.status` 501 if the master is too old.
   */
  getReleases(options: CallOptions = {}): Promise<extension.Response_Releases> {
    return this.#callForField({ type: 'GET_RELEASES' }, 'releases', options);
  }

  /**
   * Creates a secret, or changes its value or roles. Specific to mesoctl. Rejects with REFUSED while a follower runs a
   * release without secrets. After OUTCOME_UNKNOWN, repeat the call: an unchanged value creates no second version.
   */
  setSecret(request: secrets.SetSecret, options: CallOptions = {}): Promise<secrets.SetSecretResult> {
    return this.#callForField({ type: 'SET_SECRET', set_secret: request }, 'set_secret', options);
  }

  /** Returns the metadata of the secrets that the caller may see, sorted by name. Specific to mesoctl. */
  async listSecrets(
    request: secrets.ListSecrets = {},
    options: CallOptions = {},
  ): Promise<readonly secrets.SecretInfo[]> {
    return (await this.callExtension({ type: 'LIST_SECRETS', list_secrets: request }, options)).secrets ?? [];
  }

  /**
   * Returns the value of a secret. Specific to mesoctl. Rejects with NOT_FOUND if the secret is missing or belongs to
   * other roles, and with REFUSED if its value is lost.
   */
  readSecret(request: secrets.ReadSecret, options: CallOptions = {}): Promise<secrets.SecretValue> {
    return this.#callForField({ type: 'READ_SECRET', read_secret: request }, 'secret_value', options);
  }

  /** Deletes a secret with all its versions, even if apps use it. Specific to mesoctl. */
  async deleteSecret(request: secrets.DeleteSecret, options: CallOptions = {}): Promise<void> {
    await this.callExtension({ type: 'DELETE_SECRET', delete_secret: request }, options);
  }

  /**
   * Creates, renews or replaces a framework's claim in a role. Repeat it every 5 s. Specific to mesoctl. Rejects with
   * PROTOCOL and `details.status` 501 if the master is too old or runs with `--no-claims`.
   */
  claim(request: claims.Claim, options: ChangeOptions = {}): Promise<claims.ClaimStatus> {
    return this.#callForField({ type: 'CLAIM', claim: request }, 'claim', options);
  }

  /** Removes a framework's claim in a role, if it has one. Specific to mesoctl. */
  async releaseClaim(request: claims.ReleaseClaim, options: ChangeOptions = {}): Promise<void> {
    await this.callExtension({ type: 'RELEASE_CLAIM', release_claim: request }, options);
  }

  /** Applies a Raft membership change and resolves with the resulting members. Never retried. Specific to mesoctl. */
  changeMembers(call: extension.Call, options: ChangeOptions = {}): Promise<extension.Response_Members> {
    return this.#callForField(call, 'members', options);
  }

  /** Downloads the leader's registry as a file for `mesoctl master snapshot restore`. Specific to mesoctl. */
  async openSnapshot(options: ChangeOptions = {}): Promise<SnapshotDownload> {
    // Wait for a leader first, so that a 503 for the download is the leader's own error.
    await this.getInfo({ signal: options.signal });
    const what = 'GET snapshot';
    const response = await this.#route.send({
      what,
      path: SNAPSHOT_PATH,
      headers: {},
      responseTimeoutMs: options.timeoutMs ?? this.#timeoutMs,
      isRepeatable: true,
      takesUnavailable: true,
      signal: options.signal,
    });
    if (response.status !== 200) throw await readResponseError(response, what);
    const sizeBytes = wholeNumber(response.headers['content-length']);
    if (sizeBytes === undefined) {
      response.body.destroy();
      throw new MesoError(
        'PROTOCOL',
        `${formatAddress(response.address)} sent a snapshot without a valid Content-Length header`,
      );
    }
    return { body: response.body, sizeBytes };
  }

  /** Returns a web UI URL that signs the browser in as the caller. Specific to mesoctl. */
  async findWebUi(options: CallOptions = {}): Promise<WebUiAddress> {
    const what = 'POST code';
    const response = await this.#route.send({
      what,
      path: SIGN_IN_CODE_PATH,
      headers: {},
      body: '',
      responseTimeoutMs: this.#timeoutMs,
      isRepeatable: true,
      signal: options.signal,
    });
    const scheme = this.#route.access?.authorities === undefined ? 'http' : 'https';
    const url = `${scheme}://${formatAddress(response.address)}/`;
    // Unsecured clusters and older masters issue no sign-in codes.
    const isOpen = response.status === 409 || response.status === 404;
    if (response.status !== 200 && !isOpen) throw await readResponseError(response, what);
    const body = await readBody(response, { maxBytes: MAX_CODE_BYTES, timeoutMs: this.#timeoutMs });
    if (isOpen) return { url };
    const { code, expires_at: expiresAt } = JSON.parse(body.toString()) as SignInCode;
    return { url: `${url}#code=${code}`, expiresAt };
  }

  /**
   * Streams extension API events, reconnecting and following the leader automatically. Each connection starts with
   * SUBSCRIBED, then a full snapshot up to SNAPSHOT_END; missed events are not replayed. With `snapshot_only`, the
   * stream stops there. The connection is considered lost after 2.5 s without data.
   */
  async *watch(
    request: extension.Call_Subscribe,
    signal: AbortSignal,
    options: WatchOptions = {},
  ): AsyncGenerator<extension.Event | Disconnected, void> {
    for await (const events of this.watchInBatches(request, signal, options))
      for (const event of events) {
        yield event;
        if (request.snapshot_only === true && event.type === 'SNAPSHOT_END') return;
      }
  }

  /**
   * Like `watch`, but yields batches of events, which is faster for large clusters. It does not stop at SNAPSHOT_END.
   */
  watchInBatches(
    request: extension.Call_Subscribe,
    signal: AbortSignal,
    options: WatchOptions = {},
  ): AsyncGenerator<readonly (extension.Event | Disconnected)[], void> {
    return subscribeInBatches<extension.Event>(
      {
        open: (opened) => this.#openWatch(request, opened),
        decode: (record): extension.Event | Rejection => decodeMessage(extension.Event, record, this.#format),
        onEvent: (event) => {
          const seconds = event.subscribed?.heartbeat_interval_seconds;
          return seconds === undefined ? undefined : seconds * 1000;
        },
        onClosed: () => undefined,
      },
      { signal, waitForMaster: options.waitForMaster, heartbeats: WATCH_HEARTBEATS },
    );
  }

  /**
   * Streams operator API events and reconnects automatically. Each connection starts with SUBSCRIBED, which holds the
   * full state; missed events are not replayed.
   */
  events(signal: AbortSignal): AsyncGenerator<master.Event | Disconnected, void> {
    return subscribe<master.Event>(
      {
        open: (opened) => this.#open(opened),
        decode: (record): master.Event | Rejection => decodeMessage(master.Event, record, this.#format),
        onEvent: (event) => {
          const seconds = event.subscribed?.heartbeat_interval_seconds;
          return seconds === undefined ? undefined : seconds * 1000;
        },
        onClosed: () => undefined,
      },
      { signal },
    );
  }

  /**
   * Returns credentials for an `AgentClient` of this agent, or undefined if this client has no `access`. A ticket is
   * fetched on the first request to the agent and renewed through this client.
   */
  accessToAgent(agentId: string): Access | undefined {
    const { access } = this.#options;
    if (access === undefined) return undefined;
    // An access that has only a relay belongs to an unsecured cluster, which issues no tickets.
    if (access.relay !== undefined && access.authorities === undefined && access.authorization === undefined)
      return access;
    return createAgentTicketAccess(access, () =>
      this.#callForField({ type: 'GET_TICKET', get_ticket: { agent_id: agentId } }, 'ticket', {}),
    );
  }

  /** Closes idle connections. */
  close(): void {
    this.#connections.destroy();
  }

  #open(signal: AbortSignal): Promise<HttpResponse> {
    const body = encodeMessage(this.#format, master.Call, { type: 'SUBSCRIBE' });
    return this.#openStream({ path: API_PATH, body, responseTimeoutMs: this.#timeoutMs, signal });
  }

  #openWatch(request: extension.Call_Subscribe, signal: AbortSignal): Promise<HttpResponse> {
    const body = encodeMessage(this.#format, extension.Call, { type: 'SUBSCRIBE', subscribe: request });
    const responseTimeoutMs = Math.min(this.#timeoutMs, WATCH_RESPONSE_TIMEOUT_MS);
    return this.#openStream({ path: EXTENSION_PATH, body, responseTimeoutMs, signal });
  }

  async #openStream(
    request: Pick<RoutedRequest, 'path' | 'body' | 'responseTimeoutMs' | 'signal'>,
  ): Promise<HttpResponse> {
    const response = await this.#route.send({
      ...request,
      what: 'SUBSCRIBE',
      headers: mediaHeaders(this.#format),
      isRepeatable: true,
    });
    if (response.status === 200) return response;
    throw await toApiError(response, request.path, 'SUBSCRIBE');
  }

  /** Queries one specific master. Returns undefined if it is unavailable. */
  async #membersAt(master: Address, options: CallOptions): Promise<SeenMembers | undefined> {
    try {
      return await this.#membersBy(
        new LeaderRoute({ ...this.#options, masters: [master], leaderTimeoutMs: 0 }),
        options,
      );
    } catch (error) {
      if (isTransient(error, 'daemon')) return undefined;
      throw error;
    }
  }

  /** Returns the versions that one master reports for itself and its peers, or an empty list if it is unavailable. */
  async #versionsAt(master: Address, { signal }: CallOptions): Promise<readonly MemberVersion[]> {
    const route = new LeaderRoute({ ...this.#options, masters: [master], leaderTimeoutMs: 0 });
    try {
      const { members } = await this.#membersBy(route, { signal });
      const self = members.members?.find((member) => member.self);
      if (self === undefined || self.version !== undefined) return listMemberVersions(members);
      const version = await fetchMasterVersion(route, { timeoutMs: LOOKUP_TIMEOUT_MS, signal });
      return version === undefined ? [] : [[self.id, version]];
    } catch (error) {
      if (error instanceof MesoError && signal?.aborted !== true) return [];
      throw error;
    }
  }

  async #membersBy(route: LeaderRoute, { signal }: CallOptions): Promise<SeenMembers> {
    const { members } = await this.#exchange(EXTENSION_API, { type: 'MEMBERS' }, { what: 'MEMBERS', signal, route });
    const master = route.leader;
    if (members === undefined || master === undefined)
      throw new MesoError('PROTOCOL', "the master's response to MEMBERS has no members field");
    const isLeader = (members.members ?? []).some(({ self, leader }) => self && leader);
    return { members, master, isLeader };
  }

  /** Sends an extension API call and returns `field` of the response. */
  async #callForField<Field extends keyof extension.Response>(
    call: extension.Call,
    field: Field,
    options: ChangeOptions,
  ): Promise<NonNullable<extension.Response[Field]>> {
    const answer = (await this.callExtension(call, options))[field];
    if (answer === undefined)
      throw new MesoError('PROTOCOL', `the master's response to ${call.type} has no ${field} field`);
    return answer;
  }

  async #exchange<Call extends object, Response extends object>(
    { path, callType, responseType }: Exchange<Call, Response>,
    call: Call,
    { what, signal, timeoutMs = this.#timeoutMs, route = this.#route }: ExchangeOptions,
  ): Promise<Response> {
    const isLookup = LOOKUPS.has(what);
    const isRepeatable = isSafeToRetry(what);
    const response = await route.send({
      what,
      path,
      headers: mediaHeaders(this.#format),
      body: encodeMessage(this.#format, callType, call),
      responseTimeoutMs: isLookup ? Math.min(LOOKUP_TIMEOUT_MS, timeoutMs) : timeoutMs,
      isRepeatable,
      takesUnavailable: MEMBERSHIP_CHANGES.has(what),
      signal,
      agent: this.#connections,
    });
    if (response.status !== 200 && response.status !== 202) throw await toApiError(response, path, what);
    try {
      const body = await readBody(response, { maxBytes: MAX_RESPONSE_BYTES, timeoutMs: this.#timeoutMs });
      // A call without a result has an empty body, and its caller reads no response fields.
      if (body.length === 0) return {} as Response;
      const decoded = decodeMessage(responseType, body, this.#format);
      if (isRejection(decoded))
        throw new MesoError('PROTOCOL', `cannot decode the response to ${what}: ${decoded.message}`);
      return decoded;
    } catch (error) {
      throw connectionFailureToError(error, what, isRepeatable);
    }
  }
}

async function toApiError(response: HttpResponse, path: string, what: string): Promise<MesoError> {
  const error = await readResponseError(response, what);
  return path === EXTENSION_PATH ? explainMissingExtensionApi(error) : error;
}

/** Returns the leader's advertised address, with the host name that redirects also use. */
function addressOfLeader({ leader }: extension.Response_Members): Address | undefined {
  const host = leader?.address?.hostname ?? leader?.hostname ?? leader?.address?.ip;
  const port = leader?.address?.port ?? leader?.port;
  return host === undefined || port === undefined ? undefined : { host, port };
}

function wholeNumber(text: string | readonly string[] | undefined): number | undefined {
  const value = typeof text === 'string' && /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(value) ? value : undefined;
}
