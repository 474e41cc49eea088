/**
 * What a browser tab and a master say to each other: JSON texts over one WebSocket at `SOCKET_PATH`. Types for both sides, no code.
 *
 * A tab opens parts of the cluster's picture. Each comes whole once and then as what changed of it, at most `UPDATES_PER_SECOND` times a
 * second. A part that is opened again under its id is another window of the same: its changes go on from what the tab has. After a lost
 * connection the tab opens everything again. Both sides ignore what they do not know.
 *
 * Times are Unix seconds of the master's clock; memory and disk are MB; null is what is not known.
 */

import type * as mesos from '../../wire/gen/master.js';
import type * as mesoctl from '../../wire/gen/mesoctl-api.js';
import type { Amounts } from '../facts/amounts.js';
import type { FieldKind } from '../facts/field.js';
import type { EventRow, Problem, Severity, TableName } from '../facts/rows.js';
import type { AppChange, JobChange } from '../facts/service-rows.js';
import type { AppPart, AppRequest, AppsPart, AppsRequest, JobPart, JobRequest, JobsPart } from './apps-protocol.js';

export type { Amounts, EventRow, FieldKind, Severity, TableName };

export const SOCKET_PATH = '/ui/socket';
/**
 * The same where something in between lets no WebSocket through. GET: the master's messages, a line for each, after one with the tab's key as a
 * JSON string. POST: the tab's messages, a line for each, with the key in the header `TAB_HEADER`.
 */
export const STREAM_PATH = '/ui/stream';
export const TAB_HEADER = 'mesoctl-tab';
/** A file of a sandbox as a download: `?task=KEY&path=PATH`, as `files` names them. */
export const DOWNLOAD_PATH = '/ui/download';
export const PROTOCOL_VERSION = 1;
export const UPDATES_PER_SECOND = 4;
/** Of one window of a table; what goes beyond is cut. */
export const MOST_ROWS = 500;
/** That a tab has open at a time. */
export const MOST_PARTS = 64;

// ---- from the tab

export type TabMessage =
  | { readonly type: 'open'; readonly id: number; readonly part: PartRequest }
  | { readonly type: 'close'; readonly id: number }
  /** Answered once, by `answer` or `refusal` with its id. */
  | { readonly type: 'ask'; readonly id: number; readonly question: Question }
  /** The answer is not wanted any more. */
  | { readonly type: 'forget'; readonly id: number }
  /** The connection with the leader is lost and waits: try now. */
  | { readonly type: 'retry' }
  /** A shell in the container of a task, until it ends or the tab closes its id. */
  | ({ readonly type: 'shell'; readonly id: number; readonly task: string } & TerminalSize)
  /** What is typed there. */
  | { readonly type: 'keys'; readonly id: number; readonly text: string }
  | ({ readonly type: 'resize'; readonly id: number } & TerminalSize);

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

// ---- from the master

export type MasterMessage =
  /** The first. */
  | { readonly type: 'hello'; readonly protocol: number; readonly version: string }
  /** At least one a second. `now`: the master's clock; `heard`: when the leader was last heard of. `parts`: by id, what changed. */
  | {
      readonly type: 'update';
      readonly now: number;
      readonly heard: number | null;
      readonly parts?: Readonly<Record<string, PartUpdate>>;
    }
  | { readonly type: 'answer'; readonly id: number; readonly value: unknown }
  | { readonly type: 'refusal'; readonly id: number; readonly error: Refusal }
  /** Of a shell: for its terminal, in order. */
  | { readonly type: 'output'; readonly id: number; readonly text: string }
  /** The last of a shell. `status`: null where there is none; then `note` says why. */
  | { readonly type: 'ended'; readonly id: number; readonly status: number | null; readonly note: string };

export interface Refusal {
  /** Of `base/error.ts`: NOT_FOUND, REFUSED, NO_LEADER, OUTCOME_UNKNOWN... */
  readonly code: string;
  readonly message: string;
  /** What to try. */
  readonly suggestions: readonly string[];
}

/** Fields that are new or have changed, whole; `rows` as the new list is woven of the old one. */
export type PartUpdate = Readonly<Record<string, unknown>> & { readonly rows?: Weave<unknown> };

/** A list made of the one before: `[from, count]` are items that stay as they are, anything else is a new item. Items are no arrays. */
export type Weave<Item> = readonly (readonly [from: number, count: number] | Item)[];

// ---- parts

export type PartRequest =
  | { readonly part: 'cluster' }
  | { readonly part: 'totals' }
  | { readonly part: 'history' }
  | { readonly part: 'problems'; readonly count: number }
  | EventsRequest
  | TableRequest
  | ThingRequest
  | MapRequest
  | LogRequest
  | DaemonLogRequest
  | UsageRequest
  | { readonly part: 'masters' }
  | { readonly part: 'maintenance' }
  | AppsRequest
  | AppRequest
  | { readonly part: 'jobs' }
  | JobRequest;

