/**
 * A simulated load balancer. It reloads the app from the API after each event and once per second, and routes to
 * running tasks that pass all health checks. If the API is unavailable, it keeps its last backends.
 */
import { setTimeout as sleep } from 'node:timers/promises';

interface TaskJson {
  readonly id: string;
  readonly host: string;
  readonly ports: readonly number[];
  readonly state: string;
  readonly healthCheckResults?: readonly { readonly alive: boolean }[];
}

export interface Backend {
  readonly taskId: string;
  readonly host: string;
  readonly port: number;
}

const RETRY_MS = 50;
/** Idle timeout of the event stream. A live server sends keep-alive newlines at least this often. */
const STREAM_IDLE_TIMEOUT_MS = 15_000;
const READ_DEADLINE_MS = 5_000;
const READ_INTERVAL_MS = 1_000;

export class Balancer {
  readonly #appId: string;
  readonly #apis: () => readonly string[];
  readonly #over = new AbortController();
  #backends: readonly Backend[] = [];
  #turn = 0;
  #isReading = false;
  #isStale = false;
  #following: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `apis` returns the services API URLs of all masters, some of which may be down. */
  constructor(appId: string, apis: () => readonly string[]) {
    this.#appId = appId;
    this.#apis = apis;
  }

  get backends(): readonly Backend[] {
    return this.#backends;
  }

  start(): void {
    this.#following = this.#follow();
    this.#timer = setInterval(() => this.#read(), READ_INTERVAL_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#over.abort();
    await this.#following;
  }

  /** Returns the next backend in round-robin order, or undefined if there is none. */
  next(): Backend | undefined {
    this.#turn += 1;
    return this.#backends[this.#turn % this.#backends.length];
  }

  async #follow(): Promise<void> {
    for (let at = 0; !this.#over.signal.aborted; at += 1) {
      const api = this.#apis()[at % this.#apis().length];
      await this.#hear(`${api}/v2/events`).catch(() => undefined);
      await sleep(RETRY_MS);
    }
  }

  /** Follows the event stream until it closes. Missed events are not replayed, so it first reloads the app. */
  async #hear(url: string): Promise<void> {
    const silent = new AbortController();
    const timer = setTimeout(() => silent.abort(), STREAM_IDLE_TIMEOUT_MS);
    try {
      const signal = AbortSignal.any([this.#over.signal, silent.signal]);
      const { body, ok } = await fetch(url, { headers: { Accept: 'text/event-stream' }, signal });
      if (!ok || body === null) return;
      this.#read();
      const decoder = new TextDecoder();
      for await (const chunk of body) {
        timer.refresh();
        if (decoder.decode(chunk, { stream: true }).trim() !== '') this.#read();
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Reloads the app. Calls during a reload are coalesced into one more reload. */
  #read(): void {
    this.#isStale = true;
    if (this.#isReading) return;
    this.#isReading = true;
    void this.#readWhileStale().finally(() => {
      this.#isReading = false;
    });
  }

  async #readWhileStale(): Promise<void> {
    for (let at = 0; this.#isStale && !this.#over.signal.aborted; at += 1) {
      this.#isStale = false;
      const api = this.#apis()[at % this.#apis().length];
      const tasks = await readTasks(`${api}/v2/apps${this.#appId}`).catch(() => undefined);
      if (tasks !== undefined) this.#backends = tasks.filter(isGood).map(backendOf);
      else {
        this.#isStale = true;
        await sleep(RETRY_MS);
      }
    }
  }
}

async function readTasks(url: string): Promise<readonly TaskJson[] | undefined> {
  const answer = await fetch(url, { signal: AbortSignal.timeout(READ_DEADLINE_MS) });
  if (!answer.ok) return undefined;
  return ((await answer.json()) as { readonly app: { readonly tasks: readonly TaskJson[] } }).app.tasks;
}

function isGood({ healthCheckResults = [], state }: TaskJson): boolean {
  return state === 'TASK_RUNNING' && healthCheckResults.length > 0 && healthCheckResults.every(({ alive }) => alive);
}

function backendOf({ host, id, ports: [port = 0] }: TaskJson): Backend {
  return { taskId: id, host, port };
}
