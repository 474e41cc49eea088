/** Installs the Java library with Maven, and builds the test programs in a project that depends on it. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from '../harness/conda.js';
import { DEPENDENCY_PLUGIN, MAVEN_FLAGS } from '../harness/maven.js';
import { projectRoot } from '../harness/process.mjs';
import { buildOnce } from './build-once.js';
import { BUILD_TIMEOUT_MS, type Programs } from './libraries.js';

/** These save CPU time in short-lived JVMs. */
export const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto'];
const PROGRAMS = ['clients/java/src/test/java/conformance', 'examples/java'];
const IMPORT = /^import .*/gm;
const SNIPPET_IMPORTS = ['java.nio.file', 'java.time', 'java.util', 'mesoctl', 'mesoctl.generated.Types'];

/** Runs Maven with a local repository of its own, which keeps the library out of the developer's. */
export async function maven(cwd: string, ...args: string[]): Promise<string> {
  const repository = `-Dmaven.repo.local=${join(TEST_CACHE, 'java-client-repository')}`;
  const options = {
    cwd,
    env: { MAVEN_OPTS: [process.env.MAVEN_OPTS, ...JVM_FLAGS].join(' ') },
    timeout: BUILD_TIMEOUT_MS,
  };
  return (await execa('mvn', [...MAVEN_FLAGS, '--no-transfer-progress', repository, ...args], options)).stdout;
}

function readmeBlocks(language: string): string[] {
  const readme = readFileSync(join(projectRoot, 'clients/java/README.md'), 'utf8');
  return [...readme.matchAll(/^```(\w+)\n(.*?)^```/gms)].flatMap(([, name, code]) => (name === language ? code : []));
}

/** Writes a user's project, with the dependency and the examples of the README. */
function writeProject(project: string, libraryPom: string): void {
  const sources = join(project, 'src/main/java');
  for (const program of PROGRAMS) cpSync(join(projectRoot, program), sources, { recursive: true });
  const [hello, ...snippets] = readmeBlocks('java');
  writeFileSync(join(sources, 'Hello.java'), hello);
  const imports = [...SNIPPET_IMPORTS.map((name) => `import ${name}.*;`), ...(snippets.join('').match(IMPORT) ?? [])];
  const methods = snippets.map((code, i) => `void snippet${i}() {\n${code.replace(IMPORT, '')}}`);
  writeFileSync(
    join(sources, 'Snippets.java'),
    [...imports, 'class Snippets { Client client; Offer offer;', ...methods, '}'].join('\n'),
  );
  // The library's plugins are already downloaded, and its compiler flags then cover the examples too.
  const settings = libraryPom.match(/<(properties|build)>.*?<\/\1>/gs) ?? [];
  writeFileSync(
    join(project, 'pom.xml'),
    `<project>
      <modelVersion>4.0.0</modelVersion>
      <groupId>example</groupId><artifactId>example</artifactId><version>1</version>
      <dependencies>${readmeBlocks('xml')[0]}</dependencies>
      ${settings.join('\n')}
    </project>`,
  );
}

export async function build() {
  const foldersIn = (root: string) => ({ library: join(root, 'source/clients/java'), project: join(root, 'project') });
  const inputs = ['clients/java', 'examples/java', 'test/clients/java-library.ts'];
  const directory = await buildOnce('java', inputs, async (root) => {
    const { library, project } = foldersIn(root);
    await maven(library, 'install', '-Dmaven.test.skip');
    writeProject(project, readFileSync(join(library, 'pom.xml'), 'utf8'));
    await maven(project, 'compile', `${DEPENDENCY_PLUGIN}:copy-dependencies`, '-DoutputDirectory=lib');
  });
  const { library, project } = foldersIn(directory);
  const commandOf = (main: string) => ['java', ...JVM_FLAGS, '-cp', `${project}/target/classes:${project}/lib/*`, main];
  return { library, project, commandOf };
}

export async function install(): Promise<Programs> {
  const { commandOf } = await build();
  return {
    conformance: commandOf('conformance.Conformance'),
    example: commandOf('RunTasks'),
    crawler: commandOf('Crawler'),
    executor: commandOf('ShellExecutor'),
    ticker: commandOf('Ticker'),
  };
}
