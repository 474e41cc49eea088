/**
 * Nomad servers and one client that runs real processes with `raw_exec`, all with their state on disk. They run as
 * `nobody` on fixed ports, so the caller must have called `enterNetworkNamespace`. Written for Nomad 1.11.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../src/base/assert.js';
import { installFromConda } from '../../harness/conda.js';
import { StartedProcess, until } from '../../harness/process.mjs';
import { installOnce } from '../builds.js';
import { callJson } from './call-json.js';
import { isInOwnNetworkNamespace } from './network-namespace.js';

const NOBODY = 65_534;
const MHZ_PER_CPU = 1_000;

/** The first server has the default ports. */
const portsOf = (server: number) => ({ http: 4646 + 10 * server, rpc: 4647 + 10 * server, serf: 4648 + 10 * server });

interface Size {
  readonly cpus: number;
  readonly memoryMb: number;
}

/** A job of `count` tasks, each of which runs `command` in a shell. */
interface NomadJob extends Size {
  readonly id: string;
  readonly type: 'batch' | 'service';
  readonly command: string;
  readonly count: number;
}

export class NomadCluster {
  readonly servers: readonly StartedProcess[];
  #client: StartedProcess | undefined;
  readonly #clientStarted: Promise<void>;

  /** Starts the cluster without waiting for it. After `stop`, `sweep(directory)` removes any remaining tasks. */
  constructor(directory: string, capacity: Size, servers = 1) {
    assert(isInOwnNetworkNamespace(), 'Nomad must run in the network namespace of the benchmark');
    chmodSync(directory, 0o755);
    this.servers = Array.from({ length: servers }, (_, at) =>
      startNomad(join(directory, `nomad-server${at}`), serverSettings(at, servers)),
    );
    this.#clientStarted = this.#startClient(directory, capacity);
    // `untilReady` and `stop` report a failure.
    this.#clientStarted.catch(() => undefined);
  }

  /** A client that registers before the server has its signing key is rejected, and retries only after 15 to 30 s. */
  async #startClient(directory: string, capacity: Size): Promise<void> {
    const hasKey = async () => (await this.call<{ keys: object[] }>('GET', '/.well-known/jwks.json')).keys.length > 0;
    await until('Nomad has a signing key', () => hasKey().catch(() => false), {
      pollMs: 25,
      explain: () => this.logs(),
    });
    this.#client = startNomad(join(directory, 'nomad-client'), clientSettings(capacity, this.servers.length));
  }

  /** Resolves once the client can run tasks. */
  async untilReady(): Promise<void> {
    await this.#clientStarted;
    const isReady = async () => (await this.call<{ Status: string }[]>('GET', '/v1/nodes'))[0]?.Status === 'ready';
    await until('the Nomad client is ready', () => isReady().catch(() => false), { explain: () => this.logs() });
  }

  call<Result>(method: string, route: string, body?: object): Promise<Result> {
    return callJson(method, `${urlOf(0)}${route}`, body);
  }

  /** Resolves with the leader's index in `servers`. */
  async findLeader(): Promise<number> {
    const address = await this.call<string>('GET', '/v1/status/leader');
    return this.servers.findIndex((_, at) => address.endsWith(`:${portsOf(at).rpc}`));
  }

  /** Submitting a job again changes nothing. */
  async submit(
    { command, count, cpus, id, memoryMb, type }: NomadJob,
    server = 0,
    signal?: AbortSignal,
  ): Promise<void> {
    const task = {
      Name: 'task',
      Driver: 'raw_exec',
      Config: { command: '/bin/sh', args: ['-c', command] },
      LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
      Resources: { CPU: Math.round(cpus * MHZ_PER_CPU), MemoryMB: memoryMb },
    };
    const group = { Name: 'group', Count: count, EphemeralDisk: { SizeMB: 10 }, Tasks: [task] };
    await callJson('POST', `${urlOf(server)}/v1/jobs`, { Job: { ID: id, Type: type, TaskGroups: [group] } }, signal);
  }

  logs(): string {
    return [this.servers, this.#client ?? []]
      .flat()
      .map((one) => `--- ${one.name}, last output:\n${one.log()}`)
      .join('\n');
  }

  async stop(): Promise<void> {
    try {
      await this.#clientStarted;
      await this.#client?.end('SIGINT');
    } finally {
      await Promise.all(this.servers.map((server) => server.end('SIGINT')));
    }
  }
}