/** What a part is, by the name in its request. */
export interface PartOf {
  readonly cluster: ClusterPart;
  readonly totals: TotalsPart;
  readonly history: HistoryPart;
  readonly problems: ProblemsPart;
  readonly events: EventsPart;
  readonly table: TablePart;
  readonly thing: ThingPart;
  readonly map: MapPart;
  readonly log: LogPart;
  readonly daemonLog: LogPart;
  readonly usage: UsagePart;
  readonly masters: MastersPart;
  readonly maintenance: MaintenancePart;
  readonly apps: AppsPart;
  readonly app: AppPart;
  readonly jobs: JobsPart;
  readonly job: JobPart;
}

export type PartName = keyof PartOf;
export type PartFor<Request extends PartRequest> = PartOf[Request['part']];

export interface ClusterPart {
  /** '' before the first connection. */
  readonly name: string;
  readonly id: string;
  /** `host:port` */
  readonly leader: string;
  /** What of the cluster is shown: `role web`; '': all. */
  readonly sight: string;
  /** The master that serves this tab. */
  readonly servedBy: string;
  readonly term: number;
  /** Of the leader's software. */
  readonly version: string;
  readonly startedAt: number | null;
  readonly electedAt: number | null;
  readonly connection: ClusterConnection;
}

/** Of the master that serves this tab with the leader. */
export type ClusterConnection =
  | { readonly kind: 'connecting' }
  /** Tasks that came, of those that are expected. */
  | { readonly kind: 'syncing'; readonly received: number; readonly expected: number }
  | { readonly kind: 'live' }
  /** All that is shown is as it was `since`. */
  | { readonly kind: 'stale'; readonly reason: string; readonly since: number; readonly retryAt: number };

/** allocated + offered + others + free = total. `others`: have frameworks that are not shown. */
export interface TotalsPart {
  readonly total: Amounts;
  readonly allocated: Amounts;
  readonly offered: Amounts;
  readonly others: Amounts;
  readonly free: Amounts;
  /** By state, those that there are. */
  readonly agents: Readonly<Record<string, number>>;
  readonly agentCount: number;
  readonly frameworks: Readonly<Record<string, number>>;
  readonly frameworkCount: number;
  /** Live and unreachable ones, as `TASK_RUNNING`. */
  readonly tasks: Readonly<Record<string, number>>;
  readonly taskCount: number;
  readonly offerCount: number;
  readonly roleCount: number;
  readonly oldestOffer: { readonly madeAt: number; readonly frameworkName: string } | null;
}

/** Series have a point each `secondsPerPoint`, oldest first, at most 120. */
export interface HistoryPart {
  readonly secondsPerPoint: number;
  readonly launchesPerSecond: readonly number[];
  readonly offersPerSecond: readonly number[];
  /** Or since the connection, if that is shorter: `seconds`; 0: nothing was watched yet. */
  readonly last5Minutes: Readonly<Record<'seconds' | 'finished' | 'failed' | 'lost' | 'accepted' | 'declined', number>>;
  /** Over the last 5 s. */
  readonly now: { readonly launchesPerSecond: number; readonly offersPerSecond: number };
}

export interface ProblemsPart {
  readonly total: number;
  /** False until the scheduler has been asked about apps and jobs. */
  readonly isComplete: boolean;
  /** Worst first. */
  readonly rows: readonly Problem[];
}

export interface EventsRequest {
  readonly part: 'events';
  readonly count: number;
  /** Unset: all. */
  readonly kinds?: readonly EventRow['kind'][] | undefined;
  readonly severities?: readonly Severity[] | undefined;
  /** Found in the text. */
  readonly text?: string | undefined;
  /** The key of a thing: only what is about it. */
  readonly about?: string | undefined;
  /** New ones wait, and are counted. */
  readonly hold?: boolean | undefined;
}

export interface EventsPart {
  /** That fit, of the newest 1,000 there are. */
  readonly total: number;
  readonly held: number;
  /** Newest first. */
  readonly rows: readonly EventRow[];
}

export interface TableRequest {
  readonly part: 'table';
  readonly table: TableName;
  readonly from: number;
  readonly count: number;
  /** Unset: problems first, then newest. */
  readonly order?: { readonly column: string; readonly descending: boolean } | undefined;
  /** As `--filter` has it: `mesoctl help filters`. */
  readonly filter?: string | undefined;
  /** Keys of fields that are printed, as `--columns` has them; unset: all columns of the table. */
  readonly columns?: readonly string[] | undefined;
  /** Names of values for charts and links, as `--json` has them: `allocated`, `total`, `agent_id`. */
  readonly facts?: readonly string[] | undefined;
  /** Of tasks, problems first: those with the same trouble are one row, and below it if it is among these keys. Unset: each is a row. */
  readonly openFolds?: readonly string[] | undefined;
  /** Rows stay where they are while they change, and what would come or go is counted: the pointer is over them. */
  readonly hold?: boolean | undefined;
}

