/**
 * The release tier: makes a release, and uses each of its files as the manual tells. Run: node --import tsx test/release/run.ts [--full] [WORDS].
 * CI makes a quick one for this machine. --full makes the real one of the last commit twice, in two clones, and takes the Debian package through
 * its life in a guest and in a cluster of five machines; MESOCTL_RELEASE names the directory of one that is there already.
 */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';
import { Tier } from '../harness/tier.mjs';
import { addClusterCases } from './cluster-cases.js';
import { addDebCases } from './deb-cases.js';
import { git, Release, releaseCheckout, releaseClone, releaseFirst } from './make.js';
import { addNpmCases } from './npm-cases.js';
import { addOneFileCases } from './one-file-cases.js';
import { addUnitCases } from './unit-cases.js';

const isFull = process.argv.includes('--full');
const architectures = isFull ? ['x64', 'arm64'] : [process.arch];
const given = process.env.MESOCTL_RELEASE;
const commit = await git('rev-parse', 'HEAD');
const LONG = { deadlineMs: 40 * 60_000 };

const tier = new Tier(
  'release',
  process.argv.slice(2).find((word) => word !== '--full'),
);
const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-releases-'));
// Other users run what lies here.
chmodSync(scratch, 0o755);
let made = given === undefined ? undefined : new Release(given);
let unpacked: Promise<string> | undefined;

function release(): Release {
  if (made === undefined) throw new Error('no release was made');
  return made;
}

async function unpackArchive(architecture: string): Promise<string> {
  const directory = join(scratch, `unpacked for ${architecture}`);
  mkdirSync(directory);
  await execa('tar', ['-xzf', release().file(`-${architecture}.tar.gz`), '--strip-components=1'], { cwd: directory });
  return directory;
}

function ownArchive(): Promise<string> {
  unpacked ??= unpackArchive(process.arch);
  return unpacked;
}

if (given === undefined)
  tier.add(
    'a release is made',
    async () => {
      made = isFull
        ? await releaseClone(join(scratch, 'clone'), commit, [])
        : await releaseCheckout(join(scratch, 'release'), ['--quick', '--arch', process.arch]);
      return made.version;
    },
    LONG,
  );

if (isFull)
  tier.add(
    'it is the same again, byte for byte: in another directory, time zone, language and umask',
    async () => {
      const setting = 'umask 077 && export TZ=Asia/Tokyo LC_ALL=C.UTF-8';
      const again = await releaseClone(join(scratch, 'a second clone'), commit, [], setting);
      const [first, second] = [release(), again].map((one) => readFileSync(one.file('SHA256SUMS'), 'utf8'));
      assert.equal(second, first);
    },
    LONG,
  );

tier.add('SHA256SUMS has every file', async () => {
  const { directory } = release();
  const { stdout } = await execa('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd: directory });
  assert.equal(stdout.split('\n').length, 2 + 3 * architectures.length);
  assert.equal(readdirSync(directory).length, 3 + 3 * architectures.length);
});

tier.add('the bill of materials has what is bundled, and the licences have a text of each', async () => {
  const bill = JSON.parse(readFileSync(release().file('.cdx.json'), 'utf8'));
  const components: readonly { name: string; version: string }[] = bill.components;
  const names = new Set(components.map(({ name }) => name));
  for (const name of ['node', 'sqlite', 'glibc', 'better-sqlite3', '@oclif/core', 'ink', 'react-dom', '@xterm/xterm'])
    assert.ok(names.has(name), `${name} is missing`);
  for (const name of ['vitest', 'esbuild', 'typescript']) assert.ok(!names.has(name), `${name} is not released`);
  const licences = readFileSync(join(await ownArchive(), 'THIRD-PARTY-LICENSES'), 'utf8');
  for (const { name, version } of components) assert.ok(licences.includes(`\n== ${name} ${version} (`), name);
  return `${components.length} components`;
});

tier.add('archive: runs from a path with blanks, through a link, and tells nothing of where it was made', async () => {
  const directory = await ownArchive();
  const link = join(scratch, 'mesoctl');
  symlinkSync(join(directory, 'bin/mesoctl'), link);
  const ran = await execa(link, ['dev', '--', 'echo', 'hi'], { env: cleanEnvironment(), extendEnv: false });
  assert.equal(ran.stdout, 'hi');
  assert.doesNotMatch(ran.stderr, /warning/i);
  const places = [`${projectRoot}/`, 'mesoctl-release'].flatMap((text) => ['-e', text]);
  assert.equal((await execa('grep', ['-rlF', ...places, '.'], { cwd: directory, reject: false })).stdout, '');
});

addNpmCases(tier, scratch, { release, architectures, node: async () => join(await ownArchive(), 'bin/node') });
addOneFileCases(tier, scratch, release);

tier.add('deb: has the program, units, settings, manual and completion in their places', async () => {
  const [file, tree] = [release().ownDeb, join(scratch, 'deb')];
  await execa('dpkg-deb', ['--raw-extract', file, tree]);
  await execa('md5sum', ['--check', '--quiet', 'DEBIAN/md5sums'], { cwd: tree });
  for (const script of ['postinst', 'prerm', 'postrm']) await execa('sh', ['-n', join(tree, 'DEBIAN', script)]);
  const read = (path: string) => readFileSync(join(tree, path), 'utf8');
  assert.equal(read('DEBIAN/conffiles'), '/etc/default/mesoctl-agent\n/etc/default/mesoctl-master\n');
  assert.match(read('lib/systemd/system/mesoctl-agent.service'), /^KillMode=process$/m);
  assert.match(read('usr/share/zsh/vendor-completions/_mesoctl'), /^#compdef mesoctl/);
  await execa('gzip', ['--test', join(tree, 'usr/share/man/man8/mesoctl-agent-join.8.gz')]);
  const { stdout } = await execa(join(tree, 'usr/bin/mesoctl'), ['--version']);
  assert.ok(stdout.startsWith(`mesoctl/${release().version}`), stdout);
});

const endings = [addUnitCases(tier, scratch, release)];
if (isFull) {
  tier.add(
    'lintian finds neither error nor warning',
    async () =>
      void (await execa('lintian', ['--allow-root', '--fail-on', 'error,warning', release().file('_amd64.deb')])),
    LONG,
  );
  tier.add(
    'arm64, emulated: the one file runs, its SQLite stores, its supervisor answers',
    async () => {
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
      assert.match(
        (await emulated(join(supervisor, 'mesoctl-supervisor'))).stderr,
        /^mesoctl-supervisor, protocol \d+/,
      );
      // The numbers are those of arm64: x64 has 257.
      assert.equal(JSON.parse(readFileSync(join(supervisor, 'system-calls.json'), 'utf8')).openat, 56);
    },
    LONG,
  );
  let first: Promise<Release> | undefined;
  const releases = { first: () => (first ??= releaseFirst(join(scratch, 'first'))), newest: release };
  endings.push(addClusterCases(tier, scratch, releases), addDebCases(tier, scratch, releases));
}

await tier.run(async () => {
  for (const end of endings) await end();
  rmSync(scratch, { recursive: true, force: true });
});
