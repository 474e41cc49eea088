// Starts real daemons for tests. `startMaster`, `startAgent` and `startCluster` run bin/run.js on free ports in one
// scratch directory. `stop` removes the directory and kills every process that refers to it. Errors include the
// daemons' latest output. Requires a built dist/. Types are in cluster.d.mts.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { get } from './api.mjs';
import { mesoctlPath, readReadyFile, StartedProcess, sweep, until } from './process.mjs';

const READY_DEADLINE_MS = 60_000;
const REDUCED_ISOLATION =
  'posix/cpu,posix/mem,namespaces/pid,namespaces/mnt,namespaces/ipc,namespaces/uts,namespaces/cgroup';
/** Without a delegated cgroup, an agent can track the processes of a container only with a pid namespace. */
const UNPRIVILEGED_ISOLATION =
  'posix/cpu,posix/mem,namespaces/user,namespaces/pid,namespaces/mnt,namespaces/ipc,namespaces/uts';

/** Controllers of the pure cgroup v2 tree of this machine; empty where the tree is hybrid or missing. */
export function cgroupV2Controllers() {
  const path = '/sys/fs/cgroup/cgroup.controllers';
  return existsSync(path) ? readFileSync(path, 'utf8').trim().split(/\s+/).filter(Boolean) : [];
}

/**
 * Returns the strongest --isolation value that works on this machine. For root, that is undefined (the agent's default)
 * if cgroup v2 has the controllers, and otherwise namespaces with accounting. Other users get a user namespace with
 * accounting.
 */
export function testIsolation() {
  if (process.getuid?.() !== 0) return UNPRIVILEGED_ISOLATION;
  const controllers = cgroupV2Controllers();
  return ['cpu', 'memory', 'pids'].every((name) => controllers.includes(name)) ? undefined : REDUCED_ISOLATION;
}

/** One master or agent; `restart` starts it again on the same port and directory. */
class Daemon {
  #spec;
  #process;

  constructor(spec) {
    this.#spec = spec;
    this.kind = spec.kind;
    this.name = spec.name;
    this.workDir = spec.workDir;
    this.binPath = spec.binPath;
  }

  get pid() {
    return this.#process.pid;
  }
  get exited() {
    return this.#process.exited;
  }
  get running() {
    return this.#process.running;
  }

  async start(extraArgs = []) {
    const spec = this.#spec;
    rmSync(spec.readyFile, { force: true });
    const port = this.port ?? spec.port ?? (await this.#choosePort());
    this.#process = new StartedProcess({
      name: spec.name,
      logPath: spec.logPath,
      command: spec.launcher[0] ?? process.execPath,
      args: [
        ...spec.launcher.slice(1),
        ...(spec.launcher.length > 0 ? [process.execPath] : []),
        ...spec.nodeArgs,
        this.binPath,
        ...spec.command,
        ...['--port', String(port), '--ready-file', spec.readyFile, '--work-dir', spec.workDir],
        ...this.#raftPortArgs([...spec.args, ...extraArgs]),
        ...spec.args,
        ...extraArgs,
      ],
      env: { ...this.#servicesEnvironment([...spec.args, ...extraArgs]), ...spec.env },
    });
    try {
      this.ready = await readReadyFile(this.#process, spec.readyFile, spec.deadlineMs);
    } catch (error) {
      await this.#process.end('SIGKILL');
      throw error;
    }
    this.ip = this.ready.ip;
    this.port = this.ready.port;
    this.address = `${this.ip}:${this.port}`;
    this.url = this.ready.url ?? `http://${this.address}`;
    return this;
  }

  /**
   * Returns a reserved port, so that no other test can take it while the daemon restarts. An agent that has run in its work
   * directory before gets port 0, with which it reuses the port in its checkpoint.
   */
  async #choosePort() {
    if (this.kind === 'agent' && existsSync(join(this.workDir, 'checkpoint'))) return 0;
    return (await freePorts(1))[0];
  }

  /** Keeps the services API off its default port 8080, unless the test has chosen the port of the master. */
  #servicesEnvironment(args) {
    const hasServices =
      this.#spec.env.MESOS_SERVICES !== 'false' || args.some((arg) => /^--(services|dns-port)/.test(arg));
    return this.kind === 'master' && this.#spec.port === undefined && hasServices ? { MESOS_SERVICES_PORT: '0' } : {};
  }

  /** A master that started with port 0 restarts on its actual port. Without this flag its Raft port would change. */
  #raftPortArgs(given) {
    const isChosen = this.#spec.port !== 0 || given.some((arg) => /^--(raft.port|peers)/.test(arg));
    const before = this.ready?.raftAddress;
    return isChosen || before === undefined ? [] : ['--raft-port', before.slice(before.lastIndexOf(':') + 1)];
  }

  log() {
    return this.#process.log();
  }
  signal(signal) {
    this.#process.signal(signal);
  }
  /** Stops the daemon with SIGTERM. An agent leaves its tasks running. */
  stop(deadlineMs) {
    return this.#process.end('SIGTERM', deadlineMs);
  }
  /** Kills the daemon with SIGKILL. */
  kill() {
    return this.#process.end('SIGKILL');
  }
  /** Sends SIGUSR1, which makes an agent kill its tasks, unregister and exit. */
  unregister(deadlineMs) {
    return this.#process.end('SIGUSR1', deadlineMs);
  }
  /** Restarts the daemon on the same port and work directory, stopping it first if necessary. */
  async restart(extraArgs) {
    if (this.running) await this.stop();
    return this.start(extraArgs);
  }
}

