/**
 * The protocol between the web UI and a master: JSON messages over one WebSocket at `WEBSOCKET_PATH`. This file holds the
 * types and constants that both sides share.
 *
 * A client opens subscriptions, called `part` on the wire. Each gets its full value once and then patches, at most
 * `UPDATES_PER_SECOND` times per second. Reopening an ID changes that subscription's parameters, and patches continue
 * from the client's current value. After reconnecting, the client reopens all subscriptions. Both sides ignore unknown
 * messages and fields.
 *
 * Times are Unix seconds on the master's clock, memory and disk are in MB, and null means unknown.
 */

import type * as mesos from '../../wire/gen/master.js';
import type * as mesoctl from '../../wire/gen/mesoctl-api.js';
import type { Amounts, ClusterSums } from '../fields/amounts.js';
import type { Details } from '../fields/details/details.js';
import type { FieldKind } from '../fields/field.js';
import type { EventRow, Problem, Severity, ShareHistory, TableName } from '../fields/rows.js';
import type { AppChange, AppUsage, JobChange, ServicesOverview } from '../fields/services/service-rows.js';
import type { AccessRequest, AccessResponses } from './access-protocol.js';
import type {
  AppLogSubscriptionRequest,
  AppPayload,
  AppSubscriptionRequest,
  AppsPayload,
  AppsSubscriptionRequest,
  JobPayload,
  JobSubscriptionRequest,
  JobsPayload,
  ProjectPayload,
  ProjectsPayload,
} from './apps-protocol.js';
import type { BackupRequest, BackupResponses } from './backups-protocol.js';
import type { MaintenancePayload, MaintenanceWindow, MasterRow, MastersPayload } from './cluster-protocol.js';
import type { DefinitionRequest, DefinitionResponses } from './definitions-protocol.js';
import type { DrainRequest, DrainResponses } from './drain-protocol.js';
import type {
  ListPayload,
  OperationPayloads,
  OperationRequest,
  OperationResponses,
  OperationSubscriptionRequest,
  TimelineResponse,
} from './operations-protocol.js';
import type { ProjectRequest, ProjectResponses } from './projects-protocol.js';
import type { SearchRequest, SearchResponses } from './search-protocol.js';
import type { VolumeListRow, VolumeRequest, VolumeResponses } from './volumes-protocol.js';

export type {
  Amounts,
  EventRow,
  FieldKind,
  MaintenancePayload,
  MaintenanceWindow,
  MasterRow,
  MastersPayload,
  Severity,
  TableName,
};

export const WEBSOCKET_PATH = '/ui/socket';
/**
 * Fallback endpoint for networks that block WebSockets. GET streams the client's key as a JSON string, followed by one
 * master message per line. POST takes one client message per line, with the key in the `CLIENT_KEY_HEADER` header.
 */
export const FALLBACK_STREAM_PATH = '/ui/stream';
export const CLIENT_KEY_HEADER = 'mesoctl-tab';
/** Numbers a client's POST requests, because a browser resends one if a reused connection closes before the response. */
export const POST_NUMBER_HEADER = 'mesoctl-post';
/** Endpoint for downloading a sandbox file: `?task=KEY&path=PATH`, with a path from a `files` response. */
export const DOWNLOAD_PATH = '/ui/download';
/** Size limit of a client message, such as a definition or the maintenance schedule of a large cluster. */
export const MAX_MESSAGE_BYTES = 1024 * 1024;
export const PROTOCOL_VERSION = 1;
export const UPDATES_PER_SECOND = 4;
/** Maximum number of rows in one table subscription. Larger requests are truncated. */
export const MAX_TABLE_ROWS = 500;
/** The map of a larger cluster shows groups instead of single agents. */
export const MAX_MAP_AGENTS = 520;
/** Maximum number of open subscriptions per client. */
export const MAX_SUBSCRIPTIONS = 64;

// ---- browser to master

