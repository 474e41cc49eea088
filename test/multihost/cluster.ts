/**
 * A secured cluster of one or three masters and three agents, each in its own network namespace, set up with the commands of
 * docs/explanations/security-model.md. The test process is a seventh host. It needs a tier with `hasPrivateNetwork`.
 *
 * - Each agent has the attribute `node:NAME` and the image IMAGE. It was given only the master `joinedAt`.
 * - The agents and the test process resolve names through a dnsmasq on loopback, as in docs/reference/discovery.md.
 * - Every name below `.test` resolves to the test process, where an ingress can run.
 * - The users `ann` (role a), `bob` (role b) and `admin` have logged in at `joinedAt`.
 */
import { execFile, execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { assertPresent } from '../../src/base/assert.js';
import { savedFiles } from '../contract/images/saved-image.js';
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { CLIENTS, Network } from '../failover/network.js';
import { cleanEnvironment, type Daemon } from '../harness/cluster.mjs';
import { mesoctlPath, StartedProcess, until } from '../harness/process.mjs';
import { adminSocketOf, MASTERS, NamespacedCluster } from '../secured/namespaced-cluster.js';
import { tar } from '../unit/fetcher/archives.js';
import type { ReleasedCheckout } from '../upgrade/released.js';
import { type HttpOptions, type HttpResult, sendHttps } from './https.js';

export { MASTERS };
export const AGENTS = ['a1', 'a2', 'a3'] as const;
export const PORTS = { master: 5050, agent: 5051, services: 8080, dns: 8053 } as const;
/** Busybox with all its commands. */
export const IMAGE = 'busybox:1';
/** A name that the hosts' resolver knows and the cluster's DNS does not. */
export const INTRANET = { name: 'intranet.example', ip: '192.0.2.7' } as const;

const RESOLVER_IP = '127.0.0.53';
const ACCOUNTS = {
  admin: ['--level', 'admin'],
  ann: ['--level', 'operate', '--role', 'a'],
  bob: ['--level', 'operate', '--role', 'b'],
} as const;

/** A key of ACCOUNTS, or a name that was passed to `logIn`. */
export type User = string;

interface MultihostOptions {
  /** Three masters cost much more CPU time, so they are for tests of failover and forwarding. */
  readonly masters: 1 | 3;
  /** The names of the agents. The default is AGENTS. */
  readonly agents?: readonly string[];
  /** Each agent runs on the machine of the master with the same position in its list. */
  readonly isColocated?: boolean;
  /** With this file, the daemons follow `site.setClock`. */
  readonly clockFile?: string;
  /** The build of the daemons and commands. The default is this checkout. */
  readonly release?: ReleasedCheckout;
}

export class MultihostCluster {
  readonly masters: readonly string[];
  readonly agents: readonly string[];
  readonly network: Network;
  readonly site: NamespacedCluster;
  /** The master that `token create --join agent` named. */
  joinedAt = '';
  readonly #commands: CommandHost;
  readonly #tokens = new Map<User, string>();

  constructor({ agents = AGENTS, clockFile, isColocated = false, masters, release }: MultihostOptions) {
    this.masters = MASTERS.slice(0, masters);
    this.agents = agents;
    this.network = Network.createAroundTest([...this.masters, ...(isColocated ? [] : agents)]);
    if (isColocated) for (const [index, name] of agents.entries()) this.network.addAlias(name, MASTERS[index] ?? name);
    this.site = new NamespacedCluster(this.network, clockFile);
    this.site.binPath = release?.binPath;
    this.#commands = new CommandHost(release && { root: release.dir });
  }

  /** Call `stop` even if this rejects. */
  async start(agentArgs: readonly string[] = [], masterArgs: readonly string[] = []): Promise<void> {
    // Tasks run as nobody, and their sandboxes are below this directory.
    chmodSync(this.site.scratchDir, 0o755);
    this.#startResolvers();
    await this.#startMasters(masterArgs);
    await this.#startAgents(agentArgs);
    for (const [user, flags] of Object.entries(ACCOUNTS))
      await this.logIn(user, (await this.#asRoot('user', 'create', user, ...flags)).stdout.trim());
    await this.until('all agents are active', async () => (await this.activeAgents()) === this.agents.length);
    await this.scheduler();
  }

  async stop(): Promise<void> {
    await this.#commands.stop();
    await this.site.end();
  }

  /* ---------------------------------------------------------------- acting as a user */

  /** Runs `mesoctl ARGS` with the user's login. */
  run(user: User, args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<CliResult> {
    return this.#commands.run(args, { XDG_CONFIG_HOME: this.path(user), ...env });
  }

  /** Like `run`, but returns stdout and rejects unless the command succeeds. */
  async output(user: User, ...args: readonly string[]): Promise<string> {
    return this.#succeeded(args, await this.run(user, args)).stdout;
  }

  /** Runs a shell command line in which `mesoctl` has the user's login. Returns stdout and stderr, and rejects unless it succeeds. */
  async shell(user: User, line: string, binPath = mesoctlPath): Promise<string> {
    const script = `mesoctl() { "${process.execPath}" "${binPath}" "$@"; }; ${line}`;
    const env = cleanEnvironment({ XDG_CONFIG_HOME: this.path(user) });
    const { stderr, stdout } = await promisify(execFile)('bash', ['-o', 'pipefail', '-c', script], { env });
    return stdout + stderr;
  }

  /** Deploys an app or job definition and waits until it is ready. */
  deploy(user: User, definition: object, ...flags: readonly string[]): Promise<string> {
    const file = this.path(user, `${crypto.randomUUID()}.json`);
    writeFileSync(file, JSON.stringify(definition));
    return this.output(user, 'app', 'deploy', file, '--timeout', '90s', ...flags);
  }

  /** Sends a request and verifies the server's certificate against the cluster's CA and the host of `url`. */
  request(user: User | undefined, url: string, options: HttpOptions = {}): Promise<HttpResult> {
    const ca = readFileSync(this.caFile);
    return sendHttps(url, { ca, token: user && this.#tokens.get(user), ...options });
  }

  /* ---------------------------------------------------------------- inspecting the cluster */

  urlOf(host: string, port: keyof typeof PORTS, path: string): string {
    return `https://${this.network.ipOf(host)}:${PORTS[port]}${path}`;
  }

  daemon(host: string): Daemon {
    return assertPresent(this.site.masters.get(host) ?? this.site.agents.get(host), `${host} was started`);
  }

  /** Waits until `viewer` reports a master that schedules, and returns that master. */
  scheduler(viewer: string = MASTERS[0]): Promise<string> {
    return this.until('a master schedules', async () => {
      const { json, status } = await this.request('admin', this.urlOf(viewer, 'services', '/v2/leader'));
      return status === 200 && this.#hostAt(json<{ leader: string }>().leader);
    });
  }

  leader(): Promise<string> {
    return this.until('a master leads', async () => {
      const { headers } = await this.request('admin', this.urlOf(MASTERS[0], 'master', '/redirect'));
      return this.#hostAt(headers.location?.split('//')[1] ?? '');
    });
  }

  async activeAgents(): Promise<number> {
    const { status, stdout } = await this.run('admin', ['agent', 'list', '--json']);
    const agents: readonly { readonly state: string }[] = status === 0 ? JSON.parse(stdout) : [];
    return agents.filter(({ state }) => state === 'ACTIVE').length;
  }

  /** Returns the records of all masters' audit logs. */
  auditRecords(): readonly Readonly<Record<string, unknown>>[] {
    const lines = this.masters.flatMap((name) => readFileSync(this.path(`${name}.audit`), 'utf8').split('\n'));
    return lines.filter((line) => line.endsWith('}')).map((line) => JSON.parse(line));
  }

  /** Polls `probe`, which may reject while the cluster is changing. A timeout reports its last error and the logs. */
  until<T>(what: string, probe: () => Promise<T | undefined | false> | T | undefined | false): Promise<T> {
    let lastError: unknown = 'none';
    const attempt = async () => {
      try {
        return await probe();
      } catch (error) {
        lastError = error;
        return undefined;
      }
    };
    const explain = () => `last error: ${lastError}\n${this.site.logs()}`;
    return until(what, attempt, { deadlineMs: 180_000, pollMs: 500, explain });
  }

  /** Returns a path in the cluster's scratch directory. */
  path(...names: readonly string[]): string {
    return join(this.site.scratchDir, ...names);
  }

  /** Starts one more agent. It has the attribute `node:NAME`, but no image and no resolver. */
  async addAgent(name: string, args: readonly string[] = [], joinToken?: string): Promise<void> {
    this.network.add(name);
    const token = joinToken ?? (await this.#asRoot('token', 'create', '--join', 'agent')).stdout.trim();
    const masters = this.masters.map((master) => `${this.network.ipOf(master)}:${PORTS.master}`).join(',');
    await this.site.startAgent(name, ['--token', token, '--attributes', `node:${name}`, ...args], masters);
  }

  /* ---------------------------------------------------------------- setup */

  #startResolvers(): void {
    const settings = [
      ...['no-resolv', 'no-hosts', 'cache-size=0', 'bind-interfaces', `listen-address=${RESOLVER_IP}`],
      `host-record=${INTRANET.name},${INTRANET.ip}`,
      ...['local=/test/', `address=/test/${this.network.ipOf(CLIENTS)}`],
      ...this.masters.map((name) => `server=/mesos/${this.network.ipOf(name)}#${PORTS.dns}`),
    ];
    writeFileSync(this.path('dnsmasq.conf'), `${settings.join('\n')}\n`);
    writeFileSync(this.path('resolv.conf'), `nameserver ${RESOLVER_IP}\n`);
    // The mount is private to this process and its children.
    execFileSync('mount', ['--bind', this.path('resolv.conf'), '/etc/resolv.conf']);
    for (const host of [...this.agents, CLIENTS]) {
      const [command = '', ...launcher] = this.network.launcherOf(host);
      const args = [...launcher, 'dnsmasq', '--no-daemon', `--conf-file=${this.path('dnsmasq.conf')}`];
      // `NamespacedCluster.end` kills every process that names the scratch directory.
      new StartedProcess({ name: `dnsmasq-${host}`, logPath: this.path(`dnsmasq-${host}.log`), command, args });
    }
  }

  async #startMasters(masterArgs: readonly string[]): Promise<void> {
    const init = ['security', 'init', '--out', this.path('cluster.pem')];
    this.#succeeded(init, await this.run('admin', init));
    const peers = this.masters.map((name) => `${name}=${this.site.raftAddressOf(name)}`).join(',');
    const args = ['--peers', peers, '--security-file', this.path('cluster.pem'), '--services', ...masterArgs];
    const start = (name: string) =>
      this.site.startMaster(name, [...args, '--dns-port', `${PORTS.dns}`, '--audit-log', this.path(`${name}.audit`)]);
    await Promise.all(this.masters.map(start));
  }

  async #startAgents(agentArgs: readonly string[]): Promise<void> {
    const { stderr } = await this.until('a leader issues a join token', () =>
      this.#asRoot('token', 'create', '--join', 'agent'),
    );
    const [, master = '', token = ''] = /^mesoctl agent join (\S+) --token (\S+)$/m.exec(stderr) ?? [];
    this.joinedAt = this.#hostAt(master);
    const images = agentArgs.includes('--docker-registry') ? [] : ['--docker-registry', this.#writeImage()];
    const args = ['--token', token, ...images, ...agentArgs];
    await Promise.all(
      this.agents.map((name) =>
        this.site.startAgent(
          name,
          [...args, '--attributes', `node:${name}`, '--audit-log', this.path(`${name}.audit`)],
          master,
        ),
      ),
    );
  }

  /** Returns the directory that holds the image. */
  #writeImage(): string {
    const commands = execFileSync('/bin/busybox', ['--list'], { encoding: 'utf8' }).trim().split('\n');
    const links = commands.filter((name) => name !== 'busybox');
    const layer = tar([
      { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
      ...links.map((name) => ({ path: `bin/${name}`, type: '2', linkPath: 'busybox' })),
    ]);
    mkdirSync(this.path('images'));
    writeFileSync(this.path('images', `${IMAGE}.tar`), tar(savedFiles({ [IMAGE]: { layers: [layer] } })));
    return this.path('images');
  }

  async logIn(user: User, token: string): Promise<void> {
    this.#tokens.set(user, token);
    mkdirSync(this.path(user), { recursive: true });
    writeFileSync(this.path(user, 'token'), token);
    const master = `${this.network.ipOf(this.joinedAt)}:${PORTS.master}`;
    await this.output(
      user,
      'login',
      master,
      '-c',
      'lab',
      '--ca',
      this.caFile,
      '--token-file',
      this.path(user, 'token'),
    );
  }

  /** Runs a command as root on the first master, which needs no login. */
  async #asRoot(...args: readonly string[]): Promise<CliResult> {
    const env = { MESOCTL_ADMIN_SOCKET: adminSocketOf(this.daemon(MASTERS[0])), XDG_CONFIG_HOME: this.path('root') };
    return this.#succeeded(args, await this.#commands.run(args, env));
  }

  #succeeded(args: readonly string[], result: CliResult): CliResult {
    if (result.status === 0) return result;
    const { status, stderr, stdout } = result;
    throw new Error(`mesoctl ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}\n${this.site.logs()}`);
  }

  #hostAt(address: string): string {
    const host = this.masters.find((name) => address.startsWith(`${this.network.ipOf(name)}:`));
    return assertPresent(host, `"${address}" is the address of a master`);
  }

  get caFile(): string {
    return join(this.daemon(MASTERS[0]).workDir, 'security/ca.pem');
  }
}
