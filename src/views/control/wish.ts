/** What a view wishes of the cluster, and what it is told of it: the words between screens and what carries wishes out. */
import type { Response_Match } from '../../wire/gen/mesoctl-api.js';
import type { TableName } from '../facts/rows.js';
import type { AppChange, JobChange } from '../facts/service-rows.js';
import type { ServicesNews, ServicesTopic } from './services-news.js';

/** Time as a view knows it. */
export interface ViewClock {
  unixMs(): number;
  /** Ends early, without an error, when `signal` aborts. */
  pause(ms: number, signal: AbortSignal): Promise<void>;
}

/** Into a running task; the terminal is the shell's until that ends. Answered by `onActionDone`. */
export interface ShellWish {
  readonly kind: 'open-shell';
  readonly frameworkId: string;
  readonly taskId: string;
}

/** Confirmed by the user. Answered by `onActionDone`. */
export type ServicesChange =
  | { readonly kind: 'change-app'; readonly app: string; readonly change: AppChange }
  | { readonly kind: 'change-job'; readonly job: string; readonly change: JobChange };

/** What the user wants of the world outside; `WishAnswers` hears what came of it. */
export type OutsideWish =
  /** Subscribe again now. */
  | { readonly kind: 'reconnect' }
  /** Confirmed by the user. Answered by `onActionDone`. */
  | { readonly kind: 'kill-task'; readonly frameworkId: string; readonly taskId: string }
  | { readonly kind: 'teardown-framework'; readonly frameworkId: string }
  | ShellWish
  | ServicesChange
  /** Ends what was followed before. Answered by `onServices`, again and again. */
  | { readonly kind: 'follow-services'; readonly topic: ServicesTopic }
  | { readonly kind: 'stop-services' }
  /** Everything about one thing; answered by `onDetail`. */
  | { readonly kind: 'fetch-detail'; readonly table: TableName; readonly key: string }
  /** Answered by `onWhy`. */
  | { readonly kind: 'fetch-why'; readonly table: TableName; readonly key: string }
  /** Follow a file of a task's sandbox from its last 64 KB on; ends what was followed before. Answered by `onLog`. */
  | { readonly kind: 'follow-log'; readonly taskKey: string; readonly file: 'stdout' | 'stderr' }
  | { readonly kind: 'stop-log' }
  /** Answered by `onActionDone` with the file's name. */
  | { readonly kind: 'save-log'; readonly taskKey: string; readonly lines: readonly string[] };

export interface WishAnswers {
  onLog(state: LogState): void;
  onServices(news: ServicesNews): void;
  /** One line, for the status. */
  onActionDone(outcome: { readonly ok: boolean; readonly text: string }): void;
  onDetail(table: TableName, key: string, detail: DetailState): void;
  onWhy(table: TableName, key: string, lines: readonly string[]): void;
}

export interface LogState {
  /** '' for a log of no task. */
  readonly taskKey: string;
  readonly file: 'stdout' | 'stderr' | 'log';
  /** Sanitized, newest last; a ring of at most 5,000 lines and 4 MB. */
  readonly lines: readonly string[];
  /** Number of the first of `lines` in the file as far as it is known, from 1. */
  readonly firstLine: number;
  /** Lines that were passed over because they came faster than they could be shown. */
  readonly skipped: number;
  readonly totalBytes: number;
  readonly status: 'opening' | 'following' | 'ended' | 'failed';
  /** Why it failed, or when the sandbox goes; '' if there is nothing to say. */
  readonly note: string;
  /** Grows with every change. */
  readonly version: number;
}

/** What FIND and the task's agent say about one opened thing. */
export type DetailState =
  | { readonly kind: 'failed'; readonly reason: string }
  | {
      readonly kind: 'found';
      readonly match: Response_Match;
      /** Measured use of a task's container, as its agent reports it; undefined: not known. */
      readonly usage?: ContainerUsage | undefined;
    };

export interface ContainerUsage {
  /** Cores in use over the time between the last two samples; undefined with one sample. */
  readonly cpus: number | undefined;
  readonly memMb: number | undefined;
  readonly memLimitMb: number | undefined;
  readonly cpusLimit: number | undefined;
  /** Of its sandbox, where its agent has disk/du. */
  readonly diskMb: number | undefined;
}
