/**
 * Simulates a libmesos executor in two parts. A script in the container writes its environment to the sandbox and
 * waits. The test uses that environment to talk to the agent.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as internal from '../../src/wire/gen/internal.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { LibprocessPeer } from '../harness/libprocess-peer.js';
import { until } from '../harness/process.mjs';

/** The last command of the container's script: saves the environment and waits for a `stop` file. */
export const STAND_IN = 'env >env.new && mv env.new env && until [ -e stop ]; do sleep 0.1; done';

export class ReplayedExecutor {
  private constructor(
    readonly peer: LibprocessPeer,
    readonly environment: Readonly<Record<string, string>>,
  ) {}

  /** Waits for the script in `sandbox` to save its environment, then registers with the agent. */
  static async register(sandbox: string): Promise<ReplayedExecutor> {
    const path = join(sandbox, 'env');
    await until('the program of the executor runs', () => existsSync(path));
    const variables = [...readFileSync(path, 'utf8').matchAll(/^(\w+)=(.*)$/gm)].map((found) => found.slice(1));
    const executor = new ReplayedExecutor(
      await LibprocessPeer.start({ id: 'executor(1)' }),
      Object.fromEntries(variables),
    );
    executor.peer.send(executor.#variable('MESOS_SLAVE_PID'), internal.RegisterExecutorMessage, executor.#ids);
    await executor.peer.next(internal.ExecutorRegisteredMessage);
    return executor;
  }

  async task(): Promise<mesos.TaskInfo> {
    return (await this.peer.next(internal.RunTaskMessage)).task;
  }

  /**
   * Sends a status update and waits for its acknowledgement. Both replayed executors set only the task and state;
   * libmesos adds the rest.
   */
  async update({ task_id }: mesos.TaskInfo, state: mesos.TaskState): Promise<void> {
    const slave_id = { value: this.#variable('MESOS_SLAVE_ID') };
    const stamp = { timestamp: Date.now() / 1000, uuid: randomBytes(16) };
    const update = { ...this.#ids, ...stamp, slave_id, status: { ...stamp, task_id, state, agent_id: slave_id } };
    this.peer.send(this.#variable('MESOS_SLAVE_PID'), internal.StatusUpdateMessage, { update, pid: this.peer.pid });
    await this.peer.next(internal.StatusUpdateAcknowledgementMessage, ({ uuid }) => stamp.uuid.equals(uuid));
  }

  /** Waits for the kill request, reports TASK_KILLED, and makes the script exit with 0. */
  async obeyKill(task: mesos.TaskInfo): Promise<void> {
    await this.peer.next(internal.KillTaskMessage, ({ task_id }) => task_id.value === task.task_id.value);
    await this.update(task, 'TASK_KILLED');
    writeFileSync(join(this.#variable('MESOS_DIRECTORY'), 'stop'), '');
    await this.peer.close();
  }

  get #ids() {
    return {
      framework_id: { value: this.#variable('MESOS_FRAMEWORK_ID') },
      executor_id: { value: this.#variable('MESOS_EXECUTOR_ID') },
    };
  }

  #variable(name: string): string {
    const value = this.environment[name];
    if (value === undefined) throw new Error(`libmesos ends without ${name}`);
    return value;
  }
}