export type BrowserMessage =
  | { readonly type: 'open'; readonly id: number; readonly part: SubscriptionRequest }
  | { readonly type: 'close'; readonly id: number }
  /** A one-off request. The master replies once, with an `answer` or `refusal` message that has the same ID. */
  | { readonly type: 'ask'; readonly id: number; readonly question: BrowserRequest }
  /** Cancels a pending request. */
  | { readonly type: 'forget'; readonly id: number }
  /** Makes the master skip its backoff and reconnect to the leader immediately. */
  | { readonly type: 'retry' }
  /** Opens a shell in a task's container. It runs until it exits or the client closes its ID. */
  | ({ readonly type: 'shell'; readonly id: number; readonly task: string } & TerminalSize)
  /** Keyboard input for an open shell. */
  | { readonly type: 'keys'; readonly id: number; readonly text: string }
  | ({ readonly type: 'resize'; readonly id: number } & TerminalSize);

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

// ---- master to browser

export type MasterMessage =
  /** The first message on every connection. */
  | { readonly type: 'hello'; readonly protocol: number; readonly version: string }
  /**
   * Sent at least once per second. `now` is the master's time, `heard` is the time of the last event from the leader,
   * and `parts` holds the patches by subscription ID.
   */
  | {
      readonly type: 'update';
      readonly now: number;
      readonly heard: number | null;
      readonly parts?: Readonly<Record<string, SubscriptionPatch>>;
    }
  | { readonly type: 'answer'; readonly id: number; readonly value: unknown }
  | { readonly type: 'refusal'; readonly id: number; readonly error: RequestErrorInfo }
  /** Terminal output of a shell, delivered in order. */
  | { readonly type: 'output'; readonly id: number; readonly text: string }
  /** A shell's final message. If there is no exit status, `status` is null and `note` gives the reason. */
  | { readonly type: 'ended'; readonly id: number; readonly status: number | null; readonly note: string };

export interface RequestErrorInfo {
  /** An error code from `base/error.ts`, such as NOT_FOUND, REFUSED, NO_LEADER or OUTCOME_UNKNOWN. */
  readonly code: string;
  readonly message: string;
  /** Suggested next steps for the user. */
  readonly suggestions: readonly string[];
}

/** A patch to a subscription value. New or changed fields are sent whole, except `rows`, which is a list patch. */
export type SubscriptionPatch = Readonly<Record<string, unknown>> & { readonly rows?: ListPatch<unknown> };

/**
 * A list encoded against its previous version. `[from, count]` copies a range of old items, and any other element is a
 * new item. Items therefore must not be arrays.
 */
export type ListPatch<Item> = readonly (readonly [from: number, count: number] | Item)[];

// ---- subscriptions

export type SubscriptionRequest =
  | OperationSubscriptionRequest
  | { readonly part: 'cluster' }
  | { readonly part: 'totals' }
  | { readonly part: 'history' }
  | { readonly part: 'shares' }
  | { readonly part: 'problems'; readonly count: number }
  | EventsSubscriptionRequest
  | TableSubscriptionRequest
  | EntitySubscriptionRequest
  | DetailsSubscriptionRequest
  | AgentMapSubscriptionRequest
  | TaskLogSubscriptionRequest
  | DaemonLogSubscriptionRequest
  | TaskUsageSubscriptionRequest
  | { readonly part: 'masters' }
  | { readonly part: 'maintenance' }
  | AppsSubscriptionRequest
  | AppSubscriptionRequest
  | AppLogSubscriptionRequest
  | { readonly part: 'projects' }
  | { readonly part: 'project'; readonly project: string }
  | { readonly part: 'jobs' }
  | JobSubscriptionRequest;

