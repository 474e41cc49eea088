/** Runs Open MPI 4 and 5 through gang-mpirun, on two hosts whose container bridges have the same address. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { projectRoot } from '../harness/process.mjs';
import { installPython } from '../harness/python.js';
import { EngineCluster, MEMBER } from './engine-cluster.js';
import { install } from './install-openmpi.js';

const SCRIPT = join(projectRoot, 'integrations/openmpi/gang_mpirun.py');
const GANG = ['job', 'run', '--nodes', '2', '--mem', '512', '--kill-after', '60s'];
/** The hosts of the cluster share the name of this machine. */
const RENAME_HOST = ['unshare', '--map-root-user', '--uts', 'sh', '-ec', 'hostname h$MESOCTL_RANK; exec "$@"', 'sh'];
const ABORT = `#include <mpi.h>
int main(void) {
  int rank;
  MPI_Init(0, 0);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  if (rank == 1) MPI_Abort(MPI_COMM_WORLD, 7);
  return MPI_Barrier(MPI_COMM_WORLD);
}`;

let programs: Awaited<ReturnType<typeof install>>;
let cluster: EngineCluster;

const shared = (name: string) => join(cluster.sharedDir, name);
const sortedLines = (text: string) => text.trim().split('\n').sort();

async function onHost(host: string, script: string): Promise<string> {
  const [command = '', ...args] = cluster.network.launcherOf(host);
  return (await execa(command, [...args, 'sh', '-ec', script])).stdout;
}

function bridgeAddresses(): Promise<string[]> {
  return Promise.all(cluster.agents.map((host) => onHost(host, "ip -4 -br address | awk '/^mesoctl/ { print $3 }'")));
}

beforeAll(async () => {
  programs = await install();
  cluster = new EngineCluster();
  // The setting of one member must not reach the other.
  await onHost('a2', 'ip link set eth0 down; ip link set eth0 name lan7 up');
  await cluster.start();
  const shebang = `#!${cluster.cached(await installPython())}`;
  writeFileSync(shared('gang-mpirun'), readFileSync(SCRIPT, 'utf8').replace(/^#!.*/, shebang), { mode: 0o755 });
  copyFileSync(join(projectRoot, 'examples/mpi/allreduce.c'), shared('allreduce.c'));
  writeFileSync(shared('abort.c'), ABORT);
  await cluster.output(MEMBER, ...GANG, '--', 'true');
  expect(await bridgeAddresses()).toEqual(['', '']);
  await cluster.output('admin', ...GANG, '--network', 'bridge', '--', 'true');
  expect(await bridgeAddresses()).toEqual(['10.200.0.1/22', '10.200.0.1/22']);
}, 600_000);

afterAll(() => cluster?.stop());

describe.each([4, 5])('Open MPI %i', (version) => {
  let env: Record<string, string>;

  function mpirun(cpus: number, args: readonly string[], wrapper: readonly string[] = []) {
    const flags = Object.entries(env).flatMap(([name, value]) => ['--env', `${name}=${value}`]);
    // A team's tasks may not create namespaces.
    return cluster.run(wrapper === RENAME_HOST ? 'admin' : MEMBER, [
      ...GANG,
      '--cpus',
      `${cpus}`,
      ...flags,
      '--',
      ...wrapper,
      shared('gang-mpirun'),
      ...args,
    ]);
  }

  beforeAll(async () => {
    const prefix = dirname(cluster.cached(programs.openMpi5));
    const relocated = { OPAL_PREFIX: prefix, PMIX_PREFIX: prefix, PRTE_PREFIX: prefix };
    env = version === 4 ? {} : { PATH: `${prefix}/bin:/usr/bin`, ...relocated };
    for (const name of ['allreduce', 'abort'])
      await execa(version === 4 ? 'mpicc.openmpi' : 'mpicc', ['-o', shared(name), shared(`${name}.c`)], {
        env: { ...env, OMPI_CC: 'gcc' },
      });
  });

  test.each([
    ['different names', RENAME_HOST],
    ['the same name', []],
  ])('reduces across hosts with %s, without network options and with a process for each CPU', async (_, wrapper) => {
    const { status, stderr, stdout } = await mpirun(2, [shared('allreduce')], wrapper);
    expect(status, stderr).toBe(0);
    expect(sortedLines(stdout)).toEqual(
      [0, 0, 1, 1].map((member, rank) => `0 | process ${rank} of 4 in member ${member}: sum 10`),
    );
  });

  test('exits with the code of an MPI_Abort in another member', async () => {
    const { status, stderr } = await mpirun(1, [shared('abort')]);
    expect(status, stderr).toBe(7);
  });

  test('passes options to mpirun, and binds no process to a core', async () => {
    const unbound = /^Cpus_allowed_list.*/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[0];
    const { stderr, stdout } = await mpirun(2, ['-N', '1', 'grep', 'Cpus_allowed_list', '/proc/self/status']);
    expect(sortedLines(stdout), stderr).toEqual([`0 | ${unbound}`, `0 | ${unbound}`]);
  });

  test('ends all members if mpirun starts no daemon', async () => {
    const { status, stdout } = await mpirun(1, ['--version']);
    expect(status).toBe(0);
    expect(stdout).toMatch(new RegExp(`\\) ${version}\\.\\d`));
  });
});

test('a gang on the bridge network fails with the fix', async () => {
  const { status, stderr } = await cluster.run('admin', [
    ...GANG,
    '--network',
    'bridge',
    '--',
    shared('gang-mpirun'),
    'true',
  ]);
  expect(status).toBe(1);
  expect(stderr).toContain('Run it with --network host');
});

test("MPICH's launcher also selects the interface of each member", async () => {
  copyFileSync(join(projectRoot, 'examples/mpi/gang-mpiexec'), shared('gang-mpiexec'));
  const args = [...GANG, '--', shared('gang-mpiexec'), 'printenv', 'UCX_NET_DEVICES'];
  expect(sortedLines(await cluster.output(MEMBER, ...args))).toEqual(['0 | eth0', '0 | lan7']);
});

test("the installed package runs the README's example on mesoctl dev", async () => {
  const readme = readFileSync(join(dirname(SCRIPT), 'README.md'), 'utf8');
  const [, example, output = ''] = Array.from(readme.matchAll(/^```\w+\n(.*?)^```/gms), ([, code]) => code);
  // Tasks run as nobody, who may be unable to reach the original paths of the virtual environment.
  const entryPoint = cluster.cached(readFileSync(join(programs.launcher, 'gang-mpirun'), 'utf8'));
  const setup = `chmod 755 .; cp -r "$1/examples" .; printf %s "$2" >bin/gang-mpirun; chmod 755 bin/gang-mpirun`;
  const command = ['sh', '-ec', `${setup}\n${example}`, 'sh', projectRoot, entryPoint];
  expect(sortedLines(await withDevCluster((run) => run(command), ['--agents', '2']))).toEqual(sortedLines(output));
});

test('the launcher passes mypy --strict', async () => {
  const { stdout } = await execa(join(programs.tools, 'mypy'), ['--strict', '--cache-dir', shared('mypy'), SCRIPT]);
  expect(stdout).toContain('Success');
});
