/** Follows changes, runs and logs with the long polls of the native API. */
import { isNotFound, MesoError } from '../base/error.js';
import { pause } from '../base/system/pause.js';
import type { CallOptions } from '../client/operator-client.js';
import type { ApplyResponse, ChangeResponse } from '../services/api/changes.js';
import type { RunResource } from '../services/api/resources.js';
import type { Verdict } from '../services/records/verdict.js';
import type { Api } from './api.js';
import { VerdictError } from './errors.js';

/** Limits a wait for a change or a run. */
export interface WaitOptions extends CallOptions {
  /** The time after which the wait rejects with TIMEOUT. The change or run continues. The default is no limit. */
  readonly timeoutMs?: number | undefined;
}

/** Selects a task's output. */
export interface LogOptions extends CallOptions {
  /** The default is `stdout`. */
  readonly stream?: 'stdout' | 'stderr' | undefined;
  /** The first byte to read. The default is 0. */
  readonly offset?: number | undefined;
  /** Whether to wait for output until the task ends. The default is false. */
  readonly follow?: boolean | undefined;
}

export const LONG_POLL_MS = 30_000;
const TASK_POLL_MS = 500;

const deadlineOf = ({ timeoutMs = Number.POSITIVE_INFINITY }: WaitOptions) => performance.now() + timeoutMs;

async function waitForVerdict<Resource extends { readonly verdict: Verdict }>(
  deadlineMs: number,
  read: (wait: `${number}ms`) => Promise<Resource>,
): Promise<Resource> {
  for (;;) {
    const leftMs = Math.max(0, Math.ceil(deadlineMs - performance.now()));
    const resource = await read(`${Math.min(leftMs, LONG_POLL_MS)}ms`);
    const { verdict } = resource;
    if (verdict.state === 'failed') throw new VerdictError(verdict);
    if (verdict.state !== 'pending') return resource;
    if (leftMs === 0)
      throw new MesoError('TIMEOUT', `the wait timed out: ${verdict.message}`, {
        details: { verdict },
        suggestions: verdict.try,
      });
  }
}

/** A change that the cluster has stored. */
export class Change<Response extends ApplyResponse | ChangeResponse> {
  readonly #api: Api;

  constructor(
    api: Api,
    /** The changed apps and jobs, with their versions. */
    readonly response: Response,
  ) {
    this.#api = api;
  }

  /**
   * Waits until the project's release, or each changed app, is ready or paused, and returns their verdicts. Throws a
   * `VerdictError` if the release or an app fails.
   */
  async wait(options: WaitOptions = {}): Promise<Verdict[]> {
    const [api, deadlineMs] = [this.#api, deadlineOf(options)];
    const response: ApplyResponse | ChangeResponse = this.response;
    if ('project' in response && response.project !== undefined) {
      const { name, release: number } = response.project;
      return [(await waitForVerdict(deadlineMs, (wait) => api.getRelease({ name, number, wait }, options))).verdict];
    }
    const verdicts: Verdict[] = [];
    for (const { kind, name, version } of 'changes' in response ? response.changes : [response]) {
      // Wait only for apps. The verdict of a job describes its runs, not this change.
      if (kind !== 'app') continue;
      verdicts.push((await waitForVerdict(deadlineMs, (wait) => api.getApp({ name, version, wait }, options))).verdict);
    }
    return verdicts;
  }
}

/** One execution of a job. */
export class Run {
  readonly #api: Api;

  constructor(
    api: Api,
    /** The run's id, for `Client.getRun` and `mesoctl job show`. */
    readonly id: string,
  ) {
    this.#api = api;
  }

  /** Returns the current state, with all pages of its tasks. */
  async report(options?: CallOptions): Promise<RunResource> {
    const { next, ...run } = await this.#api.getRun({ id: this.id }, options);
    const tasks = [...run.tasks];
    for (let after = next; after !== undefined;) {
      const page = await this.#api.getRun({ id: this.id, after }, options);
      tasks.push(...page.tasks);
      after = page.next;
    }
    return { ...run, tasks };
  }

  /**
   * Waits for the run to finish, and returns its state with the first page of tasks. Throws a `VerdictError` if the run
   * fails.
   */
  wait(options: WaitOptions = {}): Promise<RunResource> {
    return waitForVerdict(deadlineOf(options), (wait) => this.#api.getRun({ id: this.id, wait }, options));
  }

  /** Yields the log lines of the run's tasks (one per attempt or index), task by task, until the run finishes. */
  async *logs(options: Pick<LogOptions, 'signal' | 'stream'> = {}): AsyncGenerator<string, void> {
    const followed = new Set<string>();
    for (;;) {
      const { state, tasks } = await this.report(options);
      for (const task of tasks) {
        if (followed.has(task.id)) continue;
        followed.add(task.id);
        try {
          yield* splitLines(readLog(this.#api, task.id, { ...options, follow: true }));
        } catch (error) {
          // A task that never started has no log.
          if (!isNotFound(error) || task.started_at !== undefined) throw error;
        }
      }
      if (!['waiting', 'starting', 'running'].includes(state)) return;
      await pause(TASK_POLL_MS, options.signal);
    }
  }

  /** Stops the run, without waiting for its tasks to terminate. */
  async stop(options?: CallOptions): Promise<void> {
    await this.#api.performAction({ kind: 'run', name: this.id, action: 'stop' }, options);
  }
}

export async function* readLog(api: Api, task: string, options: LogOptions): AsyncGenerator<Uint8Array, void> {
  const { follow = false, stream } = options;
  for (let { offset } = options; ;) {
    const part = await api.readLog({ task, stream, offset, wait: `${follow ? LONG_POLL_MS : 0}ms` }, options);
    const gap = part.offset - (offset ?? 0);
    if (gap > 0)
      process.emitWarning(`log rotation has deleted ${gap} bytes of task ${task}`, { code: 'MESOCTL_LOG_GAP' });
    if (part.data.length > 0) yield part.data;
    if (part.isEnd || (part.data.length === 0 && !follow)) return;
    offset = part.nextOffset;
  }
}

async function* splitLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split(/\r?\n/);
    rest = lines.pop() ?? '';
    yield* lines;
  }
  rest += decoder.decode();
  if (rest !== '') yield rest;
}
