// The `prepare` script: builds, after making up for what npm omits in a global installation from a git URL or a folder.
//
// For a git URL, npm clones the repository and runs a nested `npm install` there to get the build tools. In npm 11, that command inherits
// `--global` (https://github.com/npm/cli/issues/8440). So it installs no dependencies, moves the outer command's target directory aside, and
// puts a symlink to the temporary clone in its place.
//
// The outer command must not unpack dependencies into the target meanwhile. That is why package.json has `bundleDependencies`: npm unpacks a
// package with a bundle first, and its other dependencies afterwards.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, realpathSync, renameSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const { env } = process;
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
const isTemporaryClone = env._PACOTE_NO_PREPARE_ !== undefined;

function restoreTarget() {
  const modules = join(env.npm_config_global_prefix, 'lib/node_modules');
  const target = join(modules, 'mesoctl');
  if (!existsSync(target) || realpathSync(target) !== root) return;
  unlinkSync(target);
  const moved = readdirSync(modules).find((name) => /^\.mesoctl-[a-zA-Z0-9]{8}$/.test(name));
  if (moved !== undefined) renameSync(join(modules, moved), target);
}

function installDependencies() {
  const local = ['--global=false', '--location=project', '--prefix', root];
  // The build needs no native addon.
  const scripts = isTemporaryClone ? ['--ignore-scripts'] : [];
  const args = [env.npm_execpath, 'ci', '--include=dev', '--no-audit', ...local, ...scripts];
  execFileSync(process.execPath, args, { cwd: root, stdio: 'inherit' });
}

if (isGlobal && isTemporaryClone) restoreTarget();
if (isGlobal && !existsSync(join(root, 'node_modules'))) installDependencies();
await import('./build.mjs');
