/**
 * Compares the calls per second of two workers of the Python pool with those of two Dask workers, on loopback without TLS.
 *
 *   npm run bench -- python-pool [--systems mesoctl,dask] [--sequential 1000] [--burst 10000] [--runs 3]
 *
 * Each call adds 1 to a number. The sequential calls each wait for the previous result, and the burst is submitted at once.
 * The pool gets one `submit` for each call, and Dask gets the burst through `Client.map` and `gather`, its bulk interface.
 * A fifth as many calls warm up each measurement. CPU time includes the client, the daemons and the workers.
 *
 * Requires root and micromamba. Python and Dask are downloaded.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { startCluster } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';
import { installFromPypi } from '../harness/pypi.js';
import { compare, parseCount } from './compare.js';
import type { Figures } from './figures.js';
import { enterNetworkNamespace } from './peers/network-namespace.js';
import { printHeader } from './report.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'mesoctl,dask' },
    sequential: { type: 'string', default: '1000' },
    burst: { type: 'string', default: '10000' },
    runs: { type: 'string', default: '3' },
  },
});
const DASK_VERSION = '2027.1.0';
const python = join(await installFromPypi('distributed', DASK_VERSION, 'cryptography==51.0.1'), 'python');
const counts = [parseCount('--sequential', values.sequential), parseCount('--burst', values.burst)];

async function measure(system: string): Promise<Figures> {
  const cluster = system === 'mesoctl' ? await startCluster({ master: { args: ['--services'] } }) : undefined;
  try {
    const args = [join(projectRoot, 'test/bench/python-pool.py'), system, ...counts.map(String)];
    const env = { PYTHONPATH: join(projectRoot, 'clients/python/src'), MESOCTL_MASTER: cluster?.master.address ?? '' };
    return JSON.parse((await execa(python, args, { env, timeout: 600_000 })).stdout) as Figures;
  } finally {
    await cluster?.stop();
  }
}

enterNetworkNamespace();
printHeader(`two workers, ${counts[0]} calls one at a time and ${counts[1]} at once`);
const systems = new Map(
  values.systems
    .split(',')
    .map((system) => [system === 'dask' ? `Dask ${DASK_VERSION}` : system, () => measure(system)]),
);
await compare(systems, parseCount('--runs', values.runs));
