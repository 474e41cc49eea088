/** Caches Jazzer.js, which runs libFuzzer on JavaScript, and the system libraries that its prebuilt addon needs. */
import { mkdirSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { installFromConda, TEST_CACHE } from '../harness/conda.js';

const VERSION = '4.0.0';
const PREFIX = join(TEST_CACHE, `jazzer.js-${VERSION}`);

/** $1 is the prefix. The marker is written last, so an interrupted installation is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
rm -rf "$1"
npm install --prefix "$1" --ignore-scripts --no-audit --no-fund @jazzer.js/core@${VERSION}
touch "$1/.installed"`;

/** Installs Jazzer.js unless it is cached, and resolves with the command that starts it. */
export async function install(): Promise<readonly [string, ...string[]]> {
  mkdirSync(TEST_CACHE, { recursive: true });
  await execa('flock', [`${PREFIX}.lock`, 'sh', '-ec', INSTALL, 'sh', PREFIX]);
  const command = [process.execPath, join(PREFIX, 'node_modules/@jazzer.js/core/dist/cli.js')] as const;
  const { failed } = await execa(process.execPath, [join(PREFIX, 'node_modules/@jazzer.js/fuzzer')], { reject: false });
  return failed ? [...(await installNewerLoader()), ...command] : command;
}

/**
 * Resolves with a command prefix that runs a program on conda-forge's glibc and libstdc++. The addon needs glibc 2.38,
 * Debian 12 has 2.36, and the npm package has no sources to build from.
 */
async function installNewerLoader(): Promise<readonly [string, ...string[]]> {
  const [platform, loader] =
    process.arch === 'arm64' ? ['aarch64', 'ld-linux-aarch64.so.1'] : ['64', 'ld-linux-x86-64.so.2'];
  const sysroot = await installFromConda(`sysroot_linux-${platform}`, '2.39');
  const glibc = join(sysroot, `../${machine()}-conda-linux-gnu/sysroot/lib64`);
  const libstdcxx = join(await installFromConda('libstdcxx', 16), '../lib');
  return [join(glibc, loader), '--library-path', `${glibc}:${libstdcxx}`];
}
