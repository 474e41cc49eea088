/**
 * One slurmctld, one slurmd and their munged. They run as `nobody` on their default ports, so the caller must have called
 * `enterNetworkNamespace`. Written for Slurm 22.05.
 */
import { execFile, execFileSync } from 'node:child_process';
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

export class SlurmCluster {
  readonly #home: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #daemons: StartedProcess[] = [];

  constructor(directory: string, slots: number) {
    assert(isInOwnNetworkNamespace(), 'Slurm must run in the network namespace of the benchmark');
    // Slurm resolves addresses with AI_ADDRCONFIG, which fails if 127.0.0.1 is the only IPv4 address.
    execFileSync('ip', ['address', 'replace', '127.0.0.2/8', 'dev', 'lo']);
    const home = join(directory, 'slurm');
    this.#home = home;
    this.#env = { PATH: process.env.PATH, HOME: home, SLURM_CONF: join(home, 'slurm.conf') };
    mkdirSync(home);
    writeFileSync(join(home, 'slurm.conf'), settingsOf(home, slots));
    writeFileSync(join(home, 'key-file'), randomBytes(128), { mode: 0o600 });
    for (const path of [home, join(home, 'key-file')]) chownSync(path, NOBODY, NOBODY);
  }

  /** Starts the daemons, and resolves once the node can run jobs. */
  async start(): Promise<void> {
    const options = { pollMs: 200, explain: () => this.logs() };
    const paths = ['socket', 'key-file', 'pid-file', 'seed-file'].map((name) => `--${name}=${join(this.#home, name)}`);
    this.#startDaemon('munged', '--foreground', '--num-threads=10', ...paths);
    await until('munged listens', () => existsSync(join(this.#home, 'socket')), options);
    this.#startDaemon('slurmctld', '-D');
    this.#startDaemon('slurmd', '-D', '-N', 'node');
    await until(
      'the Slurm node is idle',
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
        logPath: join(cwd, `${name}.log`),
        command: 'setpriv',
        args: [...AS_NOBODY, name, ...args],
        env,
        cwd,
      }),
    );
  }
}

function settingsOf(home: string, slots: number): string {
  return `
    ClusterName=bench
    SlurmctldHost=${hostname().split('.')[0]}(127.0.0.1)
    SlurmUser=nobody
    SlurmdUser=nobody
    AuthInfo=socket=${home}/socket
    StateSaveLocation=${home}/state
    SlurmdSpoolDir=${home}
    SlurmctldPidFile=${home}/slurmctld.pid
    SlurmdPidFile=${home}/slurmd.pid
    MailProg=/bin/true
    ProctrackType=proctrack/pgid
    TaskPlugin=task/none
    SelectType=select/cons_tres
    SelectTypeParameters=CR_CPU
    SlurmdParameters=config_overrides
    NodeName=node NodeAddr=127.0.0.1 CPUs=${slots}
    PartitionName=all Nodes=node Default=YES
    MaxArraySize=100001

    # These follow Slurm's High Throughput Computing Administration Guide.
    AccountingStorageType=accounting_storage/none
    JobAcctGatherType=jobacct_gather/none
    JobCompType=jobcomp/none
    MaxJobCount=200000
    MessageTimeout=30
    MinJobAge=2
    PriorityType=priority/basic
    SchedulerType=sched/builtin
    SlurmctldPort=6820-6823
    SlurmctldDebug=error
    SlurmdDebug=error
    # The guide's example schedules every 2 s, which would leave the slots of a single node idle.
    SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,default_queue_depth=${slots}
  `;
}
