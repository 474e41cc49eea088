/**
 * Sends requests at a steady rate, each on its own connection and without a retry. A busy machine sends fewer, because
 * catching up would starve the load balancer, which runs in the same process.
 */
import { get } from 'node:http';
import type { Backend, Balancer } from './balancer.js';

const MAX_PENDING_REQUESTS = 20;
/** This deadline only detects a request that hangs. */
const DEADLINE_MS = 60_000;

export interface Failure {
  readonly count: number;
  /** Time of the first failure, relative to the start of the load. */
  readonly firstMs: number;
  readonly lastMs: number;
}

export class Load {
  /** Number of successful responses, by response body. */
  readonly answers = new Map<string, number>();
  /** Failed requests, grouped by backend and error message. */
  readonly failures = new Map<string, Failure>();
  readonly #balancer: Pick<Balancer, 'next'>;
  readonly #perSecond: number;
  readonly #underWay = new Set<Promise<void>>();
  #startedMs = 0;
  #sent = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(balancer: Pick<Balancer, 'next'>, perSecond: number) {
    this.#balancer = balancer;
    this.#perSecond = perSecond;
  }

  get sent(): number {
    return this.#sent;
  }

  start(): void {
    this.#startedMs = performance.now();
    this.#timer = setInterval(() => this.#sendNext(), 1000 / this.#perSecond);
  }

  /** Stops sending and waits for pending requests. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#underWay);
  }

  #sendNext(): void {
    if (this.#underWay.size >= MAX_PENDING_REQUESTS) return;
    this.#sent += 1;
    const request = this.#send();
    this.#underWay.add(request);
    void request.finally(() => this.#underWay.delete(request));
  }

  async #send(): Promise<void> {
    const backend = this.#balancer.next();
    const afterMs = Math.round(performance.now() - this.#startedMs);
    try {
      if (backend === undefined) throw new Error('there is no backend');
      const answer = await ask(backend);
      this.answers.set(answer, (this.answers.get(answer) ?? 0) + 1);
    } catch (error) {
      const what = `${backend?.taskId ?? 'nobody'}: ${(error as Error).message}`;
      const { count = 0, firstMs = afterMs } = this.failures.get(what) ?? {};
      this.failures.set(what, { count: count + 1, firstMs, lastMs: afterMs });
    }
  }
}

function ask({ host, port }: Backend): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = get({ host, port, agent: false, signal: AbortSignal.timeout(DEADLINE_MS) }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => {
        text += part;
      });
      response.once('error', reject);
      response.once('end', () => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(`status ${response.statusCode}`));
      });
    });
    request.once('error', reject);
  });
}
