// Builds the wheels, jars and npm package of the libraries and the integrations. The C++ library is built by its users.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeClientPackage } from './client-package.mjs';
import { runMaven } from './maven.mjs';
import { copy, normalizeTree, root, run, write } from './shell.mjs';

const BUILD_OUTPUT = /\/(target|__pycache__)$/;
const PYTHON_PROJECTS = ['clients/python', 'integrations/dask', 'integrations/openmpi'];
/** The library comes first, because the Spark jar includes its sources. */
const JAVA_PROJECTS = ['clients/java', 'integrations/spark'];

export async function makeLibraries(job) {
  await makeClientPackage(job);
  await makeWheels(job);
  for (const project of JAVA_PROJECTS) await makeJars(job, project);
}

async function makeWheels(job) {
  const version = job.version.replace('-dev.', '.dev');
  // An integration requires the library of its own build. A development version would not satisfy the final one.
  const setVersions = (text) => text.replace(/(?<=^version = "|"mesoctl>=)[^"]+/gm, version);
  const trees = PYTHON_PROJECTS.map((project) => copySources(job, project, 'pyproject.toml', setVersions));
  const venv = join(job.scratch, 'venv');
  await run('python3', ['-m', 'venv', venv]);
  const pip = (...args) => run(join(venv, 'bin/pip'), args, { env: { SOURCE_DATE_EPOCH: String(job.unixSeconds) } });
  // The constraints pin the build backend, which writes its version into the wheel.
  await pip('install', '--constraint', join(root, 'clients/python/requirements-dev.txt'), 'flit-core');
  await pip('wheel', '--no-deps', '--no-build-isolation', '--wheel-dir', job.out, ...trees);
}

async function makeJars(job, project) {
  const tree = copySources(job, project, 'pom.xml', (text) => text.replace(/(?<=<version>)[^<]+/, job.version));
  await runMaven(tree, ['-Dmaven.test.skip', 'package']);
  const target = join(tree, 'target');
  for (const name of readdirSync(target)) if (name.endsWith('.jar')) copy(join(target, name), join(job.out, name));
}

function copySources({ scratch, unixSeconds }, project, manifest, setVersion) {
  const tree = join(scratch, project);
  copy(join(root, project), tree, (path) => !BUILD_OUTPUT.test(path));
  write(join(tree, manifest), setVersion(readFileSync(join(tree, manifest), 'utf8')));
  normalizeTree(tree, unixSeconds);
  return tree;
}
