/** The commands that screens send to the command dispatcher, and the results that they receive. */
import type { IoRates } from '../../wire/gen/mesoctl-agent.js';
import type { Response_Match } from '../../wire/gen/mesoctl-api.js';
import type { TableName } from '../fields/rows.js';
import type { AppChange, AppUsage, JobChange, ProjectChange } from '../fields/services/service-rows.js';
import type { BackgroundDrain, ConfirmedAgentChange } from '../operations/agents/agent-changer.js';
import type { AgentChangePreview, AgentChangeRequest } from '../operations/agents/agent-request.js';
import type { ServicesTopic, ServicesUpdate, WorkloadRef } from './services-updates.js';

/** The clock that is injected into views. */
export interface ViewClock {
  unixMs(): number;
  /** Sleeps for `ms`. Resolves early, without an error, when `signal` aborts. */
  pause(ms: number, signal: AbortSignal): Promise<void>;
}

/** Opens a shell in a running task. The shell owns the terminal until it exits. The result goes to `onActionDone`. */
export interface OpenShellCommand {
  readonly kind: 'open-shell';
  readonly frameworkId: string;
  readonly taskId: string;
}

/** A change that the user has confirmed. The result goes to `onActionDone`. */
export type ServicesChange =
  | { readonly kind: 'change-project'; readonly project: string; readonly change: ProjectChange }
  | { readonly kind: 'change-app'; readonly app: string; readonly change: AppChange }
  | { readonly kind: 'change-job'; readonly job: string; readonly change: JobChange };

/** `auto` selects the stream that most likely explains the task's state. `LogState.file` reports the selection. */
export type LogStreamChoice = 'stdout' | 'stderr' | 'auto';

/** A UI command that requires I/O. Its result is delivered through `CommandResultListener`. */
export type IoCommand =
  /** Resubscribes to the master's event stream immediately. */
  | { readonly kind: 'reconnect' }
  /** Kills a task, after the user has confirmed. The result goes to `onActionDone`. */
  | { readonly kind: 'kill-task'; readonly frameworkId: string; readonly taskId: string }
  | { readonly kind: 'teardown-framework'; readonly frameworkId: string }
  | OpenShellCommand
  | ServicesChange
  /** Fetches the plan of a change of an agent. The result goes to `onAgentPreview`. */
  | { readonly kind: 'preview-agent-change'; readonly request: AgentChangeRequest }
  /** The result goes to `onActionDone`, and the progress of a drain to `onDrain`. */
  | { readonly kind: 'change-agent'; readonly request: ConfirmedAgentChange }
  /** Searches projects, apps and jobs by name, replacing the previous search. The result goes to `onWorkloadsFound`. */
  | { readonly kind: 'search-workloads'; readonly text: string }
  /** Subscribes to an app or job topic, replacing the previous subscription. Updates go to `onServices`. */
  | { readonly kind: 'follow-services'; readonly topic: ServicesTopic }
  | { readonly kind: 'stop-services' }
  /** Polls the usage history of the followed app. Results go to `onAppUsage`. */
  | { readonly kind: 'follow-app-usage' }
  | { readonly kind: 'stop-app-usage' }
  /** Fetches the details of one entity. The result goes to `onDetail`. */
  | { readonly kind: 'fetch-detail'; readonly table: TableName; readonly key: string }
  /** Fetches an explanation of an entity's state. The result goes to `onWhy`. */
  | { readonly kind: 'fetch-why'; readonly table: TableName; readonly key: string }
  /** Tails a sandbox file from its last 64 KB, replacing the previous tail. Updates go to `onLog`. */
  | { readonly kind: 'follow-log'; readonly taskKey: string; readonly file: LogStreamChoice }
  /** Like `follow-log`, for the merged logs of the followed app. Without `file`, it merges both streams. */
  | { readonly kind: 'follow-app-log'; readonly file?: 'stdout' | 'stderr' | undefined }
  | { readonly kind: 'stop-log' }
  /** Saves log lines to a local file. `onActionDone` receives the file name. */
  | { readonly kind: 'save-log'; readonly taskKey: string; readonly lines: readonly string[] };

export interface CommandResultListener {
  onLog(state: LogState): void;
  onAppUsage(usage: AppUsage): void;
  onServices(update: ServicesUpdate): void;
  /** Receives the result of an action, as one line for the status bar. With a `title`, it opens a panel instead. */
  onActionDone(outcome: { readonly ok: boolean; readonly text: string; readonly title?: string | undefined }): void;
  onDetail(table: TableName, key: string, detail: EntityDetailState): void;
  onWhy(table: TableName, key: string, lines: readonly string[]): void;
  /** Receives the plan, or the reason why the change cannot be made. */
  onAgentPreview(request: AgentChangeRequest, preview: AgentChangePreview | string): void;
  onDrain(drain: BackgroundDrain): void;
  onWorkloadsFound(result: WorkloadSearchResult): void;
}

export interface WorkloadSearchResult {
  readonly text: string;
  readonly matches: readonly WorkloadMatch[];
  /** Why the scheduler could not be searched. */
  readonly failure?: string | undefined;
}

export interface WorkloadMatch extends WorkloadRef {
  readonly name: string;
  /** Match quality, where 0 is the best. */
  readonly rank: number;
  readonly state?: string | undefined;
}

export interface LogState {
  /** Row key of the task. Empty if the log does not belong to a task. */
  readonly taskKey: string;
  readonly file: 'stdout' | 'stderr' | 'log';
  /** The most recent sanitized lines, newest last. At most 5,000 lines and 4 MB. */
  readonly lines: readonly string[];
  /** 1-based line number of `lines[0]` within the part of the file that was read. */
  readonly firstLine: number;
  /** Number of lines skipped because they arrived faster than they could be displayed. */
  readonly skipped: number;
  readonly totalBytes: number;
  readonly status: 'opening' | 'following' | 'ended' | 'failed';
  /** Explanation of `status`, such as the cause of a failure. Empty if there is none. */
  readonly note: string;
  /** Incremented on every change. */
  readonly version: number;
}

/** The details of the opened entity, from the master's FIND call and, for a task, from its agent. */
export type EntityDetailState =
  | { readonly kind: 'failed'; readonly reason: string }
  | {
      readonly kind: 'found';
      readonly match: Response_Match;
      /** Measured usage of the task's container, as reported by its agent. Undefined if unknown. */
      readonly usage?: ContainerUsage | undefined;
    };

export interface ContainerUsage {
  readonly workingSetMb?: number | undefined;
  /** Average cores used between the last two samples. Undefined until there are two samples. */
  readonly cpus: number | undefined;
  readonly memMb: number | undefined;
  readonly memLimitMb: number | undefined;
  readonly cpusLimit: number | undefined;
  /** Disk space used by the sandbox. Undefined unless the agent runs the `disk/du` isolator. */
  readonly diskMb: number | undefined;
  readonly io?: IoRates | undefined;
}
