/**
 * The cluster on which compute engines run: a secured master, and agents with 2 CPUs on hosts of their own. The engine's
 * driver runs on the host of the test. MEMBER operates the team TEAM, and VIEWER can only view it.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createUserEnvironment } from '../clients/dev-cluster.js';
import { savedFiles } from '../contract/images/saved-image.js';
import { CLIENTS } from '../failover/network.js';
import { TEST_CACHE } from '../harness/conda.js';
import { directory, symlink } from '../images/layers.js';
import { MASTERS, PORTS, type User } from '../multihost/cluster.js';
import { TeamCluster } from '../multihost/team-cluster.js';
import { tar } from '../unit/fetcher/archives.js';

export const TEAM = 'data';
export const MEMBER = 'dana';
export const VIEWER = 'vic';
export const AGENT_CPUS = 2;

const IMAGE = 'engine:1';

export interface RunSummary {
  readonly id: string;
  readonly job: string;
  readonly state: string;
}

export class EngineCluster extends TeamCluster {
  /** A read-only mount of TEST_CACHE, which may be in a home directory that the team's user cannot enter. */
  readonly #cache = mkdtempSync(join(tmpdir(), 'mesoctl-cache-'));
  readonly #hostPaths = [
    ...['/usr', this.#cache],
    ...readdirSync('/etc').flatMap((name) => (/^(alternatives$|java-)/.test(name) ? [`/etc/${name}`] : [])),
  ];

  /** The keys of a job for an almost empty image, which gets Python, Java and the test cache from volumes. */
  readonly imageKeys = {
    image: IMAGE,
    volumes: Object.fromEntries(this.#hostPaths.map((host) => [host, { host, read_only: true }])),
  };

  /** A directory that every user can write to, like a shared file system. An image needs a volume for it. */
  readonly sharedDir = this.path('shared');
  readonly clientIp = this.network.ipOf(CLIENTS);
  readonly #userEnv = createUserEnvironment(this.path('home'));

  constructor(agents = 2) {
    super({ masters: 1, agents: Array.from({ length: agents }, (_, i) => `a${i + 1}`) });
    mkdirSync(TEST_CACHE, { recursive: true });
    // The mount is private to this process and its children.
    execFileSync('mount', ['--bind', '-o', 'ro', TEST_CACHE, this.#cache]);
    mkdirSync(this.sharedDir);
    chmodSync(this.sharedDir, 0o777);
  }

  override async start(agentArgs: readonly string[] = [], masterArgs: readonly string[] = []): Promise<void> {
    await super.start(['--resources', `cpus:${AGENT_CPUS};mem:4096;disk:4096`, ...agentArgs], masterArgs);
    writeFileSync(this.path('images', `${IMAGE}.tar`), buildImage());
    await this.addTeam(TEAM, MEMBER);
  }

  override async stop(): Promise<void> {
    await super.stop();
    execFileSync('umount', ['--lazy', this.#cache]);
    rmdirSync(this.#cache);
  }

  /** Creates a team that may run engines, and logs in its members. */
  async addTeam(name: string, ...members: readonly User[]): Promise<void> {
    const paths = [...this.#hostPaths.map((path) => ({ path })), { path: this.sharedDir, writable: true }];
    const policy = { networks: ['host'], without_image: true, host_paths: paths };
    await this.setTeam(name, { members: { operate: [...members], view: [VIEWER] }, policy });
  }

  /** Translates a path below TEST_CACHE to one that tasks can read, with or without the image. */
  cached(path: string): string {
    return path.replace(TEST_CACHE, this.#cache);
  }

  /** Returns the whole environment of a program that acts as `user`, through a library or `mesoctl` on its PATH. */
  envOf(user: User = MEMBER): NodeJS.ProcessEnv {
    return {
      ...this.#userEnv,
      MESOCTL_MASTER: `${this.network.ipOf(MASTERS[0])}:${PORTS.master}`,
      MESOCTL_CA_FILE: this.caFile,
      MESOCTL_TOKEN_FILE: this.path(user, 'token'),
    };
  }

  /** Reads a path below /mesoctl/v2, and rejects unless the status is 200. */
  async get<T>(path: string, user: User = MEMBER): Promise<T> {
    const { json, status, text } = await this.request(user, this.urlOf(MASTERS[0], 'services', `/mesoctl/v2/${path}`));
    if (status !== 200) throw new Error(`GET ${path} failed with ${status}: ${text}`);
    return json<T>();
  }

  /** Returns the runs that `user` sees as waiting, starting or running. */
  async activeRuns(user: User = MEMBER): Promise<readonly RunSummary[]> {
    const { items } = await this.get<{ items: RunSummary[] }>('runs?limit=500', user);
    return items.filter(({ state }) => ['waiting', 'starting', 'running'].includes(state));
  }

  /** Preempts all of the team's preemptible tasks with an urgent gang that needs every CPU, and waits until it has ended. */
  async preemptAll(): Promise<void> {
    const size = ['--nodes', `${this.agents.length}`, '--cpus', `${AGENT_CPUS}`];
    await this.output(MEMBER, 'job', 'run', 'urgent', ...size, '--priority', '60', '--timeout', '3m', '--', 'true');
  }

  /** Kills the master, restarts it once `whileDown` has resolved, and waits until it schedules again. */
  async withoutMaster(whileDown: () => Promise<unknown>): Promise<void> {
    const master = this.daemon(MASTERS[0]);
    await master.kill();
    try {
      await whileDown();
    } finally {
      await master.restart();
    }
    await this.until('all agents are active', async () => (await this.activeAgents()) === this.agents.length);
    await this.scheduler();
  }
}

function buildImage(): Buffer {
  const layer = tar([
    ...['bin', 'sbin', 'lib', 'lib64'].map((name) => symlink(name, `usr/${name}`)),
    directory('tmp', 0o1777),
    { path: 'etc/passwd', data: 'root:x:0:0::/root:/bin/sh\nengine:x:1000:1000::/tmp:/bin/sh\n' },
  ]);
  const config = { User: 'engine', Env: ['PATH=/usr/bin', `ENGINE_IMAGE=${IMAGE}`] };
  return tar(savedFiles({ [IMAGE]: { layers: [layer], config } }));
}
