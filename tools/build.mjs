// Builds everything a checkout needs to run: the program in dist/, its compiled code, the types of the SDK, the supervisor, the oclif manifest.
// Runs at `npm install` (prepare) and before tests; does nothing when nothing has changed. Must never need the network.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle, WORKERS } from './bundle.mjs';
import { keepCode } from './keep-code.mjs';
import { buildWeb } from './web.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const dist = join(root, 'dist');
const SUPERVISOR = 'supervisor';

async function run(what, args) {
  // oclif would ask the registry for a newer oclif.
  const env = { ...process.env, OCLIF_SKIP_NEW_VERSION_CHECK: 'true' };
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit', env });
  const [status, signal] = await once(child, 'exit');
  if (status === 0) return;
  throw new Error(`${what}: exit status ${status ?? signal}`);
}

/** Between two releases the number in package.json is the same: the commit tells builds of a rolling upgrade apart. */
function currentCommit() {
  const git = existsSync(join(root, '.git'))
    ? spawnSync('git', ['rev-parse', '--short=7', 'HEAD'], { cwd: root, encoding: 'utf8' })
    : undefined;
  return git?.status === 0 ? git.stdout.trim() : '';
}

/** What the result depends on: each source file by its name, size and time, and the versions of packages. */
function fingerprint(commit) {
  const hash = createHash('sha256').update(`${commit} ${process.version}\n`);
  const sources = readdirSync(join(root, 'src'), { recursive: true }).map((name) => join('src', name));
  const own = [
    'tools/build.mjs',
    'tools/bundle.mjs',
    'tools/keep-code.mjs',
    'tools/web.mjs',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
  ];
  for (const name of [...sources.sort(), ...own]) {
    const { size, mtimeMs } = statSync(join(root, name));
    hash.update(`${name} ${size} ${mtimeMs}\n`);
  }
  return hash.digest('hex');
}

/** All but the supervisor, which knows itself whether it is up to date. */
function clear() {
  mkdirSync(dist, { recursive: true });
  for (const name of readdirSync(dist)) if (name !== SUPERVISOR) rmSync(join(dist, name), { recursive: true });
}

/** The folders below node_modules that these files belong to: a release names their packages, and brings their licences. */
function packagesOf(files) {
  const folders = files.flatMap((file) => /node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
  return [...new Set(folders)].sort();
}

async function buildProgram() {
  const files = await bundle();
  await run('the oclif manifest', [join(root, 'node_modules/oclif/bin/run.js'), 'manifest']);
  await keepCode(WORKERS).catch((error) => console.error(`build: commands will start slower: ${error.message}`));
  return files;
}

const commit = currentCommit();
const stamp = join(dist, '.built-from');
const wanted = fingerprint(commit);
if (existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted && existsSync(join(root, 'oclif.manifest.json')))
  process.exit(0);

clear();
writeFileSync(join(dist, 'commit'), commit);
const supervisor = process.platform === 'linux' && existsSync(join(root, 'src/runtime/supervisor/supervisor.c'));
const parts = await Promise.allSettled([
  buildProgram(),
  buildWeb(),
  run('types of the SDK', [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'src/client']),
  supervisor &&
    run('the supervisor (needs a C compiler: apt-get install gcc libc6-dev)', ['src/runtime/supervisor/build.mjs']),
]);
const failures = parts.filter(({ status }) => status === 'rejected');
for (const { reason } of failures) console.error(`build: failed: ${reason.message}`);
if (failures.length > 0) process.exit(1);
const [program, web] = parts;
writeFileSync(join(dist, '.bundled.json'), JSON.stringify(packagesOf([...program.value, ...web.value])));
writeFileSync(stamp, wanted);