/** Maps each subscription name to the type of its value. */
export interface PayloadByName extends OperationPayloads {
  readonly volumes: ListPayload<VolumeListRow>;
  readonly cluster: ClusterPayload;
  readonly totals: TotalsPayload;
  readonly history: ActivityHistoryPayload;
  readonly shares: ShareHistory;
  readonly problems: ProblemsPayload;
  readonly events: EventsPayload;
  readonly table: TablePayload;
  readonly thing: EntityPayload;
  readonly details: Details;
  readonly map: AgentMapPayload;
  readonly log: LogPayload;
  readonly daemonLog: LogPayload;
  readonly usage: TaskUsagePayload;
  readonly masters: MastersPayload;
  readonly maintenance: MaintenancePayload;
  readonly apps: AppsPayload;
  readonly app: AppPayload;
  readonly appLog: LogPayload;
  readonly projects: ProjectsPayload;
  readonly project: ProjectPayload;
  readonly jobs: JobsPayload;
  readonly job: JobPayload;
}

export type PayloadFor<Request extends SubscriptionRequest> = PayloadByName[Request['part']];

export interface ClusterPayload {
  readonly hasOtherFrameworks: boolean;
  /** The cluster's name. Empty before the first connection to the leader. */
  readonly name: string;
  readonly id: string;
  /** The leader's `host:port`. */
  readonly leader: string;
  /** Label for the part of the cluster that the user may see, such as `role web`. Empty if everything is visible. */
  readonly sight: string;
  /** `host:port` of the master that serves this client. */
  readonly servedBy: string;
  readonly term: number;
  /** The leader's software version. */
  readonly version: string;
  readonly startedAt: number | null;
  readonly electedAt: number | null;
  readonly connection: LeaderConnectionState;
}

/** State of the connection between the serving master and the leader. */
export type LeaderConnectionState =
  | { readonly kind: 'connecting' }
  /** The snapshot is loading: `received` of `expected` tasks have arrived. */
  | { readonly kind: 'syncing'; readonly received: number; readonly expected: number }
  | { readonly kind: 'live' }
  /** The connection is lost. All data reflects the cluster at time `since`. */
  | { readonly kind: 'stale'; readonly reason: string; readonly since: number; readonly retryAt: number };

export interface TotalsPayload extends ClusterSums {
  /** Number of agents in each state. States without agents are omitted. */
  readonly agents: Readonly<Record<string, number>>;
  readonly frameworks: Readonly<Record<string, number>>;
  /** Number of active and unreachable tasks, keyed by state, such as `TASK_RUNNING`. */
  readonly tasks: Readonly<Record<string, number>>;
  readonly oldestOffer: { readonly madeAt: number; readonly frameworkName: string } | null;
}

/** Recent cluster activity. Each series has up to 120 points, one per `secondsPerPoint`, oldest first. */
export interface ActivityHistoryPayload {
  readonly secondsPerPoint: number;
  readonly launchesPerSecond: readonly number[];
  readonly offersPerSecond: readonly number[];
  /**
   * Counts for the last 5 minutes, or since connecting if that is shorter. `seconds` is the period; 0 means no data.
   */
  readonly last5Minutes: Readonly<Record<'seconds' | 'finished' | 'failed' | 'lost' | 'accepted' | 'declined', number>>;
  /** Current rates, averaged over the last 5 s. */
  readonly now: { readonly launchesPerSecond: number; readonly offersPerSecond: number };
}

export interface ProblemsPayload {
  readonly total: number;
  /** Why the list may be incomplete. Empty if it is complete. */
  readonly notice: string;
  /** Null if the user sees neither apps nor jobs. */
  readonly overview: ServicesOverview | null;
  /** The problems, most severe first. */
  readonly rows: readonly Problem[];
}

export interface EventsSubscriptionRequest {
  readonly part: 'events';
  readonly count: number;
  /** The event kinds to include. Undefined includes all. */
  readonly kinds?: readonly EventRow['kind'][] | undefined;
  readonly severities?: readonly Severity[] | undefined;
  /** Includes only events whose text contains this string. */
  readonly text?: string | undefined;
  /** Includes only events of the entity with this row key. */
  readonly about?: string | undefined;
  /** If true, new events are withheld and counted in `held`. */
  readonly hold?: boolean | undefined;
}

