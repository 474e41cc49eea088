/** Installation without a release: `npm install --global` from a git URL. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, expect, test, vi } from 'vitest';
import { MACHINE_NODE } from '../../tools/test/shipped-runtime.mjs';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { projectRoot, sweep } from '../harness/process.mjs';

vi.setConfig({ testTimeout: isLong ? 40 * 60_000 : 600_000 });

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-from-source-'));
const manifest = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
// An installation from source uses the machine's Node, which has the headers that node-pty is compiled with.
const PATH = `${dirname(MACHINE_NODE)}:${process.env.PATH}`;
const env = cleanEnvironment({ PATH });
const run = (cwd: string, program: string, ...args: string[]) => execa(program, args, { cwd, env, extendEnv: false });

afterAll(() => sweep(scratch));

/** Returns the path of the installed command. */
async function installFromGit(repository: string, prefix: string): Promise<string> {
  const options = ['--global', '--prefix', prefix, '--prefer-offline', '--no-audit'];
  await run(scratch, 'npm', 'install', ...options, `git+file://${repository}`);
  return join(prefix, 'bin/mesoctl');
}

/** A repository with our `prepare` script and bundle. Its build needs a development dependency, and its command a dependency. */
async function createSmallRepository(directory: string): Promise<void> {
  const { bin, bundleDependencies = [], name, scripts, type, version } = manifest;
  const versionsOf = (...names: string[]) => Object.fromEntries(names.map((one) => [one, manifest.dependencies[one]]));
  const dependencies = versionsOf('croner', ...bundleDependencies);
  const packages = { dependencies, bundleDependencies, devDependencies: versionsOf('chalk') };
  const files = {
    'package.json': JSON.stringify({ name, version, type, bin, scripts, ...packages }),
    'tools/build.mjs': `import 'chalk'; import fs from 'node:fs'; fs.writeFileSync('built.js', 'console.log("built")');`,
    [bin.mesoctl]: `#!/usr/bin/env node\nimport 'croner'; import '../built.js';`,
  };
  cpSync(join(projectRoot, 'tools/prepare.mjs'), join(directory, 'tools/prepare.mjs'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  await run(directory, 'npm', 'install', '--package-lock-only', '--ignore-scripts', '--prefer-offline', '--no-audit');
  await run(directory, 'git', 'init');
  await run(directory, 'git', 'add', '.');
  await run(directory, 'git', '-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-m', 'test');
}

test('a global installation from a git URL gets its build tools, outlives the clone, and can be repeated', async () => {
  const repository = join(scratch, 'small');
  await createSmallRepository(repository);
  for (const round of ['first', 'second']) {
    const command = await installFromGit(repository, join(scratch, 'small-prefix'));
    expect((await run(scratch, command)).stdout, `${round} installation`).toBe('built');
  }
});

if (isLong)
  test('the last commit installs from a git URL and runs a task', async () => {
    const command = await installFromGit(projectRoot, join(scratch, 'prefix'));
    expect((await run(scratch, command, 'dev', '--', 'echo', 'hi')).stdout).toBe('hi');
  });