function urlOf(server: number): string {
  return `http://127.0.0.1:${portsOf(server).http}`;
}

function addressesOf(servers: number, port: 'rpc' | 'serf'): string {
  return JSON.stringify(Array.from({ length: servers }, (_, at) => `127.0.0.1:${portsOf(at)[port]}`));
}

/** Returns the settings that keep a Nomad process on loopback, with its state below `directory`. */
function localNomadSettings(directory: string): string {
  return `
    data_dir  = "${join(directory, 'nomad')}"
    bind_addr = "127.0.0.1"
    advertise {
      http = "127.0.0.1"
      rpc  = "127.0.0.1"
      serf = "127.0.0.1"
    }
    disable_update_check = true
    reporting {
      license { enabled = false }
    }
    vault { enabled = false }
    # The Docker plugin connects to its engine even if the driver is not allowed. This socket does not exist.
    plugin "docker" {
      config { endpoint = "unix://${join(directory, 'no-docker')}" }
    }
    consul {
      # Nomad always requests Consul's version, so it gets a socket that does not exist.
      address          = "unix://${join(directory, 'no-consul')}"
      auto_advertise   = false
      server_auto_join = false
      client_auto_join = false
    }
  `;
}

function serverSettings(at: number, servers: number): string {
  const { http, rpc, serf } = portsOf(at);
  const joining = `server_join {\n retry_join = ${addressesOf(servers, 'serf')}\n retry_interval = "1s"\n}`;
  return `
    name = "server${at}"
    ports {
      http = ${http}
      rpc  = ${rpc}
      serf = ${serf}
    }
    server {
      enabled          = true
      bootstrap_expect = ${servers}
      ${servers > 1 ? joining : ''}
    }
  `;
}

function clientSettings({ cpus, memoryMb }: Size, servers: number): string {
  return `
    ports { http = 5656 }
    client {
      enabled           = true
      servers           = ${addressesOf(servers, 'rpc')}
      network_interface = "lo"
      cpu_total_compute = ${cpus * MHZ_PER_CPU}
      memory_total_mb   = ${memoryMb}
      # Above the default of 50, each new task would first wait for a garbage collection.
      gc_max_allocs = 100000
      options = {
        "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
        "driver.allowlist"     = "raw_exec"
      }
    }
    plugin "raw_exec" {
      config { enabled = true }
    }
  `;
}

/** The process inherits only PATH, because Nomad reads addresses and credentials from the environment. */
function startNomad(home: string, settings: string): StartedProcess {
  mkdirSync(home);
  chownSync(home, NOBODY, NOBODY);
  const path = join(home, 'nomad.hcl');
  writeFileSync(path, localNomadSettings(home) + settings);
  return new StartedProcess({
    name: home,
    logPath: `${home}.log`,
    command: 'setpriv',
    args: [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', 'nomad', 'agent', '-config', path],
    env: { PATH: process.env.PATH, HOME: home, TMPDIR: home, DOCKER_HOST: `unix://${join(home, 'no-docker')}` },
    cwd: home,
  });
}

/** Puts Nomad from conda-forge into PATH, and resolves with its name and version. It is copied, because `nobody` may be unable to read the cache. */
export async function installNomad(): Promise<string> {
  const bin = await installOnce('nomad', async (directory) =>
    copyFileSync(join(await installFromConda('nomad', '1.11'), 'nomad'), join(directory, 'nomad')),
  );
  process.env.PATH = `${bin}:${process.env.PATH}`;
  return `Nomad ${/\d+(\.\d+)+/.exec(execFileSync('nomad', ['--version'], { encoding: 'utf8' }))?.[0]}`;
}
