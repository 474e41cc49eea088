/** Answers the scheduler's HTTP checks. A task listens on its port, at its agent's loopback address, while it runs. */
import { createServer, type Server, type Socket } from 'node:net';
import type { EmulatedTask } from '../../../src/daemon/emulator/emulated-agent.js';

const RESPONSE = Buffer.from('HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n');

export class HealthResponder {
  probes = 0;
  readonly #servers = new Map<EmulatedTask, Server>();

  constructor(private readonly onFailed: (error: Error) => void) {}

  onTaskState(task: EmulatedTask): void {
    if (task.fields.health_check !== undefined) return;
    this.#servers.get(task)?.close();
    this.#servers.delete(task);
    const host = task.agent.machine?.address;
    const port = task.fields.resources?.find(({ name }) => name === 'ports')?.ranges?.range?.[0]?.begin;
    if (task.state !== 'TASK_RUNNING' || host === undefined || port === undefined) return;
    this.#servers.set(task, createServer(this.#answer).on('error', this.onFailed).listen(Number(port), host));
  }

  readonly #answer = (socket: Socket): void => {
    this.probes += 1;
    socket.on('error', () => socket.destroy()).once('data', () => socket.write(RESPONSE, () => socket.destroy()));
  };
}
