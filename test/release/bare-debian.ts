/** Builds and caches a minimal bootable Debian with apt and systemd, using this machine's apt mirror. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

/** The cache directory that test/vm/guest.sh also uses. */
export const GUEST_CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'mesoctl-vm');
/** The release of this machine. Its mirror also serves the others. */
export const SUITE = 'bookworm';

/**
 * Resolves with the root directory of a minimal Debian plus `packages`. Do not modify it. Requires root and mmdebstrap.
 */
export async function bareDebian(packages: readonly string[] = [], suite = SUITE): Promise<string> {
  const directory = join(GUEST_CACHE, [suite, ...packages].join('+'));
  if (existsSync(directory)) return directory;
  const mirror = await findDebianMirror();
  mkdirSync(GUEST_CACHE, { recursive: true });
  const fresh = mkdtempSync(`${directory}.`);
  chmodSync(fresh, 0o755);
  try {
    await execa('mmdebstrap', [
      '--variant=apt',
      `--include=${['systemd-sysv', ...packages].join(',')}`,
      suite,
      fresh,
      mirror,
    ]);
    renameSync(fresh, directory);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
  return directory;
}

/** Resolves with the URL from which this machine's apt installs Debian's packages. */
export async function findDebianMirror(): Promise<string> {
  const targets = await execa('apt-get', [
    'indextargets',
    '--format',
    '$(REPO_URI)',
    `Codename: ${SUITE}`,
    'Origin: Debian',
  ]);
  const [mirror] = targets.stdout.split('\n');
  if (!mirror) throw new Error(`apt has no mirror for Debian ${SUITE}. Run apt-get update`);
  return mirror;
}
