/** A cluster beside Docker itself: engine, daemons and commands live in a network of their own, which no test shares with this machine. */
import { startDocker } from '../contract/docker/engines.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import type { DockerEngine } from '../harness/docker-engine.js';
import type { FakeHost, Ran } from '../harness/fake-host.js';
import { mesoctlPath } from '../harness/process.mjs';

type Docker = Awaited<ReturnType<typeof startDocker>>;

export class DockerCluster {
  readonly cluster: Cluster;
  readonly engine: DockerEngine;
  readonly host: FakeHost;
  readonly #close: Docker['close'];

  private constructor({ close, docker, host }: Docker, cluster: Cluster) {
    this.cluster = cluster;
    this.engine = docker;
    this.host = host;
    this.#close = close;
  }

  /** It has no agent yet. `args`: for dockerd. */
  static async start(...args: readonly string[]): Promise<DockerCluster> {
    const docker = await startDocker(...args);
    return new DockerCluster(docker, await startCluster({ agents: 0, master: { launcher: docker.host.launcher } }));
  }

  /** One that finds the engine. */
  async addAgent(containerizers: string, resources?: string): Promise<void> {
    const args = ['--containerizers', containerizers, '--docker-socket', this.engine.socketPath];
    await this.cluster.addAgent({ launcher: this.host.launcher, args, ...(resources && { resources }) });
  }

  /** For node: a command about this cluster. */
  words(noun: string, verb: string, ...more: readonly string[]): readonly string[] {
    return [mesoctlPath, noun, verb, '--master', this.cluster.master.address, ...more];
  }

  mesoctl(...words: Parameters<DockerCluster['words']>): Ran {
    return this.host.try(process.execPath, this.words(...words));
  }

  async stop(): Promise<void> {
    await this.cluster.stop();
    await this.#close();
  }
}