/**
 * Disables apps and jobs unless a test passes --services. This uses the environment because older masters do not know
 * the flag.
 */
export const WITHOUT_SERVICES = { MESOS_SERVICES: 'false' };

/** Keeps the fill level of the developer's disk out of the list of problems. */
const WITHOUT_DISK_WARNING = { MESOS_DISK_WARNING: '1' };

/** Shortens the wait of every deployment. It is long enough to notice a command that exits at once. */
const SHORT_STABILITY_PERIOD = { MESOS_STABILITY_PERIOD: '2secs' };

/**
 * Returns the environment for a daemon under test. It omits inherited variables that would change the daemon's
 * settings, and extra CA certificates, which Node would parse at every start.
 */
export function cleanEnvironment(extra) {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(MESOS_|MESOCTL_|LIBPROCESS_|NODE_OPTIONS$|NODE_EXTRA_CA_CERTS$)/.test(name),
  );
  return {
    ...Object.fromEntries(kept),
    ...WITHOUT_SERVICES,
    ...WITHOUT_DISK_WARNING,
    ...SHORT_STABILITY_PERIOD,
    ...extra,
  };
}

function createScratchDir() {
  return mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
}

function daemonSpec(kind, command, options) {
  const scratchDir = options.scratchDir ?? createScratchDir();
  const name = options.name ?? kind;
  const workDir = options.workDir ?? join(scratchDir, name);
  return {
    scratchDir,
    kind,
    name,
    command,
    workDir,
    readyFile: join(scratchDir, `${name}.ready.json`),
    logPath: join(scratchDir, `${name}.log`),
    port: options.port,
    args: options.args ?? [],
    nodeArgs: options.nodeArgs ?? [],
    launcher: options.launcher ?? [],
    binPath: options.binPath ?? mesoctlPath,
    env: cleanEnvironment(options.env),
    deadlineMs: options.deadlineMs ?? READY_DEADLINE_MS,
  };
}

/**
 * Starts a single master. Without `scratchDir`, it creates a directory that the caller must remove with
 * `sweep(master.scratchDir)`.
 */
export async function startMaster(options = {}) {
  const spec = daemonSpec('master', ['master', 'start'], options);
  const master = new Daemon(spec);
  master.scratchDir = spec.scratchDir;
  return master.start();
}

/**
 * Test ports lie above the service ports of apps (up to 20000), and below both the ports that agents offer (from 31000)
 * and the ephemeral range (from 32768), so the kernel never assigns one. The range is divided into blocks. A process owns a
 * block while it listens on the block's last port; that lock disappears with the process.
 */
const FIRST_PORT = 20_480;
const BLOCK_SIZE = 64;
const BLOCK_COUNT = 164;
/** A process that owns this many blocks starts again with its oldest port. */
const MAX_BLOCKS_PER_PROCESS = 8;
/** The ports of a block that are handed out. The port 10 above each stays unused, because it is a master's default Raft port. */
const BLOCK_OFFSETS = Array.from({ length: 60 }, (_, offset) => offset).filter((offset) => offset % 20 < 10);

const ownedPorts = [];
let nextPortIndex = 0;
let lastReservation = Promise.resolve();

/** Resolves with a server on the port, or with undefined if the port is in use. */
function tryListen(port) {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error) => (error.code === 'EADDRINUSE' ? resolve(undefined) : reject(error)));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

async function isPortFree(port) {
  const server = await tryListen(port);
  if (server !== undefined) await new Promise((resolve) => server.close(resolve));
  return server !== undefined;
}

/** The search starts at a random block, so that a block is rarely reused soon after its owner has exited. */
async function claimBlock() {
  const start = Math.floor(Math.random() * BLOCK_COUNT);
  for (let i = 0; i < BLOCK_COUNT; i++) {
    const base = FIRST_PORT + ((start + i) % BLOCK_COUNT) * BLOCK_SIZE;
    const lock = await tryListen(base + BLOCK_SIZE - 1);
    if (lock === undefined) continue;
    lock.unref();
    ownedPorts.push(...BLOCK_OFFSETS.map((offset) => base + offset));
    return;
  }
  throw new Error(`Cannot reserve test ports: all ${BLOCK_COUNT} blocks from port ${FIRST_PORT} are in use`);
}

