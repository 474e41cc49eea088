/** Caches Kafka from Maven Central. Only the long form runs it. */
import { mkdirSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from '../harness/conda.js';
import { isLong } from '../harness/long.js';
import { DEPENDENCY_PLUGIN, MAVEN_FLAGS } from '../harness/maven.js';
import { busyboxLayer, installedLayer, symlink } from '../images/layers.js';
import { tar } from '../unit/fetcher/archives.js';

export const KAFKA_JARS = join(TEST_CACHE, 'kafka-4.4.0');

/** $1 is the directory and $2 the POM. The marker is written last, so an interrupted download is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
rm -rf "$1"
mvn ${MAVEN_FLAGS.join(' ')} --quiet --file "$2" ${DEPENDENCY_PLUGIN}:copy-dependencies \\
  -DoutputDirectory="$1"
touch "$1/.installed"`;

export async function install(): Promise<void> {
  if (!isLong) return;
  const pom = join(import.meta.dirname, 'kafka/pom.xml');
  mkdirSync(TEST_CACHE, { recursive: true });
  await execa('flock', [`${KAFKA_JARS}.lock`, 'sh', '-ec', INSTALL, 'sh', KAFKA_JARS, pom]);
}

/** Returns the layers of an image with a shell and this machine's Java. */
export function javaLayers(): readonly Buffer[] {
  const home = realpathSync('/usr/lib/jvm/default-java');
  const libraries = readdirSync(join(home, 'lib')).filter((name) =>
    /^lib(java|jimage|net|extnet|nio|zip|verify|management.*)\.so$/.test(name),
  );
  const paths = (names: readonly string[]) => names.map((name) => join(home, name));
  return [
    busyboxLayer(),
    installedLayer({
      binaries: paths(['bin/java', 'lib/server/libjvm.so', ...libraries.map((name) => `lib/${name}`)]),
      data: paths(['conf', 'lib/jvm.cfg', 'lib/modules', 'lib/tzdb.dat']),
    }),
    tar([symlink('bin/java', join(home, 'bin/java'))]),
  ];
}
