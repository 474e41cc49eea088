/**
 * The streams of an attachable task. The connection to Docker opens before the task starts and stays open, so stdin is
 * not closed and a later client sees recent terminal output such as the prompt. A slow client blocks the task. Without
 * a client the output is drained; the sandbox logs have all of it.
 */
import { PassThrough } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { nextBackoffMs } from '../../../base/backoff.js';
import { writeWithBackPressure } from '../../../net/write-out.js';
import type { ContainerStreams } from '../../streams/container-streams.js';
import type { ContainerOutput, WindowSize } from '../../streams/frames.js';
import type { DockerEngine } from '../engine/engine.js';
import { ProgramStdioConnection } from './program-connection.js';
import { TerminalResizer } from './terminal-resizer.js';

type StreamEngine = Pick<DockerEngine, 'attach' | 'findContainer' | 'resize'>;

const MAX_REPLAY_BYTES = 64 * 1024;
/** Number of output chunks buffered for the attached client. */
const READ_AHEAD_CHUNKS = 4;
const INITIAL_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2_000;

export class TaskStreams {
  readonly #window: TerminalResizer;
  /** The current connection or a pending reconnection. Resolves to undefined once the task has exited. */
  #connection: Promise<ProgramStdioConnection | undefined>;
  #client: PassThrough | undefined;
  #replay = Buffer.alloc(0);
  #isClosing = false;

  private constructor(
    private readonly engine: StreamEngine,
    private readonly container: string,
    private readonly hasTerminal: boolean,
    connection: ProgramStdioConnection,
  ) {
    this.#window = new TerminalResizer((rows, columns) => engine.resize(container, rows, columns));
    this.#connection = Promise.resolve(connection);
    void this.#serve(connection);
  }

  /** Attaches to a created or running container. Throws Docker's errors. */
  static async open(
    engine: StreamEngine,
    container: string,
    { hasTerminal }: { readonly hasTerminal: boolean },
  ): Promise<TaskStreams> {
    const connection = new ProgramStdioConnection(await engine.attach(container), hasTerminal);
    return new TaskStreams(engine, container, hasTerminal, connection);
  }

  /** Resizes the terminal. The container must be running. */
  resize(size: WindowSize): void {
    this.#window.resize(size);
  }

  /** Attaches a client and disconnects the previous one. */
  attach(): ContainerStreams {
    this.#client?.destroy();
    const client = new PassThrough({ objectMode: true, highWaterMark: READ_AHEAD_CHUNKS });
    this.#client = client;
    if (this.#replay.length > 0) client.write({ name: 'stdout', data: this.#replay });
    this.#replay = Buffer.alloc(0);
    void this.#connection.then((connection) => connection ?? client.end());
    const leave = () => this.#detachClient(client);
    return {
      read: () => outputOf(client),
      write: async (data) => (await this.#connection)?.write(data),
      endInput: async () => (await this.#connection)?.endInput(),
      resize: (size) => this.#window.resize(size),
      leave,
      close: leave,
    };
  }

  /** Closes the streams of an exited task after delivering its remaining output. */
  finish(): void {
    this.#isClosing = true;
    void this.#connection.then((connection) => connection?.closeWhenQuiet());
  }

  /** Disconnects. The task keeps running. */
  close(): void {
    this.#isClosing = true;
    void this.#connection.then((connection) => connection?.close());
  }

  async #serve(first: ProgramStdioConnection): Promise<void> {
    for (let connection: ProgramStdioConnection | undefined = first; connection !== undefined;) {
      for await (const output of connection.read()) {
        if (this.#client !== undefined) await writeWithBackPressure(this.#client, output);
        else if (this.hasTerminal)
          this.#replay = Buffer.concat([this.#replay, output.data]).subarray(-MAX_REPLAY_BYTES);
      }
      this.#connection = this.#reconnect();
      connection = await this.#connection;
    }
    this.#client?.end();
  }

  /** Reattaches after a Docker restart. Returns undefined if the container has exited. */
  async #reconnect(): Promise<ProgramStdioConnection | undefined> {
    for (let delayMs = INITIAL_BACKOFF_MS; !this.#isClosing; delayMs = nextBackoffMs(delayMs, MAX_BACKOFF_MS)) {
      await delay(delayMs, undefined, { ref: false });
      try {
        const status = (await this.engine.findContainer(this.container))?.State.Status;
        if (status === undefined || status === 'exited' || status === 'dead') return undefined;
        return new ProgramStdioConnection(await this.engine.attach(this.container), this.hasTerminal);
      } catch {
        // Docker is unavailable, so retry.
      }
    }
    return undefined;
  }

  #detachClient(client: PassThrough): void {
    if (this.#client === client) this.#client = undefined;
    client.destroy();
  }
}

async function* outputOf(client: PassThrough): AsyncGenerator<ContainerOutput> {
  try {
    yield* client as AsyncIterable<ContainerOutput>;
  } catch {
    // The client detached early.
  }
}
