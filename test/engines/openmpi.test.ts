/** Runs Open MPI 4 and 5 through gang-mpirun, on two hosts whose container bridges have the same address. */
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { projectRoot } from '../harness/process.mjs';
import { installPython } from '../harness/python.js';
import { RELEASE_0_4 } from '../upgrade/released.js';
import { EngineCluster, MEMBER } from './engine-cluster.js';
import { install } from './install-openmpi.js';

const SCRIPT_PATH = 'integrations/openmpi/gang_mpirun.py';
const SCRIPT = join(projectRoot, SCRIPT_PATH);
const SIZE = ['--nodes', '2', '--mem', '512'];
const GANG = ['job', 'run', ...SIZE, '--kill-after', '60s'];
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
/**
 * Saves a checkpoint together after SIGTERM, and creates a file in the directory argv[1] at each step. Rank 1 needs longer
 * than Open MPI allows. With argv[2], rank 0 exits before that in a way that makes Open MPI abort a program.
 */
const CHECKPOINT = `#include <fcntl.h>
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
static volatile sig_atomic_t is_stopping;
static void on_signal(int number) { is_stopping = 1; }
static void mark(const char *directory, const char *step, int rank) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%s-%d", directory, step, rank);
  close(creat(path, 0644));
}
int main(int argc, char **argv) {
  int rank;
  MPI_Init(0, 0);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  signal(SIGTERM, on_signal);
  MPI_Barrier(MPI_COMM_WORLD);
  mark(argv[1], "ready", rank);
  while (!is_stopping) usleep(50000);
  /* Open MPI 5 aborts a process that is in an MPI call when its peer exits. */
  if (argc == 2) MPI_Barrier(MPI_COMM_WORLD);
  for (unsigned left = rank == 1 ? 3 : 0; left > 0;) left = sleep(left);
  mark(argv[1], "saved", rank);
  printf("saved %d\\n", rank);
  return argc > 2 ? 1 : MPI_Finalize();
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

/** Runs the program CHECKPOINT through `launcher`, ends its run with `stop`, and expects both checkpoints. Returns the job. */
async function expectCheckpoint(
  launcher: (directory: string) => readonly string[],
  stop: (job: string) => Promise<unknown>,
): Promise<string> {
  const directory = mkdtempSync(shared('checkpoint-'));
  chmodSync(directory, 0o777);
  const job = basename(directory).toLowerCase();
  const files = () => readdirSync(directory).sort();
  // The grace period outlasts the test, so the run must end as soon as its processes have exited.
  await cluster.output(MEMBER, 'job', 'run', job, '-d', ...SIZE, '--grace', '1h', ...launcher(directory));
  try {
    await expect.poll(files, { timeout: 60_000 }).toEqual(['ready-0', 'ready-1']);
    await stop(job);
    await expect.poll(() => cluster.activeRuns(), { timeout: 60_000, interval: 250 }).toEqual([]);
    expect(files()).toEqual(['ready-0', 'ready-1', 'saved-0', 'saved-1']);
    return job;
  } catch (error) {
    const { stderr, stdout } = await cluster.run(MEMBER, ['job', 'logs', job, '--rank', '0']);
    await cluster.run('admin', ['task', 'kill', '--grace', '0s', '--yes', '--filter', 'state=RUNNING']);
    throw new Error(`no checkpoint, with the files ${files()}: ${stdout}${stderr}`, { cause: error });
  }
}

const stopJob = (job: string) => cluster.output(MEMBER, 'job', 'stop', job, '--detach');

/** A limit that is set before the start could expire before the program is ready. One that has passed is refused. */
async function lowerTimeLimit(job: string): Promise<void> {
  for (let seconds = 2; ; seconds *= 2) {
    const { status, stderr } = await cluster.run(MEMBER, ['job', 'set', job, '--kill-after', `${seconds}s`]);
    if (status === 0) return;
    expect(stderr).toContain('has already run');
  }
}

beforeAll(async () => {
  programs = await install();
  cluster = new EngineCluster();
  // The setting of one member must not reach the other.
  await onHost('a2', 'ip link set eth0 down; ip link set eth0 name lan7 up');
  await cluster.start();
  const shebang = `#!${cluster.cached(await installPython())}`;
  writeFileSync(shared('gang-mpirun'), readFileSync(SCRIPT, 'utf8').replace(/^#!.*/, shebang), { mode: 0o755 });
  const released = await execa('git', ['show', `${RELEASE_0_4.commit}:${SCRIPT_PATH}`], { cwd: projectRoot });
  writeFileSync(shared('gang-mpirun-0.4.0'), released.stdout.replace(/^#!.*/, shebang), { mode: 0o755 });
  copyFileSync(join(projectRoot, 'examples/mpi/allreduce.c'), shared('allreduce.c'));
  copyFileSync(join(projectRoot, 'examples/mpi/gang-mpiexec'), shared('gang-mpiexec'));
  writeFileSync(shared('abort.c'), ABORT);
  writeFileSync(shared('checkpoint.c'), CHECKPOINT);
  await cluster.output(MEMBER, ...GANG, '--', 'true');
  expect(await bridgeAddresses()).toEqual(['', '']);
  await cluster.output('admin', ...GANG, '--network', 'bridge', '--', 'true');
  expect(await bridgeAddresses()).toEqual(['10.200.0.1/22', '10.200.0.1/22']);
}, 600_000);

afterAll(() => cluster?.stop());

describe.each([4, 5])('Open MPI %i', (version) => {
  let env: Record<string, string>;

  const envFlags = () => Object.entries(env).flatMap(([name, value]) => ['--env', `${name}=${value}`]);

  function mpirun(cpus: number, args: readonly string[], wrapper: readonly string[] = []) {
    // A team's tasks may not create namespaces.
    return cluster.run(wrapper === RENAME_HOST ? 'admin' : MEMBER, [
      ...GANG,
      '--cpus',
      `${cpus}`,
      ...envFlags(),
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
    for (const name of ['allreduce', 'abort', 'checkpoint'])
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
    expect(stderr).toContain('mpirun exited with status 7. mesoctl reports this as a failure of rank 0');
  });

  test('reports the rank and the signal of a crash, and finds a program in the working directory', async () => {
    writeFileSync(shared('crash'), '#!/bin/sh\n[ $OMPI_COMM_WORLD_RANK = 0 ] || kill -SEGV $$\nsleep 900', {
      mode: 0o755,
    });
    const { status, stderr } = await mpirun(1, ['--wdir', cluster.sharedDir, 'crash']);
    expect(status, stderr).toBe(139);
    // Version 5 sometimes exits before it has printed this message.
    if (version === 4) expect(stderr).toMatch(/process rank 1 .*signal 11/s);
  });

  describe('gives the processes their grace period', () => {
    const checkpoint =
      (flags: readonly string[], ...args: readonly string[]) =>
      (directory: string) => [
        ...envFlags(),
        ...flags,
        '--',
        shared('gang-mpirun'),
        shared('checkpoint'),
        directory,
        ...args,
      ];

    test('at the time limit, also after another process has exited without MPI_Finalize', async () => {
      const job = await expectCheckpoint(checkpoint([], 'exit'), lowerTimeLimit);
      expect(await cluster.output(MEMBER, 'job', 'logs', job, '--rank', '0')).toContain('saved 1');
    });

    test('if urgent work preempts one member', () =>
      expectCheckpoint(checkpoint(['--preemptible', '--cpus', '1']), async (job) => {
        await cluster.output(MEMBER, 'job', 'run', 'urgent', '-d', '--cpus', '2', '--', 'sleep', '900');
        const states = async () => Object.fromEntries((await cluster.activeRuns()).map((run) => [run.job, run.state]));
        await expect.poll(states, { timeout: 60_000, interval: 250 }).toEqual({ [job]: 'waiting', urgent: 'running' });
        await stopJob(job);
        await stopJob('urgent');
      }));

    test('if a run is stopped whose image passes the signal only to the launcher', () => {
      const volumes = [
        ...Object.keys(cluster.imageKeys.volumes).map((path) => `${path}:${path}:ro`),
        `${cluster.sharedDir}:${cluster.sharedDir}`,
      ];
      const flags = [
        '--image',
        cluster.imageKeys.image,
        '--network',
        'host',
        ...volumes.flatMap((one) => ['--volume', one]),
      ];
      return expectCheckpoint(checkpoint(flags), stopJob);
    });
  });

  describe.each([0, 1])('with the launcher of 0.4.0 in member %i', (rank) => {
    const mixed = ['sh', '-c', `[ $MESOCTL_RANK != ${rank} ] || exec "$0-0.4.0" "$@"; exec "$0" "$@"`];

    test('reduces across the hosts', async () => {
      const { status, stderr, stdout } = await mpirun(1, [shared('allreduce')], mixed);
      expect(status, stderr).toBe(0);
      expect(sortedLines(stdout)).toEqual([0, 1].map((one) => `0 | process ${one} of 2 in member ${one}: sum 3`));
    });

    test('exits with the code of an MPI_Abort', async () => {
      const { status, stderr } = await mpirun(1, [shared('abort')], mixed);
      expect(status, stderr).toBe(7);
    });

    test('ends a stopped run before its grace period is over', async () => {
      const job = `mixed-${version}-${rank}`;
      const command = [...mixed, shared('gang-mpirun'), 'sh', '-c', 'echo ready; exec sleep 900'];
      await cluster.output(MEMBER, 'job', 'run', job, '-d', ...SIZE, '--grace', '1h', ...envFlags(), '--', ...command);
      const log = async () => (await cluster.run(MEMBER, ['job', 'logs', job, '--rank', '0'])).stdout;
      await expect.poll(log, { timeout: 60_000, interval: 250 }).toMatch(/ready.*ready/s);
      await stopJob(job);
      await expect.poll(() => cluster.activeRuns(), { timeout: 60_000, interval: 250 }).toEqual([]);
    });
  });

  test.each(['arguments', 'file'])('accepts lists of interfaces to exclude in its %s', async (source) => {
    const home = mkdtempSync(shared('home-'));
    chmodSync(home, 0o755);
    // The runtime of Open MPI 5.0.11 crashes if its list has several names.
    const lists = Object.entries({ btl_tcp_if_exclude: 'lo,docker0', oob_tcp_if_exclude: 'docker0' });
    mkdirSync(join(home, '.openmpi'));
    const lines = lists.map(([name, list]) => `${name} = ${list}\n`).join('');
    if (source === 'file') writeFileSync(join(home, '.openmpi/mca-params.conf'), lines);
    const args = source === 'file' ? [] : lists.flatMap((setting) => ['--mca', ...setting]);
    const { status, stderr, stdout } = await mpirun(1, [...args, shared('allreduce')], ['env', `HOME=${home}`]);
    expect(status, stderr).toBe(0);
    expect(sortedLines(stdout)).toEqual([0, 1].map((rank) => `0 | process ${rank} of 2 in member ${rank}: sum 3`));
    expect(stderr).not.toMatch(/^\d \|/m);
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
  const args = [...GANG, '--', shared('gang-mpiexec'), 'printenv', 'UCX_NET_DEVICES'];
  expect(sortedLines(await cluster.output(MEMBER, ...args))).toEqual(['0 | eth0', '0 | lan7']);
});

test("MPICH's launcher gives the processes their grace period", async () => {
  // UCX finds interfaces in /sys, which does not show the renamed one, so these processes do not communicate.
  const save = `trap "" TERM; echo saving; sleep $((3 * MESOCTL_RANK)); touch $0/saved-$MESOCTL_RANK; exit`;
  const script = `trap '${save}' TERM; touch $0/ready-$MESOCTL_RANK; sleep 900 & wait`;
  await expectCheckpoint((directory) => ['--', shared('gang-mpiexec'), 'sh', '-c', script, directory], stopJob);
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
