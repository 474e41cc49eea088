/** Follows what becomes of apps, and counts how the starts of their tasks went. */

import type { ServicesClient, ServicesEvent } from '../../services/client/services-client.js';
import { parseTaskId } from '../../services/core/instance-id.js';
import type { AppReport } from '../../services/http/reports.js';
import { ServicesWatch } from '../services/services-watch.js';

/** What happened to the tasks of an app since we listen. */
export interface Starts {
  /** Tasks that ended by a failure. */
  readonly failed: number;
  readonly hasRun: boolean;
  /** Of the last that failed. */
  readonly message: string;
  /** Instance and incarnation of that one, if it was of a pod: containers that fail together are one start. */
  readonly ofPod?: string | undefined;
  /** By instance id. Undefined until a task has exited. */
  readonly exits?: ReadonlyMap<string, Exits> | undefined;
}

/** How often the tasks of one instance exited by themselves, with or without an error, and the last of them. */
interface Exits {
  readonly count: number;
  readonly incarnation: number;
  readonly taskId: string;
  readonly message: string;
}

export interface Look {
  readonly report: AppReport | undefined;
  readonly starts: Starts;
}

/** What it asks. */
export type WatchedServices = Pick<ServicesClient, 'app' | 'events'>;

const NOTHING: Starts = { failed: 0, hasRun: false, message: '' };
const FAILED: ReadonlySet<unknown> = new Set(['TASK_FAILED', 'TASK_ERROR', 'TASK_DROPPED', 'TASK_LOST', 'TASK_GONE']);
const EXITED: ReadonlySet<unknown> = new Set(['TASK_FAILED', 'TASK_ERROR', 'TASK_FINISHED']);
/** `app logs -f` may watch for weeks. */
const MAX_TRACKED_INSTANCES = 1_000;

export class AppWatch {
  readonly #services: WatchedServices;
  readonly #watch: ServicesWatch;
  readonly #starts: Map<string, Starts>;

  private constructor(services: WatchedServices, watch: ServicesWatch, starts: Map<string, Starts>) {
    this.#services = services;
    this.#watch = watch;
    this.#starts = starts;
  }

  /** Resolves when it listens. */
  static async open(services: WatchedServices, signal: AbortSignal): Promise<AppWatch> {
    const starts = new Map<string, Starts>();
    const subjectOf = ({ body, type }: ServicesEvent): string | undefined => {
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

  /** Looks at the app now and each time that something of it happened, until `judge` knows. Rejects with the reason of the signal. */
  until<Result>(id: string, judge: (look: Look) => Result | undefined): Promise<Result> {
    const look = (signal: AbortSignal) => this.#services.app(id, signal);
    return this.#watch.until(id, look, (report) => judge({ report, starts: this.#starts.get(id) ?? NOTHING }));
  }
}

function after(starts: Starts, { message, taskId, taskStatus }: ServicesEvent['body']): Starts {
  if (taskStatus === 'TASK_RUNNING') return { ...starts, hasRun: true };
  if (!FAILED.has(taskStatus)) return starts;
  const name = parseTaskId(String(taskId));
  const ofPod = name?.container === undefined ? undefined : `${name.instanceId}.${name.incarnation}`;
  if (ofPod !== undefined && ofPod === starts.ofPod) return starts;
  return { ...starts, failed: starts.failed + 1, message: typeof message === 'string' ? message : '', ofPod };
}

function withExit(starts: Starts, { message, taskId, taskStatus }: ServicesEvent['body']): Starts {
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
