/** The least Debian that boots: apt and systemd. Made once, from the mirror of this machine. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

/** That of test/vm/guest.sh. */
export const GUEST_CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'mesoctl-vm');
const SUITE = 'bookworm';

/** With `packages` besides. Needs root and mmdebstrap. Resolves with its root directory, which must not be changed. */
export async function bareDebian(packages: readonly string[] = []): Promise<string> {
  const directory = join(GUEST_CACHE, [SUITE, ...packages].join('+'));
  if (existsSync(directory)) return directory;
  const targets = await execa('apt-get', [
    'indextargets',
    '--format',
    '$(REPO_URI)',
    `Codename: ${SUITE}`,
    'Origin: Debian',
  ]);
  const [mirror] = targets.stdout.split('\n');
  if (!mirror) throw new Error(`apt knows no mirror of Debian ${SUITE}: apt-get update`);
  mkdirSync(GUEST_CACHE, { recursive: true });
  const fresh = mkdtempSync(`${directory}.`);
  chmodSync(fresh, 0o755);
  try {
    await execa('mmdebstrap', [
      '--variant=apt',
      `--include=${['systemd-sysv', ...packages].join(',')}`,
      SUITE,
      fresh,
      mirror,
    ]);
    renameSync(fresh, directory);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
  return directory;
}
