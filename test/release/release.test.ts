/**
 * Builds a release and uses each of its files as the manual describes. The short form builds a quick release for this
 * machine. The long form builds the real release of the last commit twice, in two clones, and also tests the Debian
 * package in a guest. MESOCTL_RELEASE names a directory with an existing release.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, test, vi } from 'vitest';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { projectRoot, sweep } from '../harness/process.mjs';
import { declareDebTests } from './deb-cases.js';
import { declareDebian13Tests } from './debian-13-cases.js';
import { git, Release, releaseCheckout, releaseClone, releaseFirst } from './make.js';
import { declareMovedUnitTests } from './moved-unit-cases.js';
import { declareNpmTests } from './npm-cases.js';
import { declarePowerOffTests } from './power-off-cases.js';
import { checkRunsProject } from './run-project.js';
import { declareSingleExecutableTests } from './single-executable-cases.js';
import { declareUnitTests } from './unit-cases.js';

vi.setConfig({ testTimeout: 1_200_000, hookTimeout: 600_000 });

const BUILD_TIMEOUT_MS = 40 * 60_000;
const architectures = isLong ? ['x64', 'arm64'] : [process.arch];
const scratch = join(tmpdir(), `mesoctl-releases-${randomUUID().slice(0, 8)}`);

let commit: string;
let built: Release;
let unpacked: Promise<string> | undefined;
const release = () => built;

beforeAll(async () => {
  mkdirSync(scratch);
  // Some tests run the release as other users.
  chmodSync(scratch, 0o755);
  commit = await git('rev-parse', 'HEAD');
  const existing = process.env.MESOCTL_RELEASE;
  if (existing !== undefined) built = new Release(existing);
  else if (isLong) built = await releaseClone(join(scratch, 'clone'), commit, []);
  else built = await releaseCheckout(join(scratch, 'checkout'), ['--quick', '--arch', process.arch]);
}, BUILD_TIMEOUT_MS);

afterAll(() => sweep(scratch));

async function unpackArchive(architecture: string, name = `unpacked for ${architecture}`): Promise<string> {
  const directory = join(scratch, name);
  mkdirSync(directory);
  await execa('tar', ['-xzf', release().file(`-${architecture}.tar.gz`), '--strip-components=1'], { cwd: directory });
  return directory;
}

function ownArchive(): Promise<string> {
  unpacked ??= unpackArchive(process.arch);
  return unpacked;
}

test('the release is built and has a version', async ({ annotate }) => {
  assert.match(built.version, /^\d+\.\d+\.\d+/);
  await annotate(built.version);
});

if (isLong)
  test('a build in another directory, time zone, locale and umask is identical', {
    timeout: BUILD_TIMEOUT_MS,
  }, async () => {
    const setting = 'umask 077 && export TZ=Asia/Tokyo LC_ALL=C.UTF-8';
    const again = await releaseClone(join(scratch, 'a second clone'), commit, [], { setting });
    const [first, second] = [release(), again].map((one) => readFileSync(one.file('SHA256SUMS'), 'utf8'));
    assert.equal(second, first);
  });

test('SHA256SUMS covers every file', async () => {
  const { directory } = release();
  const { stdout } = await execa('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd: directory });
  assert.equal(stdout.split('\n').length, 10 + 3 * architectures.length);
  assert.equal(readdirSync(directory).length, 11 + 3 * architectures.length);
});

test('the wheels and jars have the version of the release, and contain the libraries and integrations', async () => {
  const { directory, version } = release();
  const wheelOf = (name: string) => `${name}-${version.replace('-dev.', '.dev')}-py3-none-any.whl`;
  for (const [file, entry] of [
    [wheelOf('mesoctl'), 'mesoctl/py.typed'],
    [wheelOf('dask_mesoctl'), 'dask_mesoctl/__init__.py'],
    [wheelOf('mesoctl_openmpi'), 'gang_mpirun.py'],
    [`mesoctl-spark-${version}.jar`, 'mesoctl/spark/MesoctlClusterManager.class'],
    [`mesoctl-client-${version}.jar`, 'mesoctl/Client.class'],
    [`mesoctl-client-${version}-sources.jar`, 'mesoctl/Client.java'],
  ] as const) {
    const { stdout } = await execa('python3', ['-m', 'zipfile', '--list', `${directory}/${file}`]);
    assert.ok(stdout.includes(entry), `${file} lacks ${entry}`);
  }
});

test("the client's npm package has the version of the release, its types and its licences", async () => {
  const { directory, version } = release();
  const read = async (name: string) =>
    (await execa('tar', ['-xzOf', `${directory}/mesoctl-client-${version}.tgz`, `package/${name}`])).stdout;
  assert.equal(JSON.parse(await read('package.json')).version, version);
  for (const name of ['dist/sdk/index.js', 'dist/sdk/index.d.ts', 'README.md'])
    assert.match(await read(name), /connect/);
  assert.match(await read('LICENSE'), /Apache License/);
  assert.match(await read('THIRD-PARTY-LICENSES'), /^== yaml /m);
});

test('the API references have the version of the release, and contain no build path', async () => {
  const { version } = release();
  await execa('tar', ['-xzf', release().file('-library-reference.tar.gz')], { cwd: scratch });
  const cwd = join(scratch, `mesoctl-${version}-library-reference`);
  for (const page of [
    'index.html',
    'python/mesoctl.html',
    'java/index.html',
    'cpp/index.html',
    'typescript/index.html',
  ])
    assert.ok(readFileSync(join(cwd, page), 'utf8').includes(version), page);
  const paths = [`${projectRoot}/`, 'mesoctl-release'].flatMap((text) => ['-e', text]);
  assert.equal((await execa('grep', ['-rlF', ...paths, '.'], { cwd, reject: false })).stdout, '');
});

test('the bill of materials lists the bundled components, and each has a licence text', async ({ annotate }) => {
  const bill = JSON.parse(readFileSync(release().file('.cdx.json'), 'utf8'));
  const components: readonly { name: string; version: string }[] = bill.components;
  const names = new Set(components.map(({ name }) => name));
  for (const name of ['node', 'sqlite', 'glibc', 'better-sqlite3', '@oclif/core', 'ink', 'react-dom', '@xterm/xterm'])
    assert.ok(names.has(name), `${name} is missing`);
  for (const name of ['vitest', 'esbuild', 'typescript']) assert.ok(!names.has(name), `${name} is not released`);
  const licences = readFileSync(join(await ownArchive(), 'THIRD-PARTY-LICENSES'), 'utf8');
  for (const { name, version } of components) assert.ok(licences.includes(`\n== ${name} ${version} (`), name);
  await annotate(`${components.length} components`);
});

test('the archive runs through a symlink from a path with spaces', async () => {
  const directory = await ownArchive();
  const link = join(scratch, 'mesoctl');
  symlinkSync(join(directory, 'bin/mesoctl'), link);
  const ran = await execa(link, ['dev', '--', 'echo', 'hi'], { env: cleanEnvironment(), extendEnv: false });
  assert.equal(ran.stdout, 'hi');
  assert.doesNotMatch(ran.stderr, /warning/i);
});

test('the archive contains no build path', async () => {
  // A copy that has been run also has a code cache, which names the copy's own directory.
  const directory = await unpackArchive(process.arch, 'never run');
  const places = [`${projectRoot}/`, 'mesoctl-release'].flatMap((text) => ['-e', text]);
  assert.equal((await execa('grep', ['-rlF', ...places, '.'], { cwd: directory, reject: false })).stdout, '');
});

test('the archive runs a project', async () => checkRunsProject(join(await ownArchive(), 'bin/mesoctl')));

test('the single executable runs a project', () =>
  checkRunsProject(release().file(`-linux-${process.arch}`), { MESOCTL_PROGRAM_DIR: join(scratch, 'program') }));

describe('the npm package', () =>
  declareNpmTests(scratch, { release, architectures, node: async () => join(await ownArchive(), 'bin/node') }));

describe('the single executable', () => declareSingleExecutableTests(scratch, release));

test('the Debian package contains the program, units, settings, manual pages and completions, and runs a project', async () => {
  const [file, tree] = [release().ownDeb, join(scratch, 'deb')];
  await execa('dpkg-deb', ['--raw-extract', file, tree]);
  await execa('md5sum', ['--check', '--quiet', 'DEBIAN/md5sums'], { cwd: tree });
  for (const script of ['postinst', 'prerm', 'postrm']) await execa('sh', ['-n', join(tree, 'DEBIAN', script)]);
  const read = (path: string) => readFileSync(join(tree, path), 'utf8');
  // Debian Policy 10.1 forbids /bin, /lib and /sbin, which are links into /usr.
  assert.deepEqual(readdirSync(tree).sort(), ['DEBIAN', 'etc', 'usr']);
  assert.equal(
    read('DEBIAN/conffiles'),
    '/etc/default/mesoctl-agent\n/etc/default/mesoctl-ingress\n/etc/default/mesoctl-master\n',
  );
  assert.match(read('usr/lib/systemd/system/mesoctl-agent.service'), /^KillMode=process$/m);
  assert.match(
    read('usr/lib/systemd/system/mesoctl-agent.service'),
    /^After=remote-fs.target nss-user-lookup.target$/m,
  );
  assert.match(read('usr/lib/systemd/system/mesoctl-agent-shutdown.service'), /^After=wg-quick@wg0.service$/m);
  assert.match(read('usr/share/zsh/vendor-completions/_mesoctl'), /^#compdef mesoctl/);
  await execa('gzip', ['--test', join(tree, 'usr/share/man/man8/mesoctl-agent-join.8.gz')]);
  const { stdout } = await execa(join(tree, 'usr/bin/mesoctl'), ['--version']);
  assert.ok(stdout.startsWith(`mesoctl/${release().version}`), stdout);
  await checkRunsProject(join(tree, 'usr/bin/mesoctl'));
});

describe('the systemd units on two machines', () => declareUnitTests(scratch, release));

describe.each(['bookworm', 'trixie'])('the units of 0.4.0, which were in /lib, on %s', (suite) =>
  declareMovedUnitTests(scratch, suite, release),
);

describe('a machine that powers off', () => {
  // The long form upgrades from 0.2.0+142d5a1, which has no shutdown unit. The short form reinstalls this release.
  const flags = ['--only=deb', `--arch=${process.arch}`, '--quick'];
  const first = async () => (isLong ? releaseClone(join(scratch, 'before-power-off'), '142d5a1c5', flags) : release());
  declarePowerOffTests(scratch, { first, newest: release });
});

if (isLong) {
  test('lintian reports no error or warning', { timeout: BUILD_TIMEOUT_MS }, async () => {
    await execa('lintian', ['--allow-root', '--fail-on', 'error,warning', release().file('_amd64.deb')]);
  });

  test('the single executable, SQLite and the supervisor for arm64 run under emulation', async () => {
    const home = join(scratch, 'arm64');
    const emulated = (program: string, ...args: string[]) =>
      execa('qemu-aarch64-static', ['-L', '/usr/aarch64-linux-gnu', program, ...args], {
        env: { MESOCTL_PROGRAM_DIR: home },
        reject: false,
      });
    assert.match((await emulated(release().file('-linux-arm64'), '--version')).stdout, / linux-arm64 /);
    const directory = await unpackArchive('arm64');
    const sqlite = JSON.stringify(join(directory, 'node_modules/better-sqlite3'));
    const query = `new (require(${sqlite}))(':memory:').exec('create table t as select 7 n').prepare('select n from t').get().n`;
    assert.equal((await emulated(join(directory, 'bin/node'), '-p', query)).stdout, '7');
    const supervisor = join(directory, 'dist/supervisor/arm64');
    assert.match((await emulated(join(supervisor, 'mesoctl-supervisor'))).stderr, /^mesoctl-supervisor, protocol \d+/);
    // This is the system call number on arm64. On x64 it is 257.
    assert.equal(JSON.parse(readFileSync(join(supervisor, 'system-calls.json'), 'utf8')).openat, 56);
  });

  let first: Promise<Release> | undefined;
  const releases = { first: () => (first ??= releaseFirst(join(scratch, 'first'))), newest: release };
  describe('the Debian package in a guest', () => declareDebTests(scratch, releases));
  describe('the Debian package on Debian 13', () => declareDebian13Tests(scratch, release));
}