export interface TablePart {
  readonly table: TableName;
  /** Of the first of `rows`. */
  readonly from: number;
  /** Rows; a fold is one. */
  readonly size: number;
  /** Things that fit the filter. */
  readonly fitting: number;
  /** All rows. */
  readonly total: number;
  readonly order: { readonly column: string; readonly descending: boolean };
  readonly filter: string;
  /** What is wrong with the filter; '' if nothing is. */
  readonly filterError: string;
  readonly held: number;
  readonly rows: readonly TableRow[];
}

export interface TableRow {
  /** An id; of tasks `frameworkId/taskId`. */
  readonly key: string;
  readonly severity: Severity;
  /** Why it is not normal, in a word or two; '' if it is. */
  readonly note: string;
  readonly cells: Readonly<Record<string, Cell>>;
  /** Times are RFC 3339 here, as `--json` has them. */
  readonly facts: Readonly<Record<string, unknown>>;
  /** It stands for so many tasks, with their sums; `key` is none of a task. */
  readonly fold?: { readonly tasks: number; readonly isOpen: boolean };
}

/** As lists and `top` print it. A number is a time, which the browser writes as an age (kind `age`) or as what is left (`left`). */
export type Cell = string | number;

/** One thing, with all its columns and facts. */
export interface ThingRequest {
  readonly part: 'thing';
  readonly table: TableName;
  readonly key: string;
}

export interface ThingPart {
  /** `gone`: `row` is what was last known; `unknown`: there is none, or it has not come yet (`connection` of the cluster tells). */
  readonly state: 'here' | 'gone' | 'unknown';
  readonly row: TableRow | null;
}

export interface MapRequest {
  readonly part: 'map';
  /** Name of the attribute that agents stand together by; unset: `rack`, or the most common one. */
  readonly by?: string | undefined;
}

export interface MapPart {
  /** Names that there are, the most common first. */
  readonly attributes: readonly string[];
  /** The attribute that agents stand together by; '': they have none. */
  readonly by: string;
  readonly total: number;
  /** Sums of all agents, as `rows` has them in groups; the first 100. */
  readonly groups: readonly MapGroup[];
  /** By group, then host; the first 2,000. */
  readonly rows: readonly MapAgent[];
}

/** `total`, `allocated`, `offered`: cpus, also those of frameworks that are not shown. */
export interface MapGroup {
  readonly group: string;
  readonly agents: number;
  readonly total: number;
  readonly allocated: number;
  readonly offered: number;
}

export interface MapAgent {
  readonly key: string;
  readonly host: string;
  /** '' where it has no such attribute. */
  readonly group: string;
  readonly severity: Severity;
  readonly state: string;
  /** Allocated part of what it has most of in use, 0 to 1, in hundredths. */
  readonly share: number;
}

export interface LogRequest {
  readonly part: 'log';
  /** Key of the task. */
  readonly task: string;
  readonly file: 'stdout' | 'stderr';
}

/** What an agent or the leader logs itself. */
export interface DaemonLogRequest {
  readonly part: 'daemonLog';
  /** Id of the agent; unset: the master that leads. */
  readonly agent?: string | undefined;
}

/** The end of a file that may grow: its last 64 KB, and what comes. */
export interface LogPart {
  readonly status: 'opening' | 'following' | 'ended' | 'failed';
  /** Why it failed or ended; '' if there is nothing to say. */
  readonly note: string;
  /** Number of the first of `rows` among those that were read, from 1. */
  readonly firstLine: number;
  /** Lines that were passed over because they came too fast. */
  readonly skipped: number;
  /** Clean texts, at most 5,000; the last may have no end yet. */
  readonly rows: readonly string[];
}

/** What the container of a task uses, measured by its agent. */
export interface UsageRequest {
  readonly part: 'usage';
  /** Key of the task. */
  readonly task: string;
}

export interface UsagePart {
  /** '' if there is nothing to say. */
  readonly note: string;
  /** Cores. */
  readonly cpus: number | null;
  readonly memMb: number | null;
  readonly diskMb: number | null;
}

export interface MastersPart {
  /** Why they could not be asked; '' if they were. */
  readonly error: string;
  /** Told by the leader, who alone knows how far the others are. */
  readonly byLeader: boolean;
  /** `3 voters survive the loss of 1` */
  readonly tolerance: string;
  readonly term: number | null;
  /** When the leader last gave out a snapshot of what it stores; null: not since it started. */
  readonly snapshotAt: number | null;
  readonly rows: readonly MasterRow[];
}

