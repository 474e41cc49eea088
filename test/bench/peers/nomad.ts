/**
 * One Nomad server and one client that runs real processes with `raw_exec`, both with their state on disk. They run as
 * `nobody` on their default ports, so the caller must have called `enterNetworkNamespace`. Written for Nomad 1.11.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../src/base/assert.js';
import { StartedProcess, until } from '../../harness/process.mjs';
import { callJson } from './call-json.js';
import { isInOwnNetworkNamespace } from './network-namespace.js';

const NOBODY = 65_534;
const MHZ_PER_CPU = 1_000;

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
  readonly #server: StartedProcess;
  #client: StartedProcess | undefined;
  readonly #clientStarted: Promise<void>;

  /** Starts the cluster without waiting for it. After `stop`, `sweep(directory)` removes any remaining tasks. */
  constructor(directory: string, capacity: Size) {
    assert(isInOwnNetworkNamespace(), 'Nomad must run in the network namespace of the benchmark');
    chmodSync(directory, 0o755);
    this.#server = startNomad(join(directory, 'nomad-server'), 'server {\n enabled = true\n bootstrap_expect = 1\n}');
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
    this.#client = startNomad(join(directory, 'nomad-client'), clientSettings(capacity));
  }

  /** Resolves once the client can run tasks. */
  async untilReady(): Promise<void> {
    await this.#clientStarted;
    const isReady = async () => (await this.call<{ Status: string }[]>('GET', '/v1/nodes'))[0]?.Status === 'ready';
    await until('the Nomad client is ready', () => isReady().catch(() => false), { explain: () => this.logs() });
  }

  call<Result>(method: string, route: string, body?: object): Promise<Result> {
    return callJson(method, `http://127.0.0.1:4646${route}`, body);
  }

  async submit({ command, count, cpus, id, memoryMb, type }: NomadJob): Promise<void> {
    const task = {
      Name: 'task',
      Driver: 'raw_exec',
      Config: { command: '/bin/sh', args: ['-c', command] },
      LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
      Resources: { CPU: Math.round(cpus * MHZ_PER_CPU), MemoryMB: memoryMb },
    };
    const group = { Name: 'group', Count: count, EphemeralDisk: { SizeMB: 10 }, Tasks: [task] };
    await this.call('POST', '/v1/jobs', { Job: { ID: id, Type: type, TaskGroups: [group] } });
  }

  logs(): string {
    return [this.#server, this.#client ?? []]
      .flat()
      .map((one) => `--- ${one.name}, last output:\n${one.log()}`)
      .join('\n');
  }

  async stop(): Promise<void> {
    try {
      await this.#clientStarted;
      await this.#client?.end('SIGINT');
    } finally {
      await this.#server.end('SIGINT');
    }
  }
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

function clientSettings({ cpus, memoryMb }: Size): string {
  return `
    ports { http = 5656 }
    client {
      enabled           = true
      servers           = ["127.0.0.1:4647"]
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

/** Returns the first line of `program --version`. Throws if the program is missing. */
export function versionOf(program: string): string {
  const { error, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (error === undefined) return stdout.split('\n')[0] ?? '';
  throw new Error(
    `cannot run ${program} (${error.message}). To get it: micromamba create -p FOLDER -c conda-forge ${program}; ` +
      'then put FOLDER/bin in PATH',
  );
}
