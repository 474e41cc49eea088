/**
 * Connects to 127.0.0.1 inside a Docker container's network namespace, because a server may listen only there and a
 * firewall may block its other addresses. A helper process in the namespace, started on first use, makes the
 * connections.
 */
import { once } from 'node:events';
import { mkdir, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Duplex, Readable } from 'node:stream';
import type { PortTarget } from '../../containerizer.js';
import { describeErrno } from '../../launcher/failure.js';
import { PortConnection } from '../../network/port-connection.js';
import { type ChildProcess, startProcess } from '../../process/start-process.js';
import { getSupervisorPath } from '../../supervisor-path.js';
import type { ContainerIdAndInitPid } from '../container-init.js';

interface PortHelper {
  /** Pid of the container's init process. An external restart changes it and the network namespace. */
  readonly pid: number;
  /** The helper process in that namespace. */
  readonly process: Promise<ChildProcess>;
}

export class ContainerPortConnector {
  /** Helper processes by Docker container id. */
  readonly #helpers = new Map<string, PortHelper>();

  /** `directory` must be accessible only to the agent. */
  constructor(private readonly directory: string) {}

  /** Connects to an address in the container's network. See `Containerizer.dial`. */
  dial(container: ContainerIdAndInitPid, address: PortTarget): Duplex {
    return new PortConnection(
      this.#ensureHelper(container).process.then(() => this.#directoryOf(container)),
      address,
    );
  }

  /** Removes files left from before an agent restart. Call it before the first connection. */
  async clear(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }

  /** Stops the helper of an exited container, which would otherwise keep the network namespace alive. */
  async forget(containerId: string): Promise<void> {
    const helper = this.#helpers.get(containerId);
    if (helper === undefined) return;
    this.#helpers.delete(containerId);
    await helper.process.then(({ stdin }) => stdin?.end()).catch(() => undefined);
    await rm(this.#directoryOf({ id: containerId, pid: helper.pid }), { recursive: true, force: true });
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#helpers.keys()].map((containerId) => this.forget(containerId)));
  }

  #ensureHelper(container: ContainerIdAndInitPid): PortHelper {
    const { id, pid } = container;
    const known = this.#helpers.get(id);
    if (known?.pid === pid) return known;
    void this.forget(id);
    const helper = { pid, process: this.#open(container) };
    this.#helpers.set(id, helper);
    return helper;
  }

  #directoryOf({ id, pid }: ContainerIdAndInitPid): string {
    return join(this.directory, `${id}.${pid}`);
  }

  async #open(container: ContainerIdAndInitPid): Promise<ChildProcess> {
    const { id, pid } = container;
    const lose = () => void (this.#helpers.get(id)?.pid === pid && this.#helpers.delete(id));
    try {
      const directory = this.#directoryOf(container);
      await mkdir(directory, { recursive: true, mode: 0o700 });
      const args = ['--reach', String(pid), id, directory];
      const child = startProcess(getSupervisorPath(), args, { stdio: ['pipe', 'pipe', 'ignore'], environment: {} });
      child.stdin?.on('error', () => undefined);
      child.once('exit', lose);
      const gone = once(child, 'close').then(() => {
        throw new Error('mesoctl-supervisor --reach exited unexpectedly');
      });
      const errno = Number(await Promise.race([once(child.stdout as Readable, 'data'), gone]));
      if (errno !== 0) throw new Error(`cannot enter the container's network namespace: ${describeErrno(errno)}`);
      // The helper exits with the agent and must not keep the event loop alive.
      for (const held of [child, child.stdin, child.stdout]) (held as Socket | null)?.unref();
      return child;
    } catch (error) {
      lose();
      throw error;
    }
  }
}