export interface EventsPayload {
  /** Number of matching events among the newest 1,000. */
  readonly total: number;
  readonly held: number;
  /** The matching events, newest first. */
  readonly rows: readonly EventRow[];
}

export interface TableSubscriptionRequest {
  readonly part: 'table';
  readonly table: TableName;
  readonly from: number;
  readonly count: number;
  /** The sort order. Defaults to problems first, then newest. Live tasks precede finished ones. */
  readonly order?: { readonly column: string; readonly descending: boolean } | undefined;
  /** A filter expression in the syntax of `--filter`. See `mesoctl help filters`. */
  readonly filter?: string | undefined;
  /** The fields to send as formatted cells, named as in `--columns`. Defaults to all columns of the table. */
  readonly columns?: readonly string[] | undefined;
  /** The fields to send as raw values for charts and links, named as in `--json`: `allocated`, `total`, `agent_id`. */
  readonly facts?: readonly string[] | undefined;
  /**
   * If set, tasks with the same problem are grouped into one row, and the groups with these keys are expanded. Applies
   * only to the task table in its default order.
   */
  readonly openFolds?: readonly string[] | undefined;
  /** If true, rows keep their positions and update in place, and new rows are only counted. Set during hover. */
  readonly hold?: boolean | undefined;
}

export interface TablePayload {
  readonly table: TableName;
  /** Index of `rows[0]` in the filtered table. */
  readonly from: number;
  /** Number of rows after filtering and grouping. A collapsed group is one row. */
  readonly size: number;
  /** Number of entities that match the filter. */
  readonly fitting: number;
  /** Number of entities in the table, ignoring the filter. */
  readonly total: number;
  readonly order: { readonly column: string; readonly descending: boolean };
  readonly filter: string;
  /** The filter's parse error. Empty if the filter is valid. */
  readonly filterError: string;
  readonly held: number;
  readonly rows: readonly TableRow[];
}

export interface TableRow {
  /** The entity's ID, or `frameworkId/taskId` for a task. */
  readonly key: string;
  readonly severity: Severity;
  /** One or two words that explain the severity. Empty if the severity is normal. */
  readonly note: string;
  readonly cells: Readonly<Record<string, Cell>>;
  /** The requested raw values, in the format of `--json`. Unlike elsewhere in this protocol, times are RFC 3339. */
  readonly facts: Readonly<Record<string, unknown>>;
  /** The display name of a task's agent, if that differs from its hostname. */
  readonly agentName?: string;
  /** The app or job of a task. */
  readonly owner?: { readonly table: 'apps' | 'jobs'; readonly key: string };
  /** Set if this row summarizes a group of tasks. Its resources are then the sums of live tasks, and `key` identifies the group. */
  readonly fold?: { readonly tasks: number; readonly isOpen: boolean };
}

/**
 * A cell's text, as list commands and `top` print it. A number is a timestamp, which the browser renders as an age
 * (field kind `age`) or as the remaining time (`left`).
 */
export type Cell = string | number;

/** Subscribes to one entity, with all of its columns and JSON fields. */
export interface EntitySubscriptionRequest {
  readonly part: 'thing';
  readonly table: TableName;
  readonly key: string;
}

/** Subscribes to the description of one entity, which `show` commands and `top` also display. */
export interface DetailsSubscriptionRequest extends Omit<EntitySubscriptionRequest, 'part'> {
  readonly part: 'details';
}

export interface EntityPayload {
  /**
   * `gone` means that the entity was removed and `row` is its last known state. `unknown` means that it does not exist
   * or has not been loaded yet; the cluster's `connection` state distinguishes the two.
   */
  readonly state: 'here' | 'gone' | 'unknown';
  readonly row: TableRow | null;
}

