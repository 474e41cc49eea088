/**
 * A PostgreSQL client that records which commits were acknowledged. It writes to every host at once, so a second server
 * on the same volume loses rows. It speaks the protocol itself, because a psql for each row costs more CPU than the cluster.
 */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../harness/process.mjs';

const WRITE_INTERVAL_MS = 250;
const RESPONSE_TIMEOUT_MS = 10_000;
const PROTOCOL_VERSION = 3 << 16;
const WAIT = { deadlineMs: 180_000, pollMs: 100 };

/** An insert on an open connection. */
export interface Attempt {
  readonly id: number;
  readonly host: string;
  /** When the insert was sent, on the clock of `performance.now`. */
  readonly sentAtMs: number;
  readonly isAcknowledged: boolean;
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

/** A connection to a server that asks for no password. */
class Connection {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #buffer = Buffer.alloc(0);

  constructor(host: string, port: number, signal: AbortSignal) {
    const socket = connect({ host, port, timeout: RESPONSE_TIMEOUT_MS });
    const abort = () => socket.destroy(new Error('no response'));
    signal.addEventListener('abort', abort);
    // The iterator reports errors to the next read.
    socket.on('error', () => undefined).on('timeout', abort);
    socket.on('close', () => signal.removeEventListener('abort', abort));
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  async logIn(): Promise<void> {
    await this.#exchange('', Buffer.concat([int32(PROTOCOL_VERSION), Buffer.from('user\0postgres\0\0')]));
  }

  /** Returns the values of a result with at most one column. */
  query(sql: string): Promise<string[]> {
    return this.#exchange('Q', Buffer.from(`${sql}\0`));
  }

  close(): void {
    this.#socket.destroy();
  }

  async #exchange(requestType: string, request: Buffer): Promise<string[]> {
    this.#socket.write(Buffer.concat([Buffer.from(requestType), int32(request.length + 4), request]));
    const values: string[] = [];
    for (;;) {
      const header = await this.#read(5);
      const body = await this.#read(header.readInt32BE(1) - 4);
      const type = header.toString('latin1', 0, 1);
      if (type === 'Z') return values;
      if (type === 'E') throw new Error(body.toString().replaceAll('\0', ' '));
      // A DataRow begins with the number of columns and the length of the first.
      if (type === 'D') values.push(body.toString('utf8', 6));
    }
  }

  async #read(length: number): Promise<Buffer> {
    while (this.#buffer.length < length) {
      const { done, value } = await this.#chunks.next();
      if (done) throw new Error('the server closed the connection');
      this.#buffer = Buffer.concat([this.#buffer, value]);
    }
    const bytes = this.#buffer.subarray(0, length);
    this.#buffer = this.#buffer.subarray(length);
    return bytes;
  }
}

export class CommitLog {
  readonly #port: number;
  readonly #stopping = new AbortController();
  readonly #loops: readonly Promise<void>[];
  readonly #lastErrors: Record<string, string> = {};
  #attempts: Attempt[] = [];
  #nextId = 1;

  constructor(hosts: readonly string[], port: number) {
    this.#port = port;
    this.#loops = hosts.map((host) => this.#writeTo(host));
  }

  get acknowledged(): number[] {
    return this.#attempts.filter(({ isAcknowledged }) => isAcknowledged).map(({ id }) => id);
  }

  /** Returns the finished inserts that were sent after `sinceMs`, to `host` if it is given. */
  attemptsSince(sinceMs: number, host?: string): Attempt[] {
    return this.#attempts.filter((one) => one.sentAtMs > sinceMs && one.host === (host ?? one.host));
  }

  /** Waits until `count` new inserts have been acknowledged, by `host` if it is given. Returns the host of the last. */
  progress(host?: string, count = 2): Promise<string> {
    const sinceMs = performance.now();
    const find = () => this.attemptsSince(sinceMs, host).filter((one) => one.isAcknowledged)[count - 1]?.host;
    return until(`${host ?? 'a host'} acknowledges commits`, find, { ...WAIT, explain: () => this.#explain() });
  }

  /** Returns those of `ids` that the database lacks, once it accepts writes. The default is all acknowledged rows. */
  async missing(ids?: readonly number[]): Promise<number[]> {
    const host = await this.progress();
    const expected = ids ?? this.acknowledged;
    const stored = new Set((await this.query(host, 'select id from commits')).map(Number));
    return expected.filter((id) => !stored.has(id));
  }

  /** Stops expecting the rows that are missing now, as after the restore of a backup. */
  async acceptLoss(): Promise<void> {
    const lost = new Set(await this.missing());
    this.#attempts = this.#attempts.filter(({ id }) => !lost.has(id));
  }

  query(host: string, sql: string): Promise<string[]> {
    return this.#withConnection(host, (connection) => connection.query(sql));
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
  }

  #explain(): string {
    return `The last errors: ${JSON.stringify(this.#lastErrors)}`;
  }

  async #withConnection<T>(host: string, use: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = new Connection(host, this.#port, this.#stopping.signal);
    try {
      await connection.logIn();
      return await use(connection);
    } finally {
      connection.close();
    }
  }

  async #writeTo(host: string): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      await this.#withConnection(host, (connection) => this.#insertRows(host, connection)).catch((error: unknown) => {
        this.#lastErrors[host] = String(error);
      });
      await sleep(WRITE_INTERVAL_MS);
    }
  }

  /** Inserts rows until one fails. As a migration would, it creates a missing table, so an empty database loses rows. */
  async #insertRows(host: string, connection: Connection): Promise<never> {
    await connection.query('create table if not exists commits (id int)');
    for (;;) {
      const attempt = { id: this.#nextId++, host, sentAtMs: performance.now(), isAcknowledged: false };
      try {
        await connection.query(`insert into commits values (${attempt.id})`);
        attempt.isAcknowledged = true;
      } finally {
        this.#attempts.push(attempt);
      }
      await sleep(WRITE_INTERVAL_MS);
    }
  }
}
