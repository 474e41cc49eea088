// Builds a checkout: the bundle in dist/, the web UI, the manual, the SDK types, the supervisor, the oclif manifest and
// the package in clients/typescript. Runs at `npm install` (prepare) and before tests, and does nothing if the inputs are
// unchanged. It must never need the network.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle } from './bundle.mjs';
import { buildClientPackage, CLIENT_DIST } from './client-package.mjs';
import { buildManual } from './manual/build.mjs';
import { buildWeb } from './web.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const dist = join(root, 'dist');
const manifest = join(root, 'oclif.manifest.json');
const SUPERVISOR = 'supervisor';

async function run(what, args) {
  // Stop oclif from checking the npm registry for updates.
  const env = { ...process.env, OCLIF_SKIP_NEW_VERSION_CHECK: 'true' };
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit', env });
  const [status, signal] = await once(child, 'exit');
  if (status === 0) return;
  throw new Error(`${what}: exit status ${status ?? signal}`);
}

/** Returns the short commit hash, which distinguishes builds with the same package version during a rolling upgrade. */
function currentCommit() {
  const git = existsSync(join(root, '.git'))
    ? spawnSync('git', ['rev-parse', '--short=7', 'HEAD'], { cwd: root, encoding: 'utf8' })
    : undefined;
  return git?.status === 0 ? git.stdout.trim() : '';
}

/** Hashes the build inputs: commit, Node version, and the name, size and mtime of each source, page and package file. */
function fingerprint(commit) {
  const hash = createHash('sha256').update(`${commit} ${process.version}\n`);
  const sources = ['src', 'docs', 'tools/manual'].flatMap((dir) =>
    readdirSync(join(root, dir), { recursive: true }).map((name) => join(dir, name)),
  );
  const own = [
    'tools/build.mjs',
    'tools/bundle.mjs',
    'tools/client-package.mjs',
    'tools/common-js.mjs',
    'tools/ink/patches.mjs',
    'tools/ink/row-output.mjs',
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

/** Empties dist/ except for the supervisor, which has its own up-to-date check. */
function clear() {
  mkdirSync(dist, { recursive: true });
  for (const name of readdirSync(dist)) if (name !== SUPERVISOR) rmSync(join(dist, name), { recursive: true });
}

/** Records the node_modules packages that these files belong to. A release lists them and ships their licences. */
function recordPackages(directory, files) {
  const folders = files.flatMap((file) => /node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
  writeFileSync(join(directory, '.bundled.json'), JSON.stringify([...new Set(folders)].sort()));
}

async function buildProgram() {
  const files = await bundle();
  await run('the oclif manifest', [join(root, 'node_modules/oclif/bin/run.js'), 'manifest']);
  // Every command parses the manifest, a third of which is indentation.
  writeFileSync(manifest, JSON.stringify(JSON.parse(readFileSync(manifest, 'utf8'))));
  return files;
}

async function buildSdk() {
  await run('types of the SDK', [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'src/sdk']);
  recordPackages(CLIENT_DIST, await buildClientPackage());
}

const commit = currentCommit();
const stamp = join(dist, '.built-from');
const wanted = fingerprint(commit);
if ([stamp, manifest, CLIENT_DIST].every(existsSync) && readFileSync(stamp, 'utf8') === wanted) process.exit(0);

clear();
writeFileSync(join(dist, 'commit'), commit);
const supervisor = process.platform === 'linux' && existsSync(join(root, 'src/runtime/supervisor/supervisor.c'));
const parts = await Promise.allSettled([
  buildProgram(),
  buildWeb(),
  buildManual(),
  buildSdk(),
  supervisor && run('the supervisor', ['src/runtime/supervisor/build.mjs']),
]);
const failures = parts.filter(({ status }) => status === 'rejected');
for (const { reason } of failures) console.error(`build: failed: ${reason.message}`);
if (failures.length > 0) process.exit(1);
const [program, web, manual] = parts;
recordPackages(dist, [...program.value, ...web.value, ...manual.value]);
writeFileSync(stamp, wanted);
