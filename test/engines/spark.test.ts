/** PySpark from PyPI runs on two hosts with a team's account. The long form covers each supported minor version. */
import { chmodSync, mkdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { JVM_FLAGS } from '../clients/java-library.js';
import { isLong } from '../harness/long.js';
import { projectRoot, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { EngineCluster, MEMBER, type RunSummary, TEAM, VIEWER } from './engine-cluster.js';
import {
  build,
  install,
  type Spark,
  type SparkSettings,
  SUPPORTED_VERSIONS,
  TESTED_VERSIONS,
} from './install-spark.js';
import { SparkDriver } from './spark-driver.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const README = readFileSync(join(projectRoot, 'integrations/spark/README.md'), 'utf8');
const COLLEAGUE = 'colin';
const SUMS = [
  [0, 16_668_333],
  [1, 16_661_667],
  [2, 16_665_000],
];

interface Run extends RunSummary {
  readonly verdict: { readonly code: string };
  readonly definition: { readonly priority?: number; readonly where?: object };
  readonly tasks: readonly { readonly id: string; readonly host: string }[];
}

let cluster: EngineCluster;

beforeAll(async () => {
  cluster = new EngineCluster();
  await cluster.start([], ['--agent-ping-timeout', '4secs']);
});
afterAll(() => cluster?.stop());

const installForTasks = (version?: string) => install(version, (path) => cluster.cached(path));
const blocks = (language: string) =>
  README.split(`\`\`\`${language}\n`)
    .slice(1)
    .map((rest) => rest.split('```')[0]);
const firstBlock = (language: string) => blocks(language)[0];
const runsOf = async (job: string) => (await cluster.activeRuns()).filter((run) => run.job === job);
const statesOf = async (job: string) => (await runsOf(job)).map(({ state }) => state).sort();
const detailsOf = async (job: string) =>
  Promise.all((await runsOf(job)).map(({ id }) => cluster.get<Run>(`runs/${id}`)));
const untilExpired = (job: string) =>
  until('the job is deleted', async () => !(await exists(job)), { deadlineMs: 90_000, pollMs: 1000 });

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
      'spark.executorEnv.MY_TOKEN': 'hidden',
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

  step('keeps all its secrets from a colleague with the same role', async () => {
    await cluster.addTeam(TEAM, MEMBER, COLLEAGUE);
    for (const name of ['_SPARK_AUTH_SECRET', 'MY_TOKEN']) {
      const show = (...flags: string[]) => cluster.output(COLLEAGUE, 'secret', 'show', `${job}/${name}`, ...flags);
      expect(await show()).toMatch(new RegExp(`job.*${job}(?!/)`, 'i'));
      await expect(show('--reveal', '--json')).rejects.toThrow('NOT_ALLOWED');
    }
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

  step('logs that it uses the default number of executors', () =>
    expect(driver.log).toMatch(/WARN.*default of 2 executors.*--num-executors/),
  );

  step('gives its executors the priority of an ordinary run, which therefore cannot preempt them', async () => {
    const flags = ['--cpus', '2', '--where', 'node=a1', '--max-wait', '20s'];
    await expect(cluster.output(MEMBER, 'job', 'run', ...flags, '--', 'true')).rejects.toThrow('missed');
    expect(await detailsOf(job)).toMatchObject(Array(2).fill({ definition: { priority: 50 } }));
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

  step('reads a file whose name is not ASCII', async () => {
    const path = join(cluster.sharedDir, 'München.txt');
    writeFileSync(path, 'Grüße');
    expect(await driver.evaluate(`sc.textFile("${path}", 1).collect()`)).toEqual(['Grüße']);
  });

  step("links to the executor's log in the web UI", async () => {
    const [task] = (await detailsOf(job)).flatMap(({ tasks }) => tasks.filter(({ host }) => host));
    const [url] = await driver.evaluate<string[]>('log_urls()');
    const [, origin, framework, id] = /^(.+)\/ui\/tasks\/([^/]+)\/([^/]+)$/.exec(url) ?? [];
    expect([origin, id]).toEqual([`https://${cluster.envOf().MESOCTL_MASTER}`, task.id]);
    expect(await cluster.output(MEMBER, 'task', 'show', id, '--json')).toContain(`"${framework}"`);
  });

  step("continues after a pause that outlasts its lease, within the role's new maximum priority", async () => {
    driver.process.signal('SIGSTOP');
    try {
      await cluster.output('admin', 'quota', 'set', TEAM, '--max-priority', '30');
      await untilExpired(job);
      await expectNothingLeftOf(job);
    } finally {
      driver.process.signal('SIGCONT');
    }
    expect(await driver.evaluate('shuffle("gate", "gate")')).toEqual(SUMS);
    expect(driver.log).toContain(`The lease of job ${job} has expired`);
    expect(await detailsOf(job)).toMatchObject(Array(2).fill({ definition: { priority: 30 } }));
    await cluster.output('admin', 'quota', 'set', TEAM, '--max-priority', 'none');
  });

  step('loses its runs, job and key when the lease expires after SIGKILL', async () => {
    await driver.process.end('SIGKILL');
    const killedAt = Date.now();
    await untilExpired(job);
    expect(await runsOf(job)).toEqual([]);
    const note = `${Math.round((Date.now() - killedAt) / 1000)} s after SIGKILL`;
    await expectNothingLeftOf(job);
    return note;
  });
});

describe('with a faulty agent, and room for one executor on each agent', () => {
  let driver: SparkDriver;
  let javaHome: string;
  const compute = () => driver.evaluate('sc.range(5, numSlices=1).sum()');

  /** Starts a session in which `java` runs `command` on the first agent that starts it. Resolves with its job. */
  async function startWithFault(command: string, settings: Readonly<Record<string, string>>): Promise<string> {
    await driver.evaluate('sc.stop()');
    rmSync(join(javaHome, 'first'), { force: true });
    writeFileSync(join(javaHome, 'fault'), command);
    return driver.restart(settings);
  }

  async function firstAgent(): Promise<{ name: string; host: string }> {
    const link = await cluster.until('an executor is launched', () => readlinkSync(join(javaHome, 'first')));
    const [ip, host] = link.split(',');
    return { name: cluster.agents.find((agent) => cluster.network.ipOf(agent) === ip) ?? ip, host };
  }

  const untilWaitsAwayFrom = (job: string, host: string) =>
    cluster.until(`an executor waits for another agent than ${host}`, async () => {
      const waiting = (await detailsOf(job)).find(({ verdict }) => verdict.code === 'queued');
      expect(waiting?.definition.where).toEqual({ hostname: { not: host } });
      return true;
    });

  beforeAll(async () => {
    const spark = await installForTasks();
    javaHome = join(cluster.sharedDir, 'java');
    mkdirSync(join(javaHome, 'bin'), { recursive: true });
    chmodSync(javaHome, 0o777);
    const script = [
      '#!/bin/sh',
      `ln -sT "$SPARK_LOCAL_IP,$HOST" ${javaHome}/first`,
      `[ "$(readlink ${javaHome}/first)" != "$SPARK_LOCAL_IP,$HOST" ] || . ${javaHome}/fault`,
      `exec ${spark.javaHome}/bin/java "$@"`,
    ];
    writeFileSync(join(javaHome, 'bin/java'), script.join('\n'), { mode: 0o755 });
    driver = new SparkDriver(cluster, spark, {
      // The first session only starts the JVM.
      'spark.mesoctl.image': 'missing:1',
      'spark.executorEnv.JAVA_HOME': javaHome,
      'spark.mesoctl.cpus': 2,
      // Spark itself must not notice the loss of an agent.
      'spark.network.timeout': '1h',
    });
  });
  afterAll(() => driver?.process.end());

  test('keeps replacements off an agent on which executors cannot start', async () => {
    const job = await startWithFault('exit 1', { 'spark.executor.instances': '2' });
    expect(await compute()).toBe(10);
    await untilWaitsAwayFrom(job, (await firstAgent()).host);
  });

  test('keeps replacements off an agent that Spark has excluded', async () => {
    const job = await startWithFault('', {
      'spark.executor.instances': '2',
      'spark.excludeOnFailure.enabled': 'true',
      'spark.excludeOnFailure.killExcludedExecutors': 'true',
      'spark.excludeOnFailure.application.maxFailedTasksPerExecutor': '1',
      'spark.excludeOnFailure.application.maxFailedExecutorsPerNode': '1',
    });
    const { host, name } = await firstAgent();
    driver.send(`fail_on("${cluster.network.ipOf(name)}", "both")`);
    await driver.untilHeld('both', 2);
    driver.open('both');
    expect(await driver.result()).toBe(2);
    await untilWaitsAwayFrom(job, host);
    expect(driver.log).not.toContain('as it has been excluded');
  });

  // The cluster needs 20 seconds to notice each loss. Spark's heartbeats would also end a connected executor.
  test.each(isLong ? ['starting', 'connected'] : ['starting'])(
    'replaces a %s executor whose agent becomes unreachable',
    async (state) => {
      await startWithFault(state === 'starting' ? 'sleep infinity' : '', { 'spark.executor.instances': '1' });
      const { name } = await firstAgent();
      if (state === 'connected') await compute();
      cluster.network.cut(name, 'both');
      try {
        expect(await compute()).toBe(10);
      } finally {
        cluster.network.heal(name, 'both');
      }
      await cluster.until('all agents are active', async () => (await cluster.activeAgents()) === 2);
    },
  );
});

test.each(TESTED_VERSIONS)('PySpark %s reports why a session cannot start', async (version) => {
  const driver = await startForTest({ 'spark.mesoctl.image': 'missing:1' }, version);
  const restartWith = (key: string, value: string) => driver.restart({ [key]: value });
  const compute = () => driver.evaluate('sc.range(1).sum()');

  await expect(compute()).rejects.toThrow(/3 executors in a row could not start: image-unavailable.*missing:1/);
  await expectNothingLeftOf(await driver.evaluate('sc.applicationId'));
  await expect(compute()).rejects.toThrow('image-unavailable');

  await restartWith('spark.executorEnv.SPARK_HOME', '/nowhere');
  await expect(compute()).rejects.toThrow(/stderr ends with:.*Spark is not in '\/nowhere'/s);

  await restartWith('spark.executor.instances', '0');
  await cluster.output(MEMBER, 'job', 'delete', await driver.evaluate<string>('sc.applicationId'), '--yes');
  await driver.evaluate('sc._jsc.sc().requestExecutors(1)');
  await expect(compute()).rejects.toThrow(/Cannot run executors on mesoctl: .*spark-.*The job was deleted/);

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

test("the README's job runs a driver, and its second run leaves the team's quota to the executors", async () => {
  const { home, jar, javaHome, python } = await installForTasks();
  const [script, gate, file] = ['total.py', 'open', 'nightly.yaml'].map((name) => join(cluster.sharedDir, name));
  writeFileSync(
    script,
    `import os, time\nwhile not os.path.exists("${gate}"): time.sleep(0.1)\n${firstBlock('python')}`,
  );
  const { MESOCTL_MASTER = '' } = cluster.envOf();
  const env = { JAVA_HOME: javaHome, PYSPARK_PYTHON: python, SPARK_HOME: home, JDK_JAVA_OPTIONS: JVM_FLAGS.join(' ') };
  const variables = Object.entries(env).map(([name, value]) => `  ${name}: ${value}\n`);
  const definition = firstBlock('yaml')
    .replace(/\/opt\/spark\/\S+\.jar/, jar)
    .replace('/opt/spark', home)
    .replace('/shared/total.py', script)
    .replace('m1:5050,m2:5050,m3:5050', MESOCTL_MASTER)
    .replace('from: ca.pem', `from: ${cluster.caFile}`)
    .replace('env:\n', `env:\n${variables.join('')}`);
  writeFileSync(file, definition);
  await cluster.addTeam('etl', 'erin');
  const [, setup, deployment] = blocks('sh');
  await cluster.shell('admin', `set -e; mesoctl quota set etl --limit cpus=2; ${setup}`);
  await cluster.shell('erin', deployment.replace('nightly.yaml', file));

  for (let count = 0; count < 2; count++) await cluster.output('erin', 'job', 'run', '-d', 'etl/nightly');
  const [first, second] = await cluster.until('one driver runs, and the other waits for the quota', async () => {
    const runs = await cluster.activeRuns('erin');
    const pair = ['running', 'over-quota'].flatMap((code) => runs.filter((run) => (run as Run).verdict.code === code));
    return new Set(pair.map(({ state }) => state)).size === 2 && pair;
  });
  if (!isLong) await cluster.output('erin', 'job', 'stop', second.id);
  writeFileSync(gate, '');
  for (const { id } of isLong ? [first, second] : [first])
    expect(await cluster.output('erin', 'job', 'logs', '--follow', id)).toContain('500500');
});
