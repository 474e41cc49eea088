/** A cluster with a real Docker Engine. Docker, the daemons and the CLI run in a private network namespace. */
import { startDocker } from '../contract/docker/engines.js';
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import type { DockerEngine } from '../harness/docker-engine.js';
import type { FakeHost, HostCommandResult } from '../harness/fake-host.js';
import { mesoctlPath } from '../harness/process.mjs';

type Docker = Awaited<ReturnType<typeof startDocker>>;

export class DockerCluster {
  readonly cluster: Cluster;
  readonly engine: DockerEngine;
  readonly host: FakeHost;
  readonly #close: Docker['close'];
  readonly #commands: CommandHost;

  private constructor({ close, docker, host }: Docker, cluster: Cluster) {
    this.cluster = cluster;
    this.engine = docker;
    this.host = host;
    this.#close = close;
    this.#commands = new CommandHost({ node: [...host.launcher, process.execPath] });
  }

  /** Starts Docker and a master, but no agent. `args` are passed to dockerd. */
  static async start(...args: readonly string[]): Promise<DockerCluster> {
    const docker = await startDocker(...args);
    try {
      const master = { launcher: docker.host.launcher, args: ['--allocation-interval', '100ms'] };
      return new DockerCluster(docker, await startCluster({ agents: 0, master }));
    } catch (error) {
      await docker.close();
      throw error;
    }
  }

  /** Adds an agent that is connected to this Docker Engine. */
  async addAgent(containerizers: string, resources?: string, flags: readonly string[] = []): Promise<void> {
    const args = ['--containerizers', containerizers, '--docker-socket', this.engine.socketPath, ...flags];
    await this.cluster.addAgent({ launcher: this.host.launcher, args, ...(resources && { resources }) });
  }

  /** Returns the Node arguments that run a CLI command against this cluster. */
  words(noun: string, verb: string, ...more: readonly string[]): readonly string[] {
    return [mesoctlPath, noun, verb, '--master', this.cluster.master.address, ...more];
  }

  mesoctl(...words: Parameters<DockerCluster['words']>): HostCommandResult {
    return this.host.try(process.execPath, this.words(...words));
  }

  /** Runs a command in a shared process, which is much cheaper than `mesoctl`. */
  run(...words: Parameters<DockerCluster['words']>): Promise<CliResult> {
    return this.#commands.run(this.words(...words).slice(1));
  }

  async stop(): Promise<void> {
    try {
      await this.#commands.stop();
      await this.cluster.stop();
    } finally {
      await this.#close();
    }
  }
}
