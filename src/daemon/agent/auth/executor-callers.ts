/**
 * Identifies the executor behind a connection by the container that the peer process runs in. This lets Mesos executors
 * without TLS or tokens run on a secured agent. The result is cached per connection.
 */
import type { Socket } from 'node:net';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { unmapIpv4 } from '../../../net/ip.js';
import { type CandidateContainer, ContainerCallerResolver } from '../../../runtime/callers/container-callers.js';
import type { ExecutorClaims } from '../../../security/caller.js';
import type { AgentView, ExecutorView } from '../core/model/view.js';

export class ExecutorSocketIdentifier {
  readonly #findView: () => AgentView | undefined;
  readonly #callers: ContainerCallerResolver;
  readonly #known = new WeakMap<Socket, Promise<ExecutorClaims | undefined>>();
  /** The newest connection per remote address and port. Two open connections never share that pair. */
  readonly #newest = new Map<string, Socket>();

  /** `findView` returns undefined while the agent recovers. */
  constructor(findView: () => AgentView | undefined) {
    this.#findView = findView;
    this.#callers = new ContainerCallerResolver({
      running: () => this.#programs().flatMap(containerOf),
      hasPendingLaunches: () => this.#programs().some(({ container }) => container.phase === 'launching'),
    });
  }

  /** Records a connection. Must be called as soon as it is accepted. */
  accept(socket: Socket): void {
    const end = remoteEndpointOf(socket);
    this.#newest.set(end, socket);
    socket.once('close', () => {
      if (this.#newest.get(end) === socket) this.#newest.delete(end);
    });
  }

  /**
   * Resolves to the executor's claims, or undefined if the peer is not an executor. Must not be called during recovery.
   */
  find(socket: Socket): Promise<ExecutorClaims | undefined> {
    return getOrInsert(this.#known, socket, () => this.#find(socket));
  }

  async #find(socket: Socket): Promise<ExecutorClaims | undefined> {
    const { localAddress, localPort, remoteAddress, remotePort } = socket;
    if (localAddress === undefined || remoteAddress === undefined) return undefined;
    const connection = {
      server: { ip: unmapIpv4(localAddress), port: localPort ?? 0 },
      client: { ip: unmapIpv4(remoteAddress), port: remotePort ?? 0 },
    };
    const end = remoteEndpointOf(socket);
    const isOpen = () => !socket.destroyed && this.#newest.get(end) === socket;
    const containerId = await this.#callers.find(connection, isOpen);
    const executor = this.#programs().find(({ container }) => container.id === containerId);
    return (
      executor && {
        frameworkId: executor.frameworkId,
        executorId: executor.executorId,
        containerId: executor.container.id,
      }
    );
  }

  #programs(): readonly ExecutorView[] {
    const frameworks = [...(this.#findView()?.frameworks.values() ?? [])];
    return frameworks.flatMap(({ executors }) =>
      [...executors.values()].filter(({ program }) => program !== undefined),
    );
  }
}

function containerOf({ container: { id, phase, pid } }: ExecutorView): readonly CandidateContainer[] {
  return phase === 'running' && pid !== undefined ? [{ id, pid }] : [];
}

function remoteEndpointOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
