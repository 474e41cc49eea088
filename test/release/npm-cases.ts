/** The npm package: what it holds, and that it installs and runs where there is Node, npm and no compiler. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { linksOf } from '../../tools/release/documents.mjs';
import { cleanEnvironment } from '../harness/cluster.mjs';
import type { Tier } from '../harness/tier.mjs';
import type { Release } from './make.js';

const DEADLINE_MS = 300_000;

/** `node`: one that is new enough. */
export function addNpmCases(
  tier: Tier,
  scratch: string,
  { release, node, architectures }: { release(): Release; node(): Promise<string>; architectures: readonly string[] },
): void {
  const add = (name: string, act: () => Promise<string | undefined> | Promise<void>) =>
    tier.add(`npm: ${name}`, act, { deadlineMs: DEADLINE_MS });
  const [prefix, path] = [join(scratch, 'prefix'), join(scratch, 'path')];
  const installed = join(prefix, 'lib/node_modules/mesoctl');
  const options = { env: cleanEnvironment({ PATH: path }), extendEnv: false };
  const mesoctl = (...args: string[]) => execa(join(prefix, 'bin/mesoctl'), args, options);

  add('installs and runs a task without a compiler', async () => {
    mkdirSync(path);
    symlinkSync(await node(), join(path, 'node'));
    for (const name of ['sh', 'echo']) symlinkSync(`/bin/${name}`, join(path, name));
    const npm = realpathSync((await execa('sh', ['-c', 'command -v npm'])).stdout);
    const { NODE_EXTRA_CA_CERTS } = process.env;
    const install = [npm, 'install', '--global', '--prefix', prefix, '--no-audit', '--no-fund', release().file('.tgz')];
    await execa(join(path, 'node'), install, { ...options, env: { ...options.env, NODE_EXTRA_CA_CERTS } });
    assert.equal((await mesoctl('dev', '--', 'echo', 'hi')).stdout, 'hi');
    return (await mesoctl('--version')).stdout;
  });

  const others = process.env.MESOCTL_OTHER_NODES?.split(':') ?? [];
  tier.add(
    'npm: runs a task on other versions of Node',
    async () => {
      const versions: string[] = [];
      for (const folder of others) {
        const env = { ...options.env, PATH: `${join(folder, 'bin')}:${path}` };
        const run = (...args: string[]) => execa(join(prefix, 'bin/mesoctl'), args, { ...options, env });
        assert.equal((await run('dev', '--', 'echo', 'hi')).stdout, 'hi');
        versions.push((await run('--version')).stdout.replace(/.* /, ''));
      }
      return versions.join(' ');
    },
    {
      skip: others.length > 0 ? undefined : 'MESOCTL_OTHER_NODES names no FOLDER[:FOLDER...] with bin/node',
      deadlineMs: DEADLINE_MS,
    },
  );

  add('holds what runs, and every page that a page links to', async () => {
    const names = (readdirSync(installed, { recursive: true }) as string[]).filter(
      (name) => !name.startsWith('node_modules'),
    );
    assert.deepEqual(
      names.filter((name) => /\.(map|c|h|code|tsbuildinfo)$|^dist\/test|^src\/.*\.tsx?$/.test(name)),
      [],
    );
    assert.deepEqual(readdirSync(join(installed, 'dist/supervisor')), [...architectures].sort());
    const pages = names.filter((name) => name.endsWith('.md'));
    const links: string[] = pages.flatMap((page) => linksOf(page, readFileSync(join(installed, page), 'utf8')));
    assert.ok(links.includes('docs/install.md'));
    assert.deepEqual(
      links.filter((link) => !existsSync(join(installed, link))),
      [],
    );
    return `${names.length} files and folders`;
  });

  add('has the SDK, with its types', async () => {
    const script = `console.log(typeof (await import('mesoctl/client')).OperatorClient)`;
    const cwd = dirname(dirname(installed));
    assert.equal((await execa(join(path, 'node'), ['--input-type=module', '-e', script], { cwd })).stdout, 'function');
    assert.match(readFileSync(join(installed, 'dist/client/index.d.ts'), 'utf8'), /OperatorClient/);
  });

  tier.add(
    'npm: tells a Node that is too old for its SQLite',
    async () => {
      const args = [join(installed, 'bin/mesoctl.js'), 'master', 'start', '--work-dir', join(scratch, 'unused')];
      const ran = await execa(process.execPath, args, { reject: false });
      assert.match(ran.stderr, /too old for it\nTry: Node 22\.14 or newer/);
      assert.equal(ran.exitCode, 78);
    },
    { skip: process.versions.node.startsWith('20.') ? undefined : 'needs Node 20' },
  );

  add('is a client without SQLite and supervisors', async () => {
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
