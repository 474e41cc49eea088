/** Access to a running Docker container: exec processes, standard streams and ports. */
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import { dial } from '../../net/dial.js';
import type {
  ContainerCheckpoint,
  ContainerizerEvents,
  ContainerProcess,
  ContainerSpec,
  PortTarget,
} from '../containerizer.js';
import type { ContainerStreams } from '../streams/container-streams.js';
import type { ContainerIdAndInitPid } from './container-init.js';
import type { DockerEngine, EngineContainer } from './engine/engine.js';
import { DockerExecManager } from './exec/exec-manager.js';
import { ContainerPortConnector } from './ports/container-ports.js';
import { TaskStreams } from './streams/task-streams.js';

export interface ContainerAccessOptions {
  readonly engine: DockerEngine;
  readonly recordDir: string;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  readonly events: ContainerizerEvents;
  readonly clock: Clock;
}

/** The last inspection result of a container. Undefined if its state is unknown. */
type InspectedContainer = EngineContainer | undefined;

export class ContainerAccess {
  readonly #engine: DockerEngine;
  readonly #execs: DockerExecManager;
  readonly #ports: ContainerPortConnector;
  /** Streams of attachable tasks, by container name. */
  readonly #streams = new Map<string, Promise<TaskStreams>>();

  constructor({ maxLogFiles, maxLogSizeBytes, recordDir, ...options }: ContainerAccessOptions) {
    this.#engine = options.engine;
    this.#execs = new DockerExecManager({ ...options, maxBytes: maxLogSizeBytes, oldFiles: maxLogFiles });
    this.#ports = new ContainerPortConnector(join(recordDir, 'ports'));
  }

  /** Whether the id belongs to an exec process. */
  has(containerId: string): boolean {
    return this.#execs.has(containerId);
  }

  /** Starts an exec process in the container `host`. */
  launch(
    spec: ContainerSpec & { readonly joins: string },
    host: InspectedContainer,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    if (host?.State.Running !== true)
      throw new MesoError(
        'LAUNCH_FAILED',
        `the container ${spec.joins} is not running, or the Docker daemon is unavailable`,
      );
    return this.#execs.launch(spec, initOf(host), starting);
  }

  /** Signals an exec process. */
  signal(containerId: string, signalNumber: number): Promise<void> {
    return this.#execs.signal(containerId, signalNumber);
  }

  /** Attaches to a task before it starts, so that no output is lost. Throws Docker's errors. */
  async openStreams(name: string, { terminal }: NonNullable<ContainerSpec['streams']>): Promise<void> {
    await this.#findStreams(name, terminal !== undefined);
  }

  /** Sets the initial terminal size after the task has started. */
  async resize(name: string, { terminal }: NonNullable<ContainerSpec['streams']>): Promise<void> {
    if (terminal !== undefined) (await this.#streams.get(name))?.resize(terminal);
  }

  /** Recovers after an agent restart and kills leftover exec processes. `hosts` holds the running containers by id. */
  async recover(hosts: ReadonlyMap<string, EngineContainer>): Promise<void> {
    const inits = new Map(Array.from(hosts, ([containerId, inspected]) => [containerId, initOf(inspected)]));
    const terminals = [...hosts.values()].filter(({ Config }) => Config.Tty);
    await Promise.allSettled([
      this.#ports.clear(),
      this.#execs.killOrphans(inits),
      ...terminals.map(({ Name }) => this.#findStreams(Name.slice(1), true)),
    ]);
  }

  /** Returns the streams of an exec process, or of the task in `inspected`. Throws NOT_FOUND. */
  async attach(containerId: string, inspected: InspectedContainer): Promise<ContainerStreams> {
    if (this.has(containerId)) return this.#execs.attach(containerId);
    if (inspected?.Config.OpenStdin !== true)
      throw new MesoError('NOT_FOUND', `the container ${containerId} has no streams to attach to`);
    return (await this.#findStreams(inspected.Name.slice(1), inspected.Config.Tty)).attach();
  }

  /** Connects to an address in the container's network. See `Containerizer.dial`. */
  dial(inspected: EngineContainer, address: PortTarget): Duplex {
    const { HostConfig, NetworkSettings } = inspected;
    if (HostConfig.NetworkMode === 'host') return dial(address);
    const own = Object.values(NetworkSettings.Networks ?? {}).find(({ IPAddress }) => IPAddress)?.IPAddress;
    // Only root can enter the network namespace. The container's IP address at least reaches servers that listen on all
    // addresses.
    if (process.geteuid?.() !== 0 && own !== undefined) return dial({ host: own, port: address.port });
    return this.#ports.dial(initOf(inspected), address);
  }

  /** Releases the streams and port connections of a container that has exited. */
  async leave(name: string, inspected: InspectedContainer): Promise<void> {
    const streams = this.#streams.get(name);
    this.#streams.delete(name);
    if (inspected !== undefined) await this.#ports.forget(inspected.Id);
    (await streams)?.finish();
  }

  /** Closes all connections and kills exec processes. Tasks keep running. */
  async close(): Promise<void> {
    const left = Array.from(this.#streams.values(), async (streams) => (await streams).close());
    await Promise.allSettled([...left, this.#execs.close(), this.#ports.close()]);
  }

  #findStreams(name: string, hasTerminal: boolean): Promise<TaskStreams> {
    const streams = this.#streams.get(name) ?? TaskStreams.open(this.#engine, name, { hasTerminal });
    this.#streams.set(name, streams);
    streams.catch(() => this.#streams.delete(name));
    return streams;
  }
}

function initOf({ Id: id, State: { Pid: pid } }: EngineContainer): ContainerIdAndInitPid {
  return { id, pid };
}
