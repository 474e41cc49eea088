/** A HyperQueue server and worker in one Python process, run as `nobody` in the caller's network namespace. Written for 0.27. */
import { chownSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { assert } from '../../../src/base/assert.js';
import { StartedProcess, until } from '../../harness/process.mjs';
import { installPython } from '../../harness/python.js';
import { installOnce } from '../builds.js';
import { isInOwnNetworkNamespace } from './network-namespace.js';

const NOBODY = 65_534;
const PYTHON = '/usr/bin/python3';
const VERSION = '0.27.0';
/** The PyPI package has no `hq` command and no arrays, so the job lists its tasks. */
const SCRIPT = `
import json, sys, time
from pathlib import Path
from hyperqueue import Job, LocalCluster
from hyperqueue.cluster import WorkerConfig

with LocalCluster(worker_config=WorkerConfig(cores=int(sys.argv[1]))) as cluster:
    client = cluster.client()
    Path("ready").touch()
    while not Path("request").exists():
        time.sleep(0.01)
    command, count = json.loads(Path("request").read_text())
    job = Job()
    for _ in range(count):
        job.program(["/bin/sh", "-c", command])
    client.wait_for_jobs([client.submit(job)])
    Path("finished").touch()
    time.sleep(3600)
`;

/** Installs HyperQueue from PyPI, puts it into PYTHONPATH, and resolves with its name and version. */
export async function installHyperQueue(): Promise<string> {
  process.env.PYTHONPATH = await installOnce('hyperqueue', async (directory) => {
    const pip = ['-m', 'pip', '--python', PYTHON, 'install', '--target', directory, `hyperqueue==${VERSION}`];
    await execa(await installPython(), pip);
  });
  return `HyperQueue ${VERSION}`;
}

export class HyperQueueCluster {
  readonly #home: string;
  readonly #process: StartedProcess;

  constructor(directory: string, slots: number) {
    assert(isInOwnNetworkNamespace(), 'HyperQueue must run in the network namespace of the benchmark');
    const home = join(directory, 'hyperqueue');
    mkdirSync(home);
    chownSync(home, NOBODY, NOBODY);
    this.#home = home;
    const python = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', PYTHON];
    this.#process = new StartedProcess({
      name: 'hyperqueue',
      logPath: `${home}.log`,
      command: 'unshare',
      // The worker and the client connect to the server's hostname.
      args: ['--uts', 'sh', '-c', 'hostname localhost && exec "$@"', 'sh', ...python, '-c', SCRIPT, String(slots)],
      env: { PATH: process.env.PATH, PYTHONPATH: process.env.PYTHONPATH, HOME: home, TMPDIR: home },
      cwd: home,
    });
  }

  untilReady(): Promise<unknown> {
    return until('HyperQueue is ready', () => existsSync(join(this.#home, 'ready')));
  }

  submit(command: string, count: number): void {
    const path = join(this.#home, 'request');
    writeFileSync(`${path}.new`, JSON.stringify([command, count]));
    renameSync(`${path}.new`, path);
  }

  get isFinished(): boolean {
    return existsSync(join(this.#home, 'finished'));
  }

  logs(): string {
    return this.#process.log();
  }

  async stop(): Promise<void> {
    await this.#process.end('SIGKILL');
  }
}