export interface MasterRow {
  readonly key: string;
  readonly name: string;
  readonly severity: Severity;
  readonly isLeader: boolean;
  readonly role: string;
  readonly raftAddress: string;
  /** `connected`, `silent 3s`, `not connected`, `unknown from here` */
  readonly state: string;
  /** Entries of the log that it has not. */
  readonly lag: number | null;
  readonly durableIndex: number | null;
}

export interface MaintenancePart {
  readonly error: string;
  /** By their start. */
  readonly rows: readonly MaintenanceWindow[];
}

export interface MaintenanceWindow {
  readonly key: string;
  readonly start: number;
  /** null: it has no end. */
  readonly seconds: number | null;
  readonly machines: readonly {
    readonly hostname: string;
    readonly ip: string;
    readonly mode: 'UP' | 'DRAINING' | 'DOWN';
    /** Keys of the agents on it. */
    readonly agents: readonly string[];
    readonly tasks: number;
  }[];
}

// ---- questions

export type Question =
  /** Any call of `POST /api/v1`, to the leader, whichever master is asked. In the JSON of the API, but for SUBSCRIBE. */
  | { readonly ask: 'mesos'; readonly call: mesos.Call }
  /** Any call of `POST /api/mesoctl/v1`: WHY, CHECK, KILL_TASK, FRAMEWORK_CALLS... */
  | { readonly ask: 'mesoctl'; readonly call: mesoctl.Call }
  /** Why a thing is as it is, in lines; the first is the answer. */
  | { readonly ask: 'explain'; readonly table: TableName; readonly key: string }
  /** What `mesoctl task|agent|framework show --json` says. */
  | { readonly ask: 'detail'; readonly table: TableName; readonly key: string }
  /** What a table can be sorted and filtered by. */
  | { readonly ask: 'fields'; readonly table: TableName }
  /** The tasks that a fold stands for, with the cell `state`, in a table with that filter. */
  | { readonly ask: 'members'; readonly fold: string; readonly filter: string }
  /** What the container of a task used over its life. */
  | { readonly ask: 'usage'; readonly task: string }
  /** The command that launches a task like this one. */
  | { readonly ask: 'launch'; readonly task: string }
  /** A directory of a task's sandbox; `path` below it, '' itself. */
  | { readonly ask: 'files'; readonly task: string; readonly path: string }
  /** At most 64 KiB of a file from `offset` on, -1: its end. */
  | { readonly ask: 'read'; readonly task: string; readonly path: string; readonly offset: number }
  /** Answered when it is accepted; what becomes of it is in the parts. */
  | { readonly ask: 'changeApp'; readonly app: string; readonly change: AppChange }
  | { readonly ask: 'changeJob'; readonly job: string; readonly change: JobChange };

export interface AnswerOf {
  /** 64-bit integers are numbers, bytes are base64. */
  readonly mesos: mesos.Response;
  readonly mesoctl: mesoctl.Response;
  readonly explain: readonly string[];
  readonly detail: Readonly<Record<string, unknown>>;
  readonly fields: readonly FieldHead[];
  readonly members: readonly TableRow[];
  readonly usage: readonly UsagePoint[];
  readonly launch: LaunchAnswer;
  readonly files: readonly FileEntry[];
  readonly read: FileText;
  readonly changeApp: Readonly<Record<string, never>>;
  readonly changeJob: Readonly<Record<string, never>>;
}

export type AnswerTo<Asked extends Question> = AnswerOf[Asked['ask']];

export interface FieldHead {
  readonly key: string;
  readonly heading: string;
  readonly kind: FieldKind;
  readonly aliases: readonly string[];
  /** All values that there can be; empty: any. */
  readonly words: readonly string[];
  readonly isColumn: boolean;
}

/** Of the time since the point before; the oldest comes first. */
export interface UsagePoint {
  readonly at: number;
  /** Cores, on average. */
  readonly cpus: number | null;
  /** The most that was seen. */
  readonly memMb: number | null;
}

export interface LaunchAnswer {
  /** What it runs, as a line for a shell; '': its image says. */
  readonly program: string;
  /** `mesoctl task launch ...` */
  readonly command: string;
  /** What is not in that: `the secret TOKEN`. */
  readonly lacks: readonly string[];
}

export interface FileEntry {
  readonly name: string;
  /** As `files` and `read` take it. */
  readonly path: string;
  readonly isDirectory: boolean;
  readonly sizeBytes: number;
  readonly modifiedAt: number | null;
  /** `-rw-r--r--` */
  readonly mode: string;
  readonly user: string;
}

export interface FileText {
  readonly offset: number;
  readonly sizeBytes: number;
  /** Where the next part begins. */
  readonly next: number;
  /** null: it is no text. */
  readonly text: string | null;
}
