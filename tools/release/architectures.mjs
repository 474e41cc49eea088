// The release architectures, by Node's names, and their toolchains.
import { spawnSync } from 'node:child_process';
import { ReleaseError } from './shell.mjs';

export const ARCHITECTURES = {
  x64: { debian: 'amd64', compiler: 'x86_64-linux-gnu-gcc', strip: 'x86_64-linux-gnu-strip' },
  arm64: { debian: 'arm64', compiler: 'aarch64-linux-gnu-gcc', strip: 'aarch64-linux-gnu-strip' },
};

const CROSS_PACKAGES = {
  x64: 'gcc-x86-64-linux-gnu libc6-dev-amd64-cross',
  arm64: 'gcc-aarch64-linux-gnu libc6-dev-arm64-cross',
};

/** Reports all missing Debian packages together, before the build starts. */
export function requireTools(architectures, kinds) {
  if (process.platform !== 'linux' || !Object.hasOwn(ARCHITECTURES, process.arch))
    throw new ReleaseError('building a release requires Debian on x64 or arm64');
  const packagesOf = new Map([
    ['tar', 'tar'],
    ['gzip', 'gzip'],
  ]);
  if (kinds.includes('deb')) packagesOf.set('dpkg-deb', 'dpkg');
  if (kinds.includes('libraries')) packagesOf.set('python3', 'python3-venv');
  for (const name of architectures)
    packagesOf.set(ARCHITECTURES[name].compiler, name === process.arch ? 'gcc libc6-dev' : CROSS_PACKAGES[name]);
  const missing = [...packagesOf].filter(([program]) => spawnSync(program, ['--version']).status !== 0);
  if (missing.length > 0)
    throw new ReleaseError(
      `required build tools are missing. Run: apt-get install ${missing.map(([, packages]) => packages).join(' ')}`,
    );
  // Debian's packages are too old. The POMs check the versions.
  if (kinds.includes('libraries') && spawnSync('mvn', ['--version']).status !== 0)
    throw new ReleaseError('cannot run mvn to build the jars. Put JDK 25 and Maven 3.10 on the PATH');
}
