/**
 * One slurmctld, a slurmd for each node, and their munged. They run as `nobody` on fixed ports, so the caller must have called
 * `enterNetworkNamespace`. Written for Slurm 22.05.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { assert } from '../../../src/base/assert.js';
import { StartedProcess, until } from '../../harness/process.mjs';
import { isInOwnNetworkNamespace } from './network-namespace.js';

const NOBODY = 65_534;
const AS_NOBODY = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];

interface SlurmNode {
  readonly cpus: number;
  readonly gpus: number;
}

/** Returns Slurm's name and version. Throws if it is not installed. */
export function describeSlurm(): string {
  const { error, stdout } = spawnSync('slurmctld', ['-V'], { encoding: 'utf8' });
  if (error === undefined) return `Slurm ${/\d+\.\d+/.exec(stdout)?.[0]}`;
  throw new Error(`cannot run Slurm (${error.message}). Install Debian's slurmctld, slurmd, slurm-client and munge`);
}

export class SlurmCluster {
  readonly #home: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #daemons: StartedProcess[] = [];

  /** `scheduler` has the lines of slurm.conf that choose and tune the scheduler. */
  constructor(
    directory: string,
    private readonly nodes: readonly SlurmNode[],
    scheduler: string,
  ) {
    assert(isInOwnNetworkNamespace(), 'Slurm must run in the network namespace of the benchmark');
    // Slurm resolves addresses with AI_ADDRCONFIG, which fails if 127.0.0.1 is the only IPv4 address.
    execFileSync('ip', ['address', 'replace', '127.0.0.2/8', 'dev', 'lo']);
    const home = join(directory, 'slurm');
    this.#home = home;
    this.#env = { PATH: process.env.PATH, HOME: home, SLURM_CONF: join(home, 'slurm.conf') };
    mkdirSync(home);
    writeFileSync(join(home, 'slurm.conf'), settingsOf(home, nodes, scheduler));
    // Slurm counts only the GPUs that have a device file.
    const devices = nodes.flatMap(({ gpus }, node) =>
      Array.from({ length: gpus }, (_, gpu) => ({ node, path: join(home, `gpu${node}${gpu}`) })),
    );
    for (const { path } of devices) writeFileSync(path, '');
    writeFileSync(
      join(home, 'gres.conf'),
      devices.map(({ node, path }) => `NodeName=node${node} Name=gpu File=${path}\n`).join(''),
    );
    writeFileSync(join(home, 'key-file'), randomBytes(128), { mode: 0o600 });
    for (const path of [home, join(home, 'key-file')]) chownSync(path, NOBODY, NOBODY);
  }

  /** Starts the daemons, and resolves once the nodes can run jobs. */
  async start(): Promise<void> {
    const options = { pollMs: 200, explain: () => this.logs() };
    const paths = ['socket', 'key-file', 'pid-file', 'seed-file'].map((name) => `--${name}=${join(this.#home, name)}`);
    this.#startDaemon('munged', '--foreground', '--num-threads=10', ...paths);
    await until('munged listens', () => existsSync(join(this.#home, 'socket')), options);
    this.#startDaemon('slurmctld', '-D');
    for (const node of this.nodes.keys()) this.#startDaemon('slurmd', '-D', '-N', `node${node}`);
    await until(
      'the Slurm nodes are idle',
      async () => (await this.run('sinfo', '-h', '-o%T').catch(String)) === 'idle',
      options,
    );
  }

  /** Runs a client command and returns its output. */
  async run(...command: readonly string[]): Promise<string> {
    const options = { env: this.#env, cwd: this.#home, timeout: 60_000 };
    return (await promisify(execFile)('setpriv', [...AS_NOBODY, ...command], options)).stdout.trim();
  }

  logs(): string {
    return this.#daemons.map((one) => `--- ${one.name}, last output:\n${one.log()}`).join('\n');
  }

  async stop(): Promise<void> {
    for (const daemon of this.#daemons.toReversed()) await daemon.end();
  }

  #startDaemon(name: string, ...args: readonly string[]): void {
    const [cwd, env] = [this.#home, this.#env];
    this.#daemons.push(
      new StartedProcess({
        name,
        logPath: join(cwd, `${name}-${this.#daemons.length}.log`),
        command: 'setpriv',
        args: [...AS_NOBODY, name, ...args],
        env,
        cwd,
      }),
    );
  }
}

function settingsOf(home: string, nodes: readonly SlurmNode[], scheduler: string): string {
  // Slurm prefers the lowest weight, so CPU jobs go to nodes without GPUs first.
  const nodeLines = nodes.map(
    ({ cpus, gpus }, node) =>
      `NodeName=node${node} NodeAddr=127.0.0.1 Port=${7000 + node} CPUs=${cpus} ${gpus > 0 ? `Gres=gpu:${gpus} Weight=2` : 'Weight=1'}`,
  );
  return `
    ClusterName=bench
    SlurmctldHost=${hostname().split('.')[0]}(127.0.0.1)
    SlurmUser=nobody
    SlurmdUser=nobody
    AuthInfo=socket=${home}/socket
    StateSaveLocation=${home}/state
    SlurmdSpoolDir=${home}/%n
    SlurmctldPidFile=${home}/slurmctld.pid
    SlurmdPidFile=${home}/%n.pid
    MailProg=/bin/true
    ProctrackType=proctrack/pgid
    TaskPlugin=task/none
    SelectType=select/cons_tres
    SelectTypeParameters=CR_CPU
    SlurmdParameters=config_overrides
    GresTypes=gpu
    ${nodeLines.join('\n')}
    ${scheduler}
    PartitionName=all Nodes=ALL Default=YES
    MaxArraySize=100001

    # These follow Slurm's High Throughput Computing Administration Guide.
    AccountingStorageType=accounting_storage/none
    JobAcctGatherType=jobacct_gather/none
    JobCompType=jobcomp/none
    MaxJobCount=200000
    MessageTimeout=30
    MinJobAge=2
    PriorityType=priority/basic
    SlurmctldPort=6820-6823
    SlurmctldDebug=error
    SlurmdDebug=error
  `;
}
