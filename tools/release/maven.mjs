// Runs Maven for the release scripts.
import { run } from './shell.mjs';

/** The prefix filter would contact each repository that the POM of a dependency names, in addition to Maven Central. */
const FLAGS = ['--batch-mode', '--quiet', '-Daether.remoteRepositoryFilter.prefixes=false'];

export async function runMaven(cwd, args) {
  // The build is too short to gain from the optimizing compiler.
  const env = { MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${process.env.MAVEN_OPTS ?? ''}` };
  // Maven prints its errors to stdout.
  await run('sh', ['-c', 'exec mvn "$@" >&2', 'sh', ...FLAGS, ...args], { cwd, env });
}
