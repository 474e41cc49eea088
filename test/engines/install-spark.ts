/** Installs PySpark from PyPI, and builds the jar of integrations/spark outside the checkout. */
import { readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { buildOnce } from '../clients/build-once.js';
import { JVM_FLAGS, maven } from '../clients/java-library.js';
import { isLong } from '../harness/long.js';
import { installFromPypi } from '../harness/pypi.js';

/** One release of each supported minor version, newest first. */
export const SUPPORTED_VERSIONS = ['4.3.0', '4.2.1', '4.1.4', '4.0.6'];
export const TESTED_VERSIONS = isLong ? SUPPORTED_VERSIONS : SUPPORTED_VERSIONS.slice(0, 1);

const PROJECT = 'integrations/spark';

export interface Spark {
  readonly jar: string;
  readonly home: string;
  readonly python: string;
  readonly javaHome: string;
}

export type SparkSettings = Readonly<Record<string, string | number | boolean | object>>;

/** Builds the jar. The linters and unit tests also run here, because test files cannot download Maven's plugins. */
export async function build(): Promise<{ jar: string; log: string }> {
  const inputs = [
    `${PROJECT}/src`,
    `${PROJECT}/pom.xml`,
    'clients/java/src/main',
    'clients/java/checkstyle.xml',
    'test/engines/install-spark.ts',
  ];
  const root = await buildOnce('spark', inputs, async (directory) => {
    const args = ['spotless:check', 'checkstyle:check', 'package', `-DargLine=${JVM_FLAGS.join(' ')}`];
    writeFileSync(join(directory, 'log'), await maven(join(directory, 'source', PROJECT), ...args));
  });
  const target = join(root, 'source', PROJECT, 'target');
  const [jar] = readdirSync(target).filter((name) => name.endsWith('.jar'));
  return { jar: join(target, jar), log: join(root, 'log') };
}

/** Installs all tested versions, and resolves with the paths of one, after passing each through `translate`. */
export async function install(version = TESTED_VERSIONS[0], translate = (path: string) => path): Promise<Spark> {
  for (const each of TESTED_VERSIONS) await installFromPypi('pyspark', each);
  const bin = await installFromPypi('pyspark', version);
  const lib = join(bin, '../lib');
  return {
    jar: translate((await build()).jar),
    home: translate(join(lib, readdirSync(lib)[0], 'site-packages/pyspark')),
    python: translate(join(bin, 'python')),
    javaHome: await findJavaHome(version),
  };
}

/** Returns the JDK on the PATH, or Debian's for Spark 4.0 and 4.1, which do not run on Java 25. */
async function findJavaHome(sparkVersion: string): Promise<string> {
  if (/^4\.[01]\./.test(sparkVersion)) return '/usr/lib/jvm/default-java';
  const { stdout } = await execa('sh', ['-c', 'command -v javac']);
  return join(realpathSync(stdout), '../..');
}

/** Returns a spark-submit command with small JVMs that start quickly. */
export function submitCommand(
  { home, jar, javaHome, python }: Spark,
  script: string,
  settings: SparkSettings = {},
): string[] {
  const all: SparkSettings = {
    'spark.master': 'spark+mesoctl://',
    'spark.driver.extraJavaOptions': [`-javaagent:${jar}`, ...JVM_FLAGS].join(' '),
    'spark.executor.extraJavaOptions': JVM_FLAGS.join(' '),
    'spark.executor.memory': '512m',
    'spark.ui.enabled': false,
    ...settings,
  };
  const flags = Object.entries(all).flatMap(([key, value]) => [
    '--conf',
    `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  ]);
  const variables = [`SPARK_HOME=${home}`, `JAVA_HOME=${javaHome}`, `PYSPARK_PYTHON=${python}`];
  return ['env', ...variables, join(home, 'bin/spark-submit'), ...flags, script];
}
