/**
 * Runs a shell in a task's container for the browser terminal, like `mesoctl task exec -it TASK -- sh`. A slow client
 * applies backpressure to the output.
 */

import { MesoError } from '../../base/error.js';
import { randomUuid } from '../../base/system/random.js';
import { type AgentPlace, reachAgent } from '../../client/agent-place.js';
import { openOutput, SessionInput } from '../../client/container-session.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isTerminal } from '../../wire/task-state.js';
import { failureText } from '../control/failure-text.js';
import { findThing } from '../control/find-thing.js';
import { findSandbox } from '../control/sandbox-place.js';
import { taskStateWord } from '../facts/task.js';
import { containerOf } from '../facts/task-detail.js';
import type { TerminalSize } from '../web/protocol.js';
import type { TabWorld } from './live-part.js';
import { untilLoaded } from './task-parts.js';

export interface ShellRequest extends TerminalSize {
  readonly id: number;
  /** Row key of the task. */
  readonly task: string;
}

export interface ShellEnd {
  readonly status: number | null;
  readonly note: string;
}

interface Place {
  readonly agent: AgentPlace;
  readonly containerId: mesos.ContainerID;
}

const VARIABLES = { TERM: 'xterm-256color', LC_CTYPE: 'C.UTF-8' };

export class TaskShell {
  readonly #over = new AbortController();
  readonly #world: TabWorld;
  readonly #task: string;
  #size: TerminalSize;
  #input: SessionInput | undefined;

  constructor(world: TabWorld, { task, columns, rows }: ShellRequest) {
    this.#world = world;
    this.#task = task;
    this.#size = { columns, rows };
  }

  /** Runs the shell and resolves to its exit status. Never rejects. Waits for `show` before reading more output. */
  async run(show: (text: string) => Promise<void>): Promise<ShellEnd> {
    try {
      const place = await this.#find();
      const agent = reachAgent(this.#world.client, place.agent);
      const output = await openOutput(agent, this.#launch(place.containerId), this.#over.signal);
      this.#input = new SessionInput(agent, place.containerId);
      const decoder = new TextDecoder();
      for await (const { data } of output) await show(decoder.decode(data, { stream: true }));
      return { status: await this.#status(place), note: '' };
    } catch (error) {
      return { status: null, note: this.#over.signal.aborted ? 'closed' : failureText(error) };
    } finally {
      this.#input?.close();
    }
  }

  type(text: string): void {
    void this.#input?.write(new TextEncoder().encode(text));
  }

  resize(size: TerminalSize): void {
    this.#size = size;
    this.#input?.resize(size.rows, size.columns);
  }

  /** Closes the session, which makes the agent kill the shell. */
  close(): void {
    this.#over.abort();
  }

  /** Locates the task's agent and picks a nested container ID. Throws REFUSED if the task is not running. */
  async #find(): Promise<Place> {
    const { signal } = this.#over;
    await untilLoaded(this.#world, this.#task, signal);
    const { client, model } = this.#world;
    const row = model.tables.tasks.get(this.#task);
    const match = await findThing(client, { table: 'tasks', key: this.#task }, signal);
    const parent = containerOf(match);
    if (row === undefined || parent === undefined || isTerminal(row.task.state))
      throw new MesoError('REFUSED', `the task does not run: it is ${taskStateWord(match.task?.state ?? 'gone')}`);
    return { agent: findSandbox(model, row).agent, containerId: { value: randomUuid(), parent } };
  }

  #launch(containerId: mesos.ContainerID) {
    const variables = Object.entries(VARIABLES).map(([name, value]) => ({ name, value }));
    const command = { shell: false, value: 'sh', arguments: ['sh'], environment: { variables } };
    const container = { type: 'MESOS' as const, tty_info: { window_size: this.#size } };
    return {
      type: 'LAUNCH_NESTED_CONTAINER_SESSION' as const,
      launch_nested_container_session: { container_id: containerId, command, container },
    };
  }

  /** Returns the shell's exit code (128 + N for signal N), or null if the agent no longer has it. */
  async #status({ agent, containerId }: Place): Promise<number | null> {
    const client = this.#world.connect(agent);
    try {
      const call = { type: 'WAIT_CONTAINER' as const, wait_container: { container_id: containerId } };
      const status = (await client.call(call, this.#over.signal)).wait_container?.exit_status;
      if (status === undefined) return null;
      return (status & 0x7f) === 0 ? status >> 8 : 128 + (status & 0x7f);
    } finally {
      client.close();
    }
  }
}
