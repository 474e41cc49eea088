/**
 * Drives a library's conformance program. The program reads one JSON request per line, and prints `{result}` or
 * `{error}` for each. It calls `connect()` without arguments when it first needs a client, and keeps that client.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Json } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';

export const DEADLINE_MS = 240_000;

export type Request =
  /** Both wait for the verdict. */
  | { op: 'apply'; document: object }
  | { op: 'scale'; name: string; instances: number }
  | { op: 'app' | 'delete'; name: string }
  /** Returns `{events, reset}`, with the events of `name` up to its deletion or a reset. */
  | { op: 'events'; after: string; name: string }
  /** Returns the id of the run. */
  | { op: 'run'; document: object }
  | { op: 'wait'; id: string }
  /** Follows the task's stdout to its end, and writes it to `path`. */
  | { op: 'log'; task: string; path: string }
  | { op: 'call'; call: object }
  /** Converts the value to the generated type and back. */
  | { op: 'roundTrip'; type: 'AppDocument' | 'Offer'; value: object }
  /** Takes the needs in turn, and returns `{resources, ports}` or null for each. Port 0 means any port. */
  | { op: 'take'; resources: readonly object[]; needs: readonly object[] }
  /** Applies helpers such as `reserve` to the first offer, accepts it, and returns whether each one succeeded. */
  | { op: 'offer'; role: string; steps: readonly object[] }
  /**
   * Takes the lease `scheduler`, and runs the framework in the key `framework` until an error. After subscribing, it
   * writes that key, sends and releases a claim, and prints `{subscribed, lease, keys, claim}`.
   */
  | { op: 'standby'; namespace: string; role: string }
  /**
   * Launches `sleep`, and prints `{state}` for each update. Kills the task once, when it is reported as unreachable or
   * lost, and tears the framework down at TASK_KILLED.
   */
  | { op: 'killWhenAway'; partitionAware: boolean }
  /**
   * Runs `cmd INDEX` until `tasks` indexes have finished, and prints `{subscribed}` and `{update, state, uuid}` meanwhile.
   * With `hang`, it never returns from its first TASK_FINISHED. With the `id` of a framework, it launches nothing.
   */
  | { op: 'framework'; name: string; role: string; user: string; tasks: number; cmd: string; id?: string; hang?: true };

export interface Reply {
  readonly result?: Json;
  readonly error?: { code: string; message: string; paths: unknown[]; verdict: string | null };
}

export class ConformanceProgram {
  /** The lines that are not replies. */
  readonly events: Json[] = [];
  readonly #replies: Reply[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  #requestCount = 0;
  #stderr = '';
  #isClosed = false;

  constructor([command = '', ...args]: readonly string[], env: NodeJS.ProcessEnv) {
    this.#child = spawn(command, args, { env });
    const record = (text: unknown) => {
      this.#stderr += String(text);
    };
    this.#child.stderr.on('data', record);
    this.#child.stdin.on('error', record);
    this.#child.on('error', record).on('close', () => {
      this.#isClosed = true;
    });
    createInterface(this.#child.stdout).on('line', (line) => {
      const value = JSON.parse(line);
      ('result' in value || 'error' in value ? this.#replies : this.events).push(value);
    });
  }

  /** Sends a request without waiting, and returns its number. */
  send(request: Request): number {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    return this.#requestCount++;
  }

  async reply(number: number): Promise<Reply> {
    return this.#replies[number] ?? this.waitFor(`reply ${number}`, () => this.#replies[number]);
  }

  /** Rejects if the library reports an error. */
  async result(number: number): Promise<Json> {
    const { error, result } = await this.reply(number);
    if (error !== undefined) throw new Error(`Request ${number} failed: ${JSON.stringify(error)}\n${this.#stderr}`);
    return result;
  }

  request(request: Request): Promise<Json> {
    return this.result(this.send(request));
  }

  /** Like `until`, but fails at once if the program has ended, or has answered every request. */
  waitFor<T>(what: string, probe: () => T | undefined | false): Promise<T> {
    const explain = () => `${JSON.stringify([...this.events.slice(-5), this.#replies.at(-1)])}\n${this.#stderr}`;
    const check = () => {
      const value = probe();
      if (!value && (this.#isClosed || this.#replies.length === this.#requestCount))
        throw new Error(`The program failed before ${what}: ${explain()}`);
      return value;
    };
    return until(what, check, { deadlineMs: DEADLINE_MS, pollMs: 50, explain });
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}