async function reservePorts(count) {
  const capacity = MAX_BLOCKS_PER_PROCESS * BLOCK_OFFSETS.length;
  const ports = [];
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === capacity) throw new Error(`Cannot reserve ${count} test ports: only ${ports.length} are free`);
    if (nextPortIndex === ownedPorts.length) await claimBlock();
    const port = ownedPorts[nextPortIndex];
    nextPortIndex = (nextPortIndex + 1) % capacity;
    if ((await isPortFree(port)) && (await isPortFree(port + 10))) ports.push(port);
  }
  return ports;
}

/** Reserves distinct free ports of 127.0.0.1, which no other test process is given. The port 10 above each is free as well. */
export function freePorts(count) {
  const reservation = lastReservation.then(() => reservePorts(count));
  lastReservation = reservation.catch(() => undefined);
  return reservation;
}

/** Starts `count` masters m1, m2, ... as one cluster in one scratch directory. Does not wait for a leader. */
export async function startMasters(count, options = {}) {
  const scratchDir = options.scratchDir ?? createScratchDir();
  const ports = await freePorts(2 * count);
  const names = Array.from({ length: count }, (_, at) => `m${at + 1}`);
  const peers = names.map((name, at) => `${name}=127.0.0.1:${ports[count + at]}`).join(',');
  const started = await Promise.allSettled(
    names.map((name, at) => {
      const raft = ['--name', name, '--raft-port', String(ports[count + at]), '--peers', peers];
      const args = [...raft, ...(options.args ?? [])];
      return startMaster({ ...options, scratchDir, name, port: ports[at], args });
    }),
  );
  const failed = started.find(({ status }) => status === 'rejected');
  if (failed !== undefined) {
    await Promise.all(started.map(({ value }) => value?.kill()));
    throw failed.reason;
  }
  return started.map(({ value }) => value);
}

/** Starts an agent that joins the masters in `master` (HOST:PORT[,HOST:PORT...]). */
export async function startAgent(options) {
  const spec = daemonSpec('agent', ['agent', 'join', options.master], options);
  const isolation = 'isolation' in options ? options.isolation : testIsolation();
  if (isolation !== undefined) spec.args = ['--isolation', isolation, ...spec.args];
  if (options.resources !== undefined) spec.args = ['--resources', options.resources, ...spec.args];
  // Agents on one machine must not share cgroups.
  if (!spec.args.includes('--cgroups-root'))
    spec.args = ['--cgroups-root', `${basename(spec.scratchDir)}-${spec.name}`, ...spec.args];
  const agent = new Daemon(spec);
  agent.scratchDir = spec.scratchDir;
  return agent.start();
}

/** Starts `masters` masters and `agents` agents in one scratch directory. `stop` terminates them and their tasks. */
export async function startCluster(options = {}) {
  const scratchDir = createScratchDir();
  const cluster = { scratchDir, agents: [], masters: [], master: undefined };
  cluster.addAgent = async (agentOptions = {}) => {
    const agent = await startAgent({
      name: `agent${cluster.agents.length + 1}`,
      ...options.agent,
      ...agentOptions,
      scratchDir,
      master: cluster.masters.map(({ address }) => address).join(','),
    });
    cluster.agents.push(agent);
    return agent;
  };
  cluster.logs = () =>
    [...cluster.masters, ...cluster.agents].map((daemon) => `--- ${daemon.name}\n${daemon.log()}`).join('\n');
  cluster.stop = () => stopCluster(cluster);
  try {
    const masters = { ...options.master, scratchDir };
    cluster.masters =
      options.masters === undefined ? [await startMaster(masters)] : await startMasters(options.masters, masters);
    cluster.master = cluster.masters[0];
    for (let i = 0; i < (options.agents ?? 1); i++) await cluster.addAgent(options.agentOptions?.[i]);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Resolves once every running agent of an unsecured cluster is active. An agent is ready before it has registered. */
export async function untilAgentsActive(cluster) {
  const count = cluster.agents.filter((agent) => agent.running).length;
  const isActiveAt = async (master) => {
    const { status, text } = await get(`${master.url}/slaves`);
    return status === 200 && JSON.parse(text).slaves.filter(({ active }) => active).length >= count;
  };
  await until(
    `${count} agents are active`,
    async () => (await Promise.all(cluster.masters.filter(({ running }) => running).map(isActiveAt))).includes(true),
    { explain: cluster.logs },
  );
}

async function stopCluster(cluster) {
  await Promise.all(cluster.agents.filter((agent) => agent.running).map((agent) => agent.unregister()));
  await Promise.all(cluster.masters.filter((master) => master.running).map((master) => master.stop()));
  await sweep(cluster.scratchDir);
}
