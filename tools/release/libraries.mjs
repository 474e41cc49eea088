// Builds the wheel of the Python library, and the jars of the Java library. The C++ library is built by its users.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { copy, normalizeTree, root, run, write } from './shell.mjs';

const BUILD_OUTPUT = /\/(target|__pycache__)$/;

export async function makeLibraries(job) {
  await makeWheel(job);
  await makeJars(job);
}

async function makeWheel(job) {
  const version = job.version.replace('-dev.', '.dev');
  const tree = copySources(job, 'python', 'pyproject.toml', (text) =>
    text.replace(/(?<=^version = ").*(?=")/m, version),
  );
  const venv = join(job.scratch, 'venv');
  await run('python3', ['-m', 'venv', venv]);
  const pip = (...args) => run(join(venv, 'bin/pip'), args, { env: { SOURCE_DATE_EPOCH: String(job.unixSeconds) } });
  // The constraints pin the build backend, which writes its version into the wheel.
  await pip('install', '--constraint', join(tree, 'requirements-dev.txt'), 'flit-core');
  await pip('wheel', '--no-deps', '--no-build-isolation', '--wheel-dir', job.out, tree);
}

async function makeJars(job) {
  const tree = copySources(job, 'java', 'pom.xml', (text) => text.replace(/(?<=<version>)[^<]+/, job.version));
  // The build is too short to gain from the optimizing compiler.
  const env = { MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${process.env.MAVEN_OPTS ?? ''}` };
  await run('sh', ['-c', 'mvn --batch-mode --quiet -Dmaven.test.skip package >&2'], { cwd: tree, env });
  for (const suffix of ['.jar', '-sources.jar']) {
    const name = `mesoctl-client-${job.version}${suffix}`;
    copy(join(tree, 'target', name), join(job.out, name));
  }
}

function copySources({ scratch, unixSeconds }, language, manifest, setVersion) {
  const tree = join(scratch, 'clients', language);
  copy(join(root, 'clients', language), tree, (path) => !BUILD_OUTPUT.test(path));
  write(join(tree, manifest), setVersion(readFileSync(join(tree, manifest), 'utf8')));
  normalizeTree(tree, unixSeconds);
  return tree;
}
