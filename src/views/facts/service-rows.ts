/**
 * Apps and jobs as the web UI and `top` show them, and the changes that both ask for. Types only: the browser reads them, too.
 *
 * Times are Unix seconds; memory is MB.
 */
import type { Severity } from './rows.js';

export interface AppRow {
  /** `/shop/web` */
  readonly key: string;
  readonly severity: Severity;
  /** `running`, `waiting`, `deploying`... */
  readonly state: string;
  /** What is under way, or why it waits; '' if there is nothing to say. */
  readonly note: string;
  /** What is wrong, as a predicate that follows its name. Undefined if nothing is. */
  readonly problem?: string | undefined;
  readonly wanted: number;
  readonly ready: number;
  /** Of each instance. */
  readonly cpus: number;
  readonly memMb: number;
  /** It has persistent volumes. */
  readonly hasData?: true | undefined;
  /** When it was last changed. */
  readonly changedAt: number;
  readonly failure: AppFailure | null;
}

/** The last of its tasks that ended unasked. */
export interface AppFailure {
  readonly at: number;
  /** `out of memory on node-09` */
  readonly text: string;
  readonly taskId: string;
}

export interface AppDetail<Row = AppRow> {
  readonly row: Row;
  readonly role: string;
  /** What it runs, in a line. */
  readonly program: string;
  /** `host:port` of ready instances, at most 20. */
  readonly addresses: readonly string[];
  /** A change that has not ended, or has failed. */
  readonly rollout: AppRollout | null;
  /** Another change is refused unless it ends the one that is under way. */
  readonly isLocked: boolean;
  /** Newest first, that of today included. */
  readonly versions: readonly AppVersion[];
  /** Problems first. */
  readonly rows: readonly InstanceRow[];
}

export interface AppRollout {
  /** `rolling`, `awaiting`, `paused`... */
  readonly state: string;
  /** What that means, in a sentence. */
  readonly text: string;
  /** Instances of the new version that are ready. */
  readonly done: number;
  /** What may be done to it now. */
  readonly steps: readonly RolloutStep[];
}

export type RolloutStep = 'promote' | 'pause' | 'resume' | 'abort';

export interface AppVersion {
  /** As it is asked for. */
  readonly version: string;
  readonly at: number;
  readonly by: string;
  readonly message: string;
}

export interface InstanceRow {
  readonly key: string;
  readonly severity: Severity;
  /** `Ready`, `Starting`... */
  readonly state: string;
  readonly note: string;
  /** While a change is under way: of the old version. */
  readonly isOld: boolean;
  /** Key of its row among tasks; '': it has none yet. */
  readonly task: string;
  readonly agentId: string;
  readonly host: string;
  /** `10.0.0.17:31021`; '': none. */
  readonly address: string;
  readonly since: number;
}

export interface JobRow {
  readonly key: string;
  readonly severity: Severity;
  readonly last: RunRow | null;
  /** null: never, or when somebody asks for it. */
  readonly nextAt: number | null;
  /** `0 3 * * * Europe/Berlin`; '': none. */
  readonly schedule: string;
  /** Its schedules are off. */
  readonly isSuspended: boolean;
}

export interface RunRow {
  readonly key: string;
  readonly severity: Severity;
  readonly state: string;
  /** Exit status, or why it never ran. */
  readonly note: string;
  /** When it ended, else began, else was due. */
  readonly at: number;
  /** null: it has not begun. */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  /** Key of its last task's row; '': it had none. */
  readonly task: string;
  readonly host: string;
  /** What may be done to it now. */
  readonly step: 'stop' | 'retry' | null;
}

export interface JobDetail<Row = JobRow> {
  readonly row: Row;
  readonly role: string;
  readonly program: string;
  /** Those that live, then ended ones, newest first. */
  readonly rows: readonly RunRow[];
}

// ---- changes

/** `force`: ends another change of the app that is under way, which else refuses this one. */
export type AppChange =
  | { readonly action: 'scale'; readonly instances: number; readonly force: boolean }
  | { readonly action: 'restart'; readonly force: boolean }
  /** Refused if the app is no longer as it was in `from`. */
  | { readonly action: 'rollback'; readonly version: string; readonly from: string; readonly force: boolean }
  | { readonly action: RolloutStep }
  | { readonly action: 'delete' };

export type JobChange =
  | { readonly action: 'run' | 'suspend' | 'resume' | 'delete' }
  | { readonly action: 'stop' | 'retry'; readonly run: string };
