/** Caches Singularity from Maven Central, and the Java 8 that it needs from conda-forge. */
import { join } from 'node:path';
import { execa } from 'execa';
import { installFromConda, TEST_CACHE } from '../harness/conda.js';
import { DEPENDENCY_PLUGIN, MAVEN_FLAGS } from '../harness/maven.js';

const VERSION = '1.5.0';
const SHA256 = '2575301034d722928960323d1f8b8b861372ee2bb92a5512b4f2a52687bb6bef';

/** $1 is the directory and $2 the jar. The marker is written last, so an interrupted download is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
rm -rf "$1"
mvn ${MAVEN_FLAGS.join(' ')} --quiet ${DEPENDENCY_PLUGIN}:copy \\
  -Dartifact=com.hubspot:SingularityService:${VERSION}:jar:shaded -DoutputDirectory="$1"
echo "${SHA256}  $2" | sha256sum --check --quiet
touch "$1/.installed"`;

export async function install(): Promise<{ readonly java: string; readonly jar: string }> {
  const java = join(await installFromConda('openjdk', 8), 'java');
  const directory = join(TEST_CACHE, `singularity-${VERSION}`);
  const jar = join(directory, `SingularityService-${VERSION}-shaded.jar`);
  await execa('flock', [`${directory}.lock`, 'sh', '-ec', INSTALL, 'sh', directory, jar], {
    cwd: TEST_CACHE,
    env: { MAVEN_OPTS: `${process.env.MAVEN_OPTS ?? ''} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC` },
  });
  return { java, jar };
}