export interface AgentMapSubscriptionRequest {
  readonly part: 'map';
  /** The attribute by which to group agents. Defaults to `rack` if present, otherwise to the most common one. */
  readonly by?: string | undefined;
  /** Limits the agents to those of the group with this key. */
  readonly group?: string | undefined;
}

export interface AgentMapPayload {
  /** All attribute names, most common first. */
  readonly attributes: readonly string[];
  /** The attribute by which agents are grouped. Empty if they have no attributes. */
  readonly by: string;
  readonly total: number;
  /** The groups, which together cover all agents. */
  readonly groups: readonly AgentMapGroup[];
  /** The agents of the requested group, or else all agents unless there are more than `MAX_MAP_AGENTS`. */
  readonly rows: readonly AgentMapEntry[];
}

/** Allocated fractions from 0 to 1, including hidden frameworks. A resource that the agents lack is omitted. */
export type AgentMapShares = Readonly<Partial<Record<'CPU' | 'Memory' | 'GPU', number>>>;

export interface AgentMapGroup {
  readonly key: string;
  /** The attribute's value, followed by the range of hosts if its agents fill several groups. */
  readonly label: string;
  readonly agents: number;
  readonly shares: AgentMapShares;
  /** The number of agents in each abnormal state. */
  readonly problems: readonly { readonly state: string; readonly severity: Severity; readonly count: number }[];
}

export interface AgentMapEntry {
  readonly key: string;
  readonly host: string;
  /** The key of the agent's group. */
  readonly group: string;
  readonly severity: Severity;
  readonly state: string;
  readonly shares: AgentMapShares;
}

export interface TaskLogSubscriptionRequest {
  readonly part: 'log';
  /** Row key of the task. */
  readonly task: string;
  /** `auto` is the default view, which merges both streams and labels each line with its stream. */
  readonly file: 'stdout' | 'stderr' | 'auto';
}

/** Subscribes to the daemon log of an agent or the leading master. */
export interface DaemonLogSubscriptionRequest {
  readonly part: 'daemonLog';
  /** The agent's ID. Undefined selects the leading master. */
  readonly agent?: string | undefined;
}

/** The tail of a log file: its last 64 KB, and whatever is appended afterwards. */
export interface LogPayload {
  /** The name of the file that is being read. */
  readonly file?: string;
  readonly status: 'opening' | 'following' | 'ended' | 'failed';
  /** Explanation of `status`, such as the cause of a failure. Empty if there is none. */
  readonly note: string;
  /** 1-based line number of `rows[0]` within the part of the file that was read. */
  readonly firstLine: number;
  /** Number of lines skipped because they arrived too fast. */
  readonly skipped: number;
  /** Up to 5,000 sanitized lines. The last line may be incomplete. */
  readonly rows: readonly string[];
}

/** Subscribes to the resource usage of a task's container, as measured by its agent. */
export interface TaskUsageSubscriptionRequest {
  readonly part: 'usage';
  /** Row key of the task. */
  readonly task: string;
}

export interface TaskUsagePayload {
  /** Error message of the latest measurement. Empty if there is none. */
  readonly note: string;
  /** CPU usage, in cores. */
  readonly cpus: number | null;
  readonly memMb: number | null;
  readonly diskMb: number | null;
}

// ---- requests

