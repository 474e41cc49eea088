/** The version and build time of this installation. */
import { readFileSync, statSync } from 'node:fs';

// These relative paths work from both dist/base/system and src/base/system.
const PACKAGE_FILE = new URL('../../../package.json', import.meta.url);
const COMMIT_FILE = new URL('../../../dist/commit', import.meta.url);

/** Returns the mesoctl version from package.json plus the build commit, such as `0.1.0+650408f`. */
export function readProductVersion(): string {
  const text = readFileSync(PACKAGE_FILE, 'utf8');
  const version = String((JSON.parse(text) as { readonly version?: unknown }).version);
  const commit = readCommit();
  return commit === '' ? version : `${version}+${commit}`;
}

function readCommit(): string {
  try {
    return readFileSync(COMMIT_FILE, 'utf8').trim();
  } catch {
    return '';
  }
}

/** The build time is the mtime of dist/commit, or of package.json if there is no build. */
export const BUILT_AT = (statSync(COMMIT_FILE, { throwIfNoEntry: false }) ?? statSync(PACKAGE_FILE)).mtime;
