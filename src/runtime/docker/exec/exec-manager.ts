/**
 * Tracks the exec processes of interactive sessions and checks in Docker containers. They are killed on agent shutdown.
 */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { SIGKILL } from '../../../base/signals.js';
import type { ContainerCheckpoint, ContainerizerEvents, ContainerProcess, ContainerSpec } from '../../containerizer.js';
import type { ContainerStreams } from '../../streams/container-streams.js';
import type { ContainerIdAndInitPid } from '../container-init.js';
import { buildDockerContainerCheckpoint } from '../engine-checkpoint.js';
import { DockerExec, type ExecOptions } from './exec.js';
import { execMarkerEnvEntry, signalMarkedProcesses } from './marked-processes.js';

export interface DockerExecManagerOptions extends ExecOptions {
  readonly events: ContainerizerEvents;
}

export class DockerExecManager {
  readonly #options: DockerExecManagerOptions;
  readonly #execs = new Map<string, DockerExec>();

  constructor(options: DockerExecManagerOptions) {
    this.#options = options;
  }

  has(containerId: string): boolean {
    return this.#execs.has(containerId);
  }

  /** Starts an exec process in `container`. See `Containerizer.launch`. */
  async launch(
    spec: ContainerSpec & { readonly joins: string },
    container: ContainerIdAndInitPid,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    const { containerId } = spec;
    const refuse = (why: string, cause?: unknown) =>
      new MesoError('LAUNCH_FAILED', why, { cause, details: { containerId } });
    if (this.has(containerId)) throw refuse(`the container ${containerId} already exists`);
    const exec = new DockerExec(spec, container, this.#options);
    // Exec processes are not recovered after an agent restart.
    const checkpoint = buildDockerContainerCheckpoint(spec);
    this.#execs.set(containerId, exec);
    try {
      await exec.run(() => starting(checkpoint));
    } catch (error) {
      this.#execs.delete(containerId);
      throw refuse(getErrorMessage(error), error);
    }
    void exec.ended.then((termination) => {
      this.#execs.delete(containerId);
      return this.#options.events.onTerminated(termination);
    });
    return { containerId, pid: 0, checkpoint };
  }

  /** Attaches to an exec process's streams. Throws NOT_FOUND if it is not running. */
  attach(containerId: string): ContainerStreams {
    const exec = this.#execs.get(containerId);
    if (exec === undefined) throw new MesoError('NOT_FOUND', `the container ${containerId} is not running`);
    return exec.attach();
  }

  /** Signals an exec process. Unknown ids are ignored. */
  async signal(containerId: string, signalNumber: number): Promise<void> {
    await this.#execs.get(containerId)?.signal(signalNumber);
  }

  /**
   * Kills exec processes left from before an agent restart. `hosts` holds the running containers by Mesos container id.
   */
  async killOrphans(hosts: ReadonlyMap<string, ContainerIdAndInitPid>): Promise<void> {
    if (hosts.size > 0)
      await signalMarkedProcesses(
        [...hosts.values()],
        Array.from(hosts.keys(), (hostId) => execMarkerEnvEntry(hostId, '')),
        SIGKILL,
      );
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#execs.values()].map((exec) => exec.kill()));
  }
}