export type BrowserRequest =
  | AccessRequest
  | DefinitionRequest
  | DrainRequest
  | OperationRequest
  | ProjectRequest
  | BackupRequest
  | SearchRequest
  | VolumeRequest
  /** Forwards any `POST /api/v1` call except SUBSCRIBE to the leader, in the API's JSON encoding. */
  | { readonly ask: 'mesos'; readonly call: mesos.Call }
  /** Forwards any `POST /api/mesoctl/v1` call, such as WHY, CHECK, KILL_TASK or FRAMEWORK_CALLS. */
  | { readonly ask: 'mesoctl'; readonly call: mesoctl.Call }
  | { readonly ask: 'timeline'; readonly at?: number | undefined }
  /** Returns the same record as `mesoctl task show --json`. */
  | { readonly ask: 'detail'; readonly table: 'tasks'; readonly key: string }
  /** Lists the fields by which a table can be sorted and filtered. */
  | { readonly ask: 'fields'; readonly table: TableName }
  /** Lists the tasks of the row group `fold` under the given filter, each with only its `state` cell. */
  | { readonly ask: 'members'; readonly fold: string; readonly filter: string }
  /** Returns the usage history of a task's container. */
  | { readonly ask: 'usage'; readonly task: string }
  /** Returns the combined usage history of an app's tasks. */
  | { readonly ask: 'appUsage'; readonly tasks: readonly string[] }
  /** Returns the CLI command that launches a copy of a task. */
  | { readonly ask: 'launch'; readonly task: string }
  /** Lists a directory of a task's sandbox. `path` is relative to the sandbox, and empty for its root. */
  | { readonly ask: 'files'; readonly task: string; readonly path: string }
  /** Reads up to 64 KiB of a sandbox file from `offset`. An offset of -1 reads the end of the file. */
  | { readonly ask: 'read'; readonly task: string; readonly path: string; readonly offset: number }
  /** Changes an app. The response only confirms acceptance; subscriptions report the progress. */
  | { readonly ask: 'changeApp'; readonly app: string; readonly change: AppChange }
  | { readonly ask: 'changeJob'; readonly job: string; readonly change: JobChange };

export interface ResponseByName
  extends AccessResponses,
    DefinitionResponses,
    DrainResponses,
    OperationResponses,
    ProjectResponses,
    BackupResponses,
    SearchResponses,
    VolumeResponses {
  /** The API response as JSON, with 64-bit integers as numbers and bytes as base64. */
  readonly mesos: mesos.Response;
  readonly mesoctl: mesoctl.Response;
  readonly timeline: TimelineResponse;
  readonly detail: Readonly<Record<string, unknown>>;
  readonly fields: readonly FieldDescriptor[];
  readonly members: readonly TableRow[];
  readonly usage: readonly UsagePoint[];
  readonly appUsage: AppUsage;
  readonly launch: RelaunchCommandResponse;
  readonly files: readonly FileEntry[];
  readonly read: FileTextChunk;
  readonly changeApp: { readonly warnings: readonly string[] };
  readonly changeJob: Readonly<Record<string, never>>;
}

export type ResponseFor<Req extends BrowserRequest> = ResponseByName[Req['ask']];

export interface FieldDescriptor {
  readonly key: string;
  readonly heading: string;
  readonly kind: FieldKind;
  readonly aliases: readonly string[];
  /** The allowed values of an enum field. Empty if any value is allowed. */
  readonly words: readonly string[];
  readonly isColumn: boolean;
}

/** Resource usage during the interval since the previous point. Points are sent oldest first. */
export interface UsagePoint {
  readonly at: number;
  /** Average CPU usage, in cores. */
  readonly cpus: number | null;
  /** Peak observed memory usage. */
  readonly memMb: number | null;
}

export interface RelaunchCommandResponse {
  /** The task's command as a shell line. Empty if the task runs its image's default command. */
  readonly program: string;
  /** The complete `mesoctl task launch ...` command line. */
  readonly command: string;
  /** Task settings that `command` cannot reproduce, such as `the secret TOKEN`. */
  readonly lacks: readonly string[];
}

export interface FileEntry {
  readonly name: string;
  /** Path relative to the sandbox, for use in `files` and `read` requests. */
  readonly path: string;
  readonly isDirectory: boolean;
  readonly sizeBytes: number;
  readonly modifiedAt: number | null;
  /** File type and permissions, such as `-rw-r--r--`. */
  readonly mode: string;
  readonly user: string;
}

export interface FileTextChunk {
  readonly offset: number;
  readonly sizeBytes: number;
  /** Offset at which to read the next chunk. */
  readonly next: number;
  /** The chunk's content. Null for binary data. */
  readonly text: string | null;
}
