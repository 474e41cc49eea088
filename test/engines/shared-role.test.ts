/** Two accounts of one role, each bound to its own Unix user, use four engines on a cluster with four CPUs. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { installPython } from '../harness/python.js';
import { EngineCluster } from './engine-cluster.js';
import { install as installDask } from './install-dask.js';
import { install as installSpark } from './install-spark.js';
import { SparkDriver } from './spark-driver.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

/** The accounts, and their Unix users, which every Debian system has. */
const USERS = { one: 'daemon', two: 'bin' } as const;
type Account = keyof typeof USERS;

const DASK_PROGRAM = `import getpass, sys
from dask_mesoctl import MesoctlCluster

with MesoctlCluster(2, python=sys.argv[1]) as cluster, cluster.get_client() as client:
    client.wait_for_workers(2, 240)
    numbers = client.scatter(list(range(100)))  # Dask cannot recompute these if a worker is preempted.
    print(cluster.name, flush=True)
    input()
    print(client.submit(sum, numbers).result(240), client.submit(getpass.getuser).result(240))`;

class LabCluster extends EngineCluster {
  /** SparkDriver acts as the default account. */
  override envOf(account: string = 'two'): NodeJS.ProcessEnv {
    return super.envOf(account);
  }
}

let cluster: LabCluster;

const shared = (name: string) => join(cluster.sharedDir, name);

beforeAll(async () => {
  cluster = new LabCluster();
  await cluster.start();
  for (const [account, user] of Object.entries(USERS)) {
    const flags = ['--level', 'operate', '--role', 'lab', '--run-as', user];
    await cluster.logIn(account, (await cluster.output('admin', 'user', 'create', account, ...flags)).trim());
  }
  const launcher = readFileSync(join(projectRoot, 'integrations/openmpi/gang_mpirun.py'), 'utf8');
  const shebang = `#!${cluster.cached(await installPython())}`;
  writeFileSync(shared('gang-mpirun'), launcher.replace(/^#!.*/, shebang), { mode: 0o755 });
  const source = join(projectRoot, 'examples/mpi/allreduce.c');
  await execa('mpicc.openmpi', ['-o', shared('allreduce'), source], { env: { OMPI_CC: 'gcc' } });
});

afterAll(() => cluster?.stop());

async function expectPrivate(secret: string, owner: Account, colleague: Account): Promise<void> {
  const reveal = ['secret', 'show', secret, '--reveal'];
  expect(await cluster.output(owner, ...reveal)).toMatch(/PRIVATE KEY|^[0-9a-f]{64}$/m);
  await expect(cluster.output(colleague, ...reveal, '--json')).rejects.toThrow('NOT_ALLOWED');
  for (const flag of ['--secret', '--secret-file']) {
    const { status, stderr } = await cluster.run(colleague, ['job', 'run', '-d', flag, `KEY=${secret}`, '--', 'true']);
    expect({ status, stderr }).toEqual({ status: expect.toSatisfy(Boolean), stderr: expect.stringContaining(secret) });
  }
}

test("Spark, Dask, an array and an MPI gang all finish, and no account reads the other's key", async () => {
  const { python, workerPython } = await installDask();
  const daskOptions = { env: cluster.envOf('one'), extendEnv: false };
  const dask = execa(python, ['-c', DASK_PROGRAM, cluster.cached(workerPython)], daskOptions);
  onTestFinished(() => void dask.kill('SIGINT'));
  const daskJob = Promise.race([once(dask.stdout, 'data').then(([line]) => String(line).trim()), dask.then(String)]);
  const spark = new SparkDriver(cluster, await installSpark(undefined, (path) => cluster.cached(path)), {});
  onTestFinished(async () => void (await spark.process.end()));
  const sparkJob = await spark.evaluate<string>('sc.applicationId');
  spark.send('shuffle("map", "reduce")');
  await Promise.all([spark.untilHeld('map', 2), daskJob]);

  // The workers now have all CPUs.
  const script = `echo $MESOCTL_ARRAY_INDEX $(id -un) >>${shared('indexes')}`;
  const array = cluster.output('two', 'job', 'run', '--array', '1-4', '--cpus', '1', '--', script);
  const gangFlags = ['--nodes', '2', '--cpus', '1', '--mem', '512M'];
  const gang = cluster.output('one', 'job', 'run', ...gangFlags, '--', shared('gang-mpirun'), shared('allreduce'));
  // Their errors are reported below.
  for (const pending of [array, gang]) pending.catch(() => undefined);
  const states = async () => (await cluster.activeRuns('admin')).map(({ state }) => state).sort();
  const expectedStates = [...Array(4).fill('running'), 'waiting', 'waiting'];
  await cluster.until('the array and the gang are queued', async () => (await states()).length === 6);
  await expectPrivate(`${await daskJob}/dask.pem`, 'one', 'two');
  await expectPrivate(`${sparkJob}/_SPARK_AUTH_SECRET`, 'two', 'one');
  expect(await states()).toEqual(expectedStates);

  dask.stdin.end('\n');
  expect((await dask).stdout).toContain(`4950 ${USERS.one}`);
  for (const gate of ['map', 'reduce']) spark.open(gate);
  expect(await spark.result()).toEqual([16_668_333, 16_661_667, 16_665_000].map((sum, key) => [key, sum]));
  expect(spark.log).not.toContain('Lost executor');
  await spark.evaluate('sc.stop()');
  await array;
  const indexes = readFileSync(shared('indexes'), 'utf8').trim().split('\n').sort();
  expect(indexes).toEqual([1, 2, 3, 4].map((index) => `${index} ${USERS.two}`));
  expect((await gang).match(/process \d of 2 in member \d: sum 3/g)).toHaveLength(2);
});
