/**
 * Compares a Spark SQL job on mesoctl with the same job on Spark's standalone manager, and fails if the results differ.
 *
 *   npm run bench -- spark-sql [--rows 10000000] [--runs 3]
 *
 * The query shuffles two generated tables for a join, and then aggregates. Each manager has two agents or workers on
 * loopback, with an executor of one core and 1 GB on each. Both use spark.authenticate, and the JVM flags of the tests.
 * The daemons of both are started beforehand. The query starts when both executors have registered.
 *
 * Requires root, JDK 25, Maven 3.10 and micromamba. The first run downloads PySpark.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { createUserEnvironment } from '../clients/dev-cluster.js';
import { JVM_FLAGS } from '../clients/java-library.js';
import { install, type SparkSettings, submitCommand } from '../engines/install-spark.js';
import { startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { projectRoot, StartedProcess, until } from '../harness/process.mjs';
import { compare, parseCount } from './compare.js';
import type { Figures } from './figures.js';
import { enterNetworkNamespace } from './peers/network-namespace.js';
import { printHeader } from './report.js';

const STANDALONE_URL = 'spark://127.0.0.1:7077';
const AUTHENTICATION = { 'spark.authenticate': true, 'spark.authenticate.secret': randomUUID() };
const SETTINGS = {
  'spark.cores.max': 2,
  'spark.executor.cores': 1,
  'spark.executor.memory': '1g',
  'spark.mesoctl.user': 'root',
  'spark.scheduler.minRegisteredResourcesRatio': 1,
  'spark.sql.autoBroadcastJoinThreshold': -1,
  'spark.sql.shuffle.partitions': 8,
};

const { values } = parseArgs({
  options: { rows: { type: 'string', default: '10000000' }, runs: { type: 'string', default: '3' } },
});
const rowCount = parseCount('--rows', values.rows);
const runs = parseCount('--runs', values.runs);
const spark = await install();
enterNetworkNamespace();
printHeader(`a join of ${rowCount} rows on two executors`);

const cluster = await startCluster({
  agents: 2,
  master: { args: ['--services'] },
  agent: { resources: 'cpus:1;mem:2048' },
});
const cwd = cluster.scratchDir;
const env = { ...createUserEnvironment(cwd), SPARK_HOME: spark.home, SPARK_LOCAL_IP: '127.0.0.1' };
let firstResult: unknown;

/** `cluster.stop` kills the daemon, because its environment names the scratch directory. */
async function startDaemon(name: string, args: readonly string[], readyLine: string): Promise<void> {
  const options = [...JVM_FLAGS, ...Object.entries(AUTHENTICATION).map(([key, value]) => `-D${key}=${value}`)];
  const daemon = new StartedProcess({
    ...{ name, args, cwd, command: join(spark.home, 'bin/spark-class'), logPath: join(cwd, `${name}.log`) },
    env: {
      ...env,
      SPARK_DAEMON_JAVA_OPTS: options.join(' '),
      SPARK_WORKER_DIR: join(cwd, name),
      SPARK_LOCAL_DIRS: cwd,
    },
  });
  await until(`${name} is ready`, () => daemon.log().includes(readyLine), { explain: () => daemon.log() });
}

async function measure(settings: SparkSettings): Promise<Figures> {
  const script = join(projectRoot, 'test/bench/spark-sql.py');
  const [program, ...args] = submitCommand(spark, script, { ...SETTINGS, ...settings });
  const options = { cwd, env, extendEnv: false, timeout: 600_000 };
  const { durationMs, stdout } = await execa(program, [...args, String(rowCount)], options);
  const { executors, rows, seconds } = JSON.parse(stdout) as { executors: number; rows: number[][]; seconds: number };
  firstResult ??= rows;
  assert.deepEqual(rows, firstResult);
  assert.equal(
    rows.reduce((sum, [, count]) => sum + count, 0),
    rowCount,
  );
  assert.equal(executors, 2);
  return { 'Whole spark-submit, s': durationMs / 1000, 'Query, s': seconds };
}

try {
  await untilAgentsActive(cluster);
  await startDaemon('standalone', ['org.apache.spark.deploy.master.Master', '--host', '127.0.0.1'], 'ALIVE');
  const worker = ['org.apache.spark.deploy.worker.Worker', '--cores', '1', '--memory', '2g', STANDALONE_URL];
  await Promise.all(['worker1', 'worker2'].map((name) => startDaemon(name, worker, 'Successfully registered')));
  const standalone = {
    ...AUTHENTICATION,
    'spark.master': STANDALONE_URL,
    'spark.driver.extraJavaOptions': JVM_FLAGS.join(' '),
  };
  const systems = new Map([
    ['mesoctl', () => measure({ 'spark.master': `spark+mesoctl://${cluster.master.address}` })],
    ['standalone', () => measure(standalone)],
  ]);
  await compare(systems, runs);
  console.log('# All runs returned the same rows.');
} finally {
  await cluster.stop();
}
