/** Watches apps and counts their task failures and exits. */

import { parseTaskId } from '../../services/api/records/instance-id.js';
import type { AppReport } from '../../services/api/reports.js';
import type { ServicesClient, ServicesStreamEvent } from '../../services/api/services-client.js';
import { ServicesWatch } from '../services/services-watch.js';

/** Launch statistics of an app since the watch was opened. */
export interface AppLaunchStats {
  /** Number of failed launches. */
  readonly failed: number;
  readonly hasRun: boolean;
  /** Message of the most recent failure. */
  readonly message: string;
  /** Instance and incarnation of the last failure, for a pod. Containers that fail together are one failed launch. */
  readonly ofPod?: string | undefined;
  /** Exit counts by instance ID. Undefined until a task has exited. */
  readonly exits?: ReadonlyMap<string, Exits> | undefined;
}

/** How often an instance's tasks exited without being killed, successfully or not, and details of the last exit. */
interface Exits {
  readonly count: number;
  readonly incarnation: number;
  readonly taskId: string;
  readonly message: string;
}

export interface AppObservation {
  readonly report: AppReport | undefined;
  readonly starts: AppLaunchStats;
}

/** The scheduler client methods that the watch uses. */
export type AppWatchClient = Pick<ServicesClient, 'app' | 'events'>;

const NOTHING: AppLaunchStats = { failed: 0, hasRun: false, message: '' };
const FAILED: ReadonlySet<unknown> = new Set(['TASK_FAILED', 'TASK_ERROR', 'TASK_DROPPED', 'TASK_LOST', 'TASK_GONE']);
const EXITED: ReadonlySet<unknown> = new Set(['TASK_FAILED', 'TASK_ERROR', 'TASK_FINISHED']);
/** Limits memory use, because `app logs -f` may watch for weeks. */
const MAX_TRACKED_INSTANCES = 1_000;

export class AppWatch {
  readonly #services: AppWatchClient;
  readonly #watch: ServicesWatch;
  readonly #starts: Map<string, AppLaunchStats>;

  private constructor(services: AppWatchClient, watch: ServicesWatch, starts: Map<string, AppLaunchStats>) {
    this.#services = services;
    this.#watch = watch;
    this.#starts = starts;
  }

  /** Resolves once the event stream is open. */
  static async open(services: AppWatchClient, signal: AbortSignal): Promise<AppWatch> {
    const starts = new Map<string, AppLaunchStats>();
    const subjectOf = ({ body, type }: ServicesStreamEvent): string | undefined => {
      const id = body.appId ?? body.runSpecId;
      if (typeof id !== 'string') return undefined;
      if (type === 'status_update_event') starts.set(id, withExit(after(starts.get(id) ?? NOTHING, body), body));
      return id;
    };
    return new AppWatch(services, await ServicesWatch.open({ services, signal, subjectOf }), starts);
  }

  close(): void {
    this.#watch.close();
  }

  /**
   * Fetches the app now and after each of its events, until `evaluate` returns a result. Rejects with the signal's reason
   * on abort.
   */
  until<Result>(id: string, evaluate: (current: AppObservation) => Result | undefined): Promise<Result> {
    const current = (signal: AbortSignal) => this.#services.app(id, signal);
    return this.#watch.until(id, current, (report) => evaluate({ report, starts: this.#starts.get(id) ?? NOTHING }));
  }
}

function after(starts: AppLaunchStats, { message, taskId, taskStatus }: ServicesStreamEvent['body']): AppLaunchStats {
  if (taskStatus === 'TASK_RUNNING') return { ...starts, hasRun: true };
  if (!FAILED.has(taskStatus)) return starts;
  const name = parseTaskId(String(taskId));
  const ofPod = name?.container === undefined ? undefined : `${name.instanceId}.${name.incarnation}`;
  if (ofPod !== undefined && ofPod === starts.ofPod) return starts;
  return { ...starts, failed: starts.failed + 1, message: typeof message === 'string' ? message : '', ofPod };
}

function withExit(
  starts: AppLaunchStats,
  { message, taskId, taskStatus }: ServicesStreamEvent['body'],
): AppLaunchStats {
  const name = EXITED.has(taskStatus) ? parseTaskId(String(taskId)) : undefined;
  // One container of a pod may finish while the others keep running.
  if (name === undefined || (name.container !== undefined && taskStatus === 'TASK_FINISHED')) return starts;
  const { incarnation, instanceId } = name;
  const before = starts.exits?.get(instanceId);
  const isFull = before === undefined && (starts.exits?.size ?? 0) >= MAX_TRACKED_INSTANCES;
  if (isFull || before?.incarnation === incarnation) return starts;
  const text = typeof message === 'string' ? message : '';
  const last = { count: (before?.count ?? 0) + 1, incarnation, taskId: String(taskId), message: text };
  return { ...starts, exits: new Map(starts.exits).set(instanceId, last) };
}
