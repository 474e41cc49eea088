// Types of cluster.mjs.
import type { Exit } from './process.mjs';

/** Controllers of the pure cgroup v2 tree of this machine; empty where the tree is hybrid or missing. */
export function cgroupV2Controllers(): string[];

/** The strongest --isolation value that works here; undefined: the daemon's default. */
export function testIsolation(): string | undefined;

/** Of masters: no apps and jobs beside them unless a test says --services. */
export const WITHOUT_SERVICES: Readonly<Record<string, string>>;

/** Environment of a program under test: nothing of the caller's that would change its settings, and `extra`. */
export function cleanEnvironment(extra?: Readonly<Record<string, string>>): NodeJS.ProcessEnv;

export interface DaemonOptions {
  /** Default: a new directory below the system's temporary directory. */
  readonly scratchDir?: string | undefined;
  /** Names the log, the ready file and the default work directory inside the scratch directory. */
  readonly name?: string | undefined;
  readonly workDir?: string | undefined;
  /** Default: a port from `freePorts`, which stays reserved while the daemon restarts. */
  readonly port?: number | undefined;
  /** More command-line arguments. */
  readonly args?: readonly string[] | undefined;
  readonly nodeArgs?: readonly string[] | undefined;
  /** A command that executes the daemon in its own place, for example in another namespace. */
  readonly launcher?: readonly string[] | undefined;
  /** Which build's bin/run.js; default: this checkout's. */
  readonly binPath?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** How long it may take to become ready. Default 60 s. */
  readonly deadlineMs?: number | undefined;
}

export interface AgentOptions extends DaemonOptions {
  /** HOST:PORT[,HOST:PORT...] */
  readonly master: string;
  /** Absent: `testIsolation()`. Present and undefined: the daemon's own default. */
  readonly isolation?: string | undefined;
  readonly resources?: string | undefined;
}

export interface Daemon {
  readonly kind: 'master' | 'agent';
  readonly name: string;
  readonly scratchDir: string;
  readonly workDir: string;
  /** What the next start runs: another build may take over the directory. */
  binPath: string;
  readonly pid: number;
  readonly ip: string;
  readonly port: number;
  /** ip:port */
  readonly address: string;
  readonly url: string;
  /** The ready file. */
  readonly ready: Readonly<Record<string, unknown>>;
  readonly exited: Promise<Exit>;
  readonly running: boolean;
  /** Its whole output, all starts together. */
  log(): string;
  signal(signal: NodeJS.Signals): void;
  /** SIGTERM; an agent leaves its tasks running. SIGKILL at the deadline (45 s). */
  stop(deadlineMs?: number): Promise<Exit>;
  /** SIGKILL. */
  kill(): Promise<Exit>;
  /** SIGUSR1: the agent kills its tasks, unregisters and ends. */
  unregister(deadlineMs?: number): Promise<Exit>;
  /** Starts it again on the same port and work directory (stops it first if need be). */
  restart(extraArgs?: readonly string[]): Promise<Daemon>;
}

export interface Cluster {
  readonly scratchDir: string;
  /** The first of them; the only one unless more were asked for. */
  readonly master: Daemon;
  readonly masters: readonly Daemon[];
  readonly agents: readonly Daemon[];
  addAgent(options?: Partial<AgentOptions>): Promise<Daemon>;
  /** The output of every daemon. */
  logs(): string;
  /** Ends everything, tasks included, and removes the scratch directory. */
  stop(): Promise<void>;
}

export function startMaster(options?: DaemonOptions): Promise<Daemon>;
/** Reserves distinct free ports of 127.0.0.1, which no other test process is given. The port 10 above each is free as well. */
export function freePorts(count: number): Promise<number[]>;
/** m1, m2, ... of one cluster. */
export function startMasters(count: number, options?: DaemonOptions): Promise<Daemon[]>;
export function startAgent(options: AgentOptions): Promise<Daemon>;
/** Resolves once every running agent of an unsecured cluster is active. An agent is ready before it has registered. */
export function untilAgentsActive(cluster: Cluster): Promise<void>;
export function startCluster(options?: {
  /** Default 1. */
  readonly agents?: number | undefined;
  readonly master?: DaemonOptions | undefined;
  /** How many; undefined: one that is told of no others. */
  readonly masters?: number | undefined;
  /** For every agent. */
  readonly agent?: Partial<AgentOptions> | undefined;
  /** For agent i, over `agent`. */
  readonly agentOptions?: readonly Partial<AgentOptions>[] | undefined;
}): Promise<Cluster>;
