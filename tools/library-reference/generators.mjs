// Runs the documentation generator of each client library. Its settings and landing page are in clients/*/reference.
// pdoc and TypeDoc are installed into the temporary folder `work`, so that no other build or test depends on them.
import { join } from 'node:path';
import { runMaven } from '../release/maven.mjs';
import { copy, root, run } from '../release/shell.mjs';

/** `probe` is a command that succeeds if the prerequisites are met. `generate` resolves with the folder of the pages. */
export const GENERATORS = {
  python: {
    title: 'Python',
    probe: ['python3', '-c', 'import ensurepip, sys; sys.exit(sys.version_info < (3, 15))'],
    remedy: 'Put Python 3.15 or later, with venv, on the PATH as python3',
    generate: runPdoc,
  },
  java: {
    title: 'Java',
    probe: ['mvn', '--version'],
    remedy: 'Put JDK 25 and Maven 3.10 on the PATH',
    generate: runJavadoc,
  },
  cpp: {
    title: 'C++',
    probe: ['doxygen', '--version'],
    remedy: 'Run: apt-get install --no-install-recommends doxygen',
    generate: runDoxygen,
    // Doxygen 1.18 links to letters that its member indexes lack.
    ignoredLinks: /#index_.$/,
  },
  typescript: {
    title: 'TypeScript and JavaScript',
    probe: ['npm', '--version'],
    remedy: 'Put npm on the PATH',
    generate: runTypeDoc,
  },
};

async function runPdoc(work, version) {
  const library = join(root, 'clients/python');
  const requirements = join(library, 'reference/requirements.txt');
  await run('python3', ['-m', 'venv', 'venv'], { cwd: work });
  await run(join(work, 'venv/bin/pip'), ['install', '--no-compile', '--requirement', requirements]);
  // A fixed hash seed keeps the order of sets, and so the pages, reproducible.
  const env = { PYTHONPATH: join(library, 'src'), PYTHONHASHSEED: '0', PYTHONPYCACHEPREFIX: join(work, 'bytecode') };
  await run(join(work, 'venv/bin/python'), [join(library, 'reference/generate.py'), 'html', version], {
    cwd: work,
    env,
  });
  return join(work, 'html');
}

async function runJavadoc(work, version) {
  for (const name of ['pom.xml', 'reference', 'src/main']) copy(join(root, 'clients/java', name), join(work, name));
  await runMaven(work, [`-Dreference.version=${version}`, 'javadoc:javadoc-no-fork']);
  return join(work, 'target/reports/apidocs');
}

async function runDoxygen(work, version) {
  const env = { MESOCTL_VERSION: version, OUTPUT_DIRECTORY: work };
  for (const name of ['Doxyfile.check', 'Doxyfile'])
    await run('doxygen', [`reference/${name}`], { cwd: join(root, 'clients/cpp'), env });
  return join(work, 'html');
}

async function runTypeDoc(work, version) {
  const settings = join(root, 'clients/typescript/reference');
  copy(settings, work);
  await run('npm', ['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--prefix', work], { cwd: work });
  const args = ['--options', join(work, 'typedoc.json'), '--name', `mesoctl-client ${version}`];
  const sources = ['--tsconfig', join(settings, 'tsconfig.json'), join(settings, 'entry.ts')];
  await run(process.execPath, [join(work, 'node_modules/typedoc/bin/typedoc'), ...args, ...sources], { cwd: root });
  return join(work, 'html');
}
