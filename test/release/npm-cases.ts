/** Tests the contents of the npm package, and that it installs and runs. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, test } from 'vitest';
import { linksOf } from '../../tools/release/documents.mjs';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { installFromConda } from '../harness/conda.js';
import { checkFullScreenTop } from './full-screen-top.js';
import type { Release } from './make.js';
import { checkRunsProject } from './run-project.js';

/** `node` resolves with the path of a Node that is new enough for the package. */
export function declareNpmTests(
  scratch: string,
  { release, node, architectures }: { release(): Release; node(): Promise<string>; architectures: readonly string[] },
): void {
  const [prefix, path] = [join(scratch, 'prefix'), join(scratch, 'path')];
  const installed = join(prefix, 'lib/node_modules/mesoctl');
  const options = { env: cleanEnvironment({ PATH: path }), extendEnv: false };
  const mesoctl = (...args: string[]) => execa(join(prefix, 'bin/mesoctl'), args, options);

  async function install(into: string, program: string, env: Readonly<Record<string, string>>): Promise<void> {
    const npm = realpathSync((await execa('sh', ['-c', 'command -v npm'])).stdout);
    const tarball = release().file(`mesoctl-${release().version}.tgz`);
    const args = [npm, 'install', '--global', '--prefix', into, '--no-audit', '--no-fund', tarball];
    // The test runner removes NODE_EXTRA_CA_CERTS, so npm uses the system's CA store to verify a registry mirror.
    const store = { NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt' };
    await execa(program, args, { env: { ...cleanEnvironment(env), ...store }, extendEnv: false, cwd: scratch });
  }

  beforeAll(async () => {
    mkdirSync(path);
    symlinkSync(await node(), join(path, 'node'));
    for (const name of ['sh', 'echo']) symlinkSync(`/bin/${name}`, join(path, name));
    await install(prefix, join(path, 'node'), { PATH: path });
  });

  test('installs and runs a project without a compiler', async ({ annotate }) => {
    await checkRunsProject(join(prefix, 'bin/mesoctl'), { PATH: path });
    await annotate((await mesoctl('--version')).stdout);
  });

  test('has written a code cache for the commands that it ran', () => {
    assert.ok(existsSync(join(installed, 'dist/.code-cache/cli-main.code')));
  });

  test('runs full-screen top', () => checkFullScreenTop(join(prefix, 'bin/mesoctl'), { PATH: path }));

  test('contains no sources or build files, and every page that a page links to', async ({ annotate }) => {
    const names = (readdirSync(installed, { recursive: true }) as string[]).filter(
      (name) => !name.startsWith('node_modules'),
    );
    // The installation has gained a code cache since it was unpacked.
    const packed = await execa('tar', ['-tzf', release().file(`mesoctl-${release().version}.tgz`)], { lines: true });
    const shipped = packed.stdout.map((name) => name.replace(/^package\//, ''));
    assert.deepEqual(
      shipped.filter((name) => /\.(map|c|h|code|tsbuildinfo)$|^dist\/test|^src\/.*\.tsx?$/.test(name)),
      // Users compile this example themselves.
      ['examples/mpi/allreduce.c'],
    );
    assert.deepEqual(readdirSync(join(installed, 'dist/supervisor')), [...architectures].sort());
    const pages = names.filter((name) => name.endsWith('.md'));
    const links: string[] = pages.flatMap((page) => linksOf(page, readFileSync(join(installed, page), 'utf8')));
    assert.ok(links.includes('docs/start/install.md'));
    assert.deepEqual(
      links.filter((link) => !existsSync(join(installed, link))),
      [],
    );
    await annotate(`${names.length} files and folders`);
  });

  test('contains the SDK and its types', async () => {
    const script = `console.log(typeof (await import('mesoctl/client')).OperatorClient)`;
    const cwd = dirname(dirname(installed));
    assert.equal((await execa(join(path, 'node'), ['--input-type=module', '-e', script], { cwd })).stdout, 'function');
    assert.match(readFileSync(join(installed, 'dist/sdk/index.d.ts'), 'utf8'), /connect/);
    for (const name of ['zod', '@types/node']) assert.ok(existsSync(join(installed, 'node_modules', name)), name);
  });

  test('asks for a newer Node instead of crashing on Node 20', async () => {
    const node20 = join(await installFromConda('nodejs', 20), 'node');
    const args = [join(installed, 'bin/mesoctl.js'), 'master', 'start', '--work-dir', join(scratch, 'unused')];
    const ran = await execa(node20, args, { reject: false });
    assert.match(ran.stderr, /too old for better-sqlite3\nTry: Node 26 or newer/);
    assert.equal(ran.exitCode, 78);
  });

  // This test deletes parts of the installation, so it comes last.
  test('works as a client without SQLite and supervisors', async () => {
    for (const name of ['node_modules', 'dist/supervisor']) rmSync(join(installed, name), { recursive: true });
    const env = { ...options.env, HOME: join(scratch, 'laptop'), XDG_CONFIG_HOME: undefined };
    const client = `${join(prefix, 'bin/mesoctl')} task launch --master "$MESOS_MASTER" -- echo hi`;
    const server = release().file(`-linux-${process.arch}`);
    const ran = await execa(server, ['dev', '--local', '--', 'sh', '-c', client], {
      env: { ...env, MESOCTL_PROGRAM_DIR: join(scratch, 'program') },
      extendEnv: false,
    });
    assert.equal(ran.stdout, 'hi');
  });
}
