/** PySpark from PyPI runs on two hosts with a team's account. The long form covers each supported minor version. */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { JVM_FLAGS } from '../clients/java-library.js';
import { isLong } from '../harness/long.js';
import { projectRoot, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { EngineCluster, MEMBER, VIEWER } from './engine-cluster.js';
import {
  build,
  install,
  type Spark,
  type SparkSettings,
  SUPPORTED_VERSIONS,
  submitCommand,
  TESTED_VERSIONS,
} from './install-spark.js';
import { SparkDriver } from './spark-driver.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const README = readFileSync(join(projectRoot, 'integrations/spark/README.md'), 'utf8');
const SUMS = [
  [0, 16_668_333],
  [1, 16_661_667],
  [2, 16_665_000],
];

let cluster: EngineCluster;

beforeAll(async () => {
  cluster = new EngineCluster();
  await cluster.start();
});
afterAll(() => cluster?.stop());

const installForTasks = (version?: string) => install(version, (path) => cluster.cached(path));
const firstBlock = (language: string) => README.split(`\`\`\`${language}\n`)[1].split('```')[0];
const runsOf = async (job: string) => (await cluster.activeRuns()).filter((run) => run.job === job);
const statesOf = async (job: string) => (await runsOf(job)).map(({ state }) => state).sort();

async function exists(job: string): Promise<boolean> {
  return (await cluster.get<{ items: { name: string }[] }>('jobs')).items.some(({ name }) => name === job);
}

async function expectNothingLeftOf(job: string): Promise<void> {
  await cluster.until('the job is deleted', async () => !(await exists(job)));
  for (const command of ['secret list --json', 'task list --json --filter state=RUNNING'])
    await cluster.until(
      `${command} omits the job`,
      async () => !(await cluster.shell(MEMBER, `mesoctl ${command}`)).includes(job),
    );
}

async function startForTest(settings: SparkSettings, version?: string): Promise<SparkDriver> {
  const driver = new SparkDriver(cluster, await installForTasks(version), settings);
  onTestFinished(async () => {
    await driver.process.end();
  });
  return driver;
}

test('the build has run the formatter, Checkstyle and the unit tests, and the README has its versions', async () => {
  const { jar, log } = await build();
  const output = readFileSync(log, 'utf8');
  expect(output).toMatch(/Spotless\.Java is keeping [1-9]\d+ files clean/);
  expect(output).toContain('You have 0 Checkstyle violations');
  expect(output).toMatch(/Tests run: [1-9]\d+, Failures: 0, Errors: 0, Skipped: 0$/m);
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  expect(basename(jar)).toBe(`mesoctl-spark-${version}.jar`);
  expect(new Set(README.match(/\b4\.\d+\.\d+/g))).toEqual(new Set(SUPPORTED_VERSIONS));
});

describe.each(TESTED_VERSIONS)('PySpark %s in an image, with dynamic allocation', (version) => {
  const step = createSteps();
  let spark: Spark;
  let driver: SparkDriver;
  let job: string;

  afterAll(() => driver?.process.end());

  step('starts without executors', async () => {
    spark = await installForTasks(version);
    const { imageKeys, sharedDir } = cluster;
    driver = new SparkDriver(cluster, spark, {
      'spark.mesoctl.image': imageKeys.image,
      'spark.mesoctl.volumes': { ...imageKeys.volumes, [sharedDir]: { host: sharedDir } },
      'spark.mesoctl.unique': 'hostname',
      'spark.executorEnv.SPARK_HOME': spark.home,
      'spark.executorEnv.JAVA_HOME': spark.javaHome,
      'spark.dynamicAllocation.enabled': true,
      'spark.dynamicAllocation.executorIdleTimeout': '3s',
      'spark.dynamicAllocation.shuffleTracking.timeout': '3s',
      'spark.task.maxFailures': 1,
    });
    job = await driver.evaluate('sc.applicationId');
    expect(await driver.evaluate('sc.version')).toBe(version);
    expect(await cluster.get(`jobs/${job}`)).toMatchObject({ runs: [] });
  });

  step('grows to both hosts', async () => {
    driver.send('shuffle("map", "reduce")');
    const places = cluster.agents.map((agent) => ({ ip: cluster.network.ipOf(agent), image: cluster.imageKeys.image }));
    expect(new Set(await driver.untilHeld('map', 2))).toEqual(new Set(places));
    driver.open('map');
    await driver.untilHeld('reduce', 2);
  });

  step('authenticates with a key that a view account cannot read', async () => {
    expect(driver.log).toMatch(/SecurityManager: authentication enabled/);
    const reveal = ['secret', 'show', `${job}/_SPARK_AUTH_SECRET`, '--reveal'];
    const key = (await cluster.output(MEMBER, ...reveal)).trim();
    expect(key).toMatch(/^[0-9a-f]{64}$/);
    await expect(cluster.output(VIEWER, ...reveal, '--json')).rejects.toThrow('NOT_ALLOWED');
    const [run] = await runsOf(job);
    for (const path of [`jobs/${job}`, `runs/${run.id}`])
      expect(JSON.stringify(await cluster.get(path, VIEWER))).not.toContain(key);
    expect(driver.log).not.toContain(key);
  });

  step('completes a shuffle although six busy executors are preempted and no task may fail', async () => {
    for (const executors of [4, 6, 8]) {
      await cluster.preemptAll();
      await driver.untilHeld('reduce', executors);
    }
    driver.open('reduce');
    expect(await driver.result()).toEqual(SUMS);
    expect(driver.log.match(/Lost executor \d+ .*\(preempted\)/g)).toHaveLength(6);
  });

  step('returns to zero executors', () =>
    cluster.until('no run is active', async () => (await runsOf(job)).length === 0),
  );

  step('counts the crash of an executor against its task', () =>
    expect(driver.evaluate('crash()')).rejects.toThrow(/caused by one of the running tasks.*\(exited\)/),
  );

  step('deletes its job and its key when it stops', async () => {
    await driver.evaluate('sc.stop()');
    expect(await exists(job)).toBe(false);
    await expectNothingLeftOf(job);
  });
});

describe('without an image, with one running and one waiting executor', () => {
  const step = createSteps();
  let driver: SparkDriver;
  let job: string;

  afterAll(() => driver?.process.end());

  step('logs why the executor waits', async () => {
    driver = new SparkDriver(cluster, await installForTasks(), {
      'spark.mesoctl.where': { node: 'a1' },
      'spark.mesoctl.cpus': 2,
      'spark.network.crypto.enabled': true,
    });
    job = await driver.evaluate('sc.applicationId');
    driver.send('shuffle("gate", "gate")');
    await driver.untilHeld('gate', 1);
    expect(await statesOf(job)).toEqual(['running', 'waiting']);
    await cluster.until('the verdict is logged', () => /Executor \d is waiting: .*spark-/.test(driver.log));
  });

  step('computes while the master is down, and keeps its runs', async () => {
    const before = (await runsOf(job)).map(({ id, state }) => ({ id, state }));
    await cluster.withoutMaster(async () => {
      driver.open('gate');
      expect(await driver.result()).toEqual(SUMS);
      if (isLong) await sleep(120_000);
    });
    // Only renewals let the job outlast a whole lease after the restart.
    if (isLong) await sleep(70_000);
    expect(await driver.evaluate('shuffle("gate", "gate")')).toEqual(SUMS);
    expect(await runsOf(job)).toMatchObject(before);
  });

  step('loses its runs, job and key when the lease expires after SIGKILL', async () => {
    await driver.process.end('SIGKILL');
    const killedAt = Date.now();
    await until('the job is deleted', async () => !(await exists(job)), { deadlineMs: 90_000, pollMs: 1000 });
    expect(await runsOf(job)).toEqual([]);
    const note = `${Math.round((Date.now() - killedAt) / 1000)} s after SIGKILL`;
    await expectNothingLeftOf(job);
    return note;
  });
});

test.each(TESTED_VERSIONS)('PySpark %s reports why a session cannot start', async (version) => {
  const driver = await startForTest({ 'spark.mesoctl.image': 'missing:1' }, version);
  const restartWith = (key: string, value: string) => driver.evaluate(`restart("${key}", "${value}")`);
  const compute = () => driver.evaluate('sc.range(1).sum()');

  await expect(compute()).rejects.toThrow(/3 executors in a row could not start: image-unavailable.*missing:1/);
  await expectNothingLeftOf(await driver.evaluate('sc.applicationId'));
  await expect(compute()).rejects.toThrow('image-unavailable');

  await restartWith('spark.executorEnv.SPARK_HOME', '/nowhere');
  await expect(compute()).rejects.toThrow(/stderr ends with:.*Spark is not in '\/nowhere'/s);

  await restartWith('spark.executor.instances', '0');
  await cluster.output(MEMBER, 'job', 'delete', await driver.evaluate<string>('sc.applicationId'), '--yes');
  await driver.evaluate('sc._jsc.sc().requestExecutors(1)');
  await expect(compute()).rejects.toThrow(/Cannot run executors on mesoctl: .*spark-/);

  await expect(restartWith('spark.mesoctl.memory', '1G')).rejects.toThrow('Did you mean "mem"?');
  await driver.evaluate('SparkContext._jvm.System.clearProperty("spark.authenticate")');
  await expect(restartWith('spark.app.name', 'open')).rejects.toThrow('-javaagent:JAR, or set spark.authenticate');
});

test("the README's first example runs against mesoctl dev", async () => {
  const { jar, python } = await install();
  const script = `. "$1/activate"; cp "$2" .; echo "$3" >total.py; ${firstBlock('sh')}`;
  const command = ['sh', '-ec', script, 'sh', dirname(python), jar, firstBlock('python')];
  const output = await withDevCluster((run) => run(['env', `JDK_JAVA_OPTIONS=${JVM_FLAGS.join(' ')}`, ...command]));
  expect(output).toBe('500500');
});

if (isLong)
  test("the driver runs in a team's job", async () => {
    const script = join(cluster.sharedDir, 'total.py');
    writeFileSync(script, firstBlock('python'));
    const { MESOCTL_MASTER, MESOCTL_TOKEN_FILE = '' } = cluster.envOf();
    await cluster.output(MEMBER, 'secret', 'set', 'data/token', '--file', MESOCTL_TOKEN_FILE);
    const settings = { 'spark.executor.instances': 1, 'spark.mesoctl.where': { node: 'a2' } };
    const job = {
      ...{ kind: 'job', name: 'driver', mem: '2G', network: 'host', where: { node: 'a1' } },
      args: submitCommand(await installForTasks(), script, settings),
      env: { MESOCTL_MASTER, MESOCTL_CA_FILE: 'ca.pem', MESOCTL_TOKEN_FILE: 'token' },
      files: { 'ca.pem': { from: cluster.caFile }, token: { secret: 'data/token' } },
    };
    writeFileSync(cluster.path('driver.json'), JSON.stringify(job));
    await cluster.output(MEMBER, 'app', 'deploy', cluster.path('driver.json'));
    expect(await cluster.output(MEMBER, 'job', 'run', 'driver')).toContain('500500');
  });
