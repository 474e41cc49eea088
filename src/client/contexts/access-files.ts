/** Reads the files needed to access a secured cluster: the CA certificates and the token. */
import { statSync } from 'node:fs';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { sh, shellQuote } from '../../base/text/shell-word.js';
import { extractCertificates } from '../../security/certificates/pem.js';
import { normalizePastedToken } from '../../security/tokens/pasted.js';
import { type Access, bearer } from '../access.js';
import type { ClusterContext } from './contexts.js';

export interface CredentialFile {
  readonly path: string;
  /** The setting that names the file, for error messages. */
  readonly origin: string;
}

interface CredentialFiles {
  readonly ca?: CredentialFile | undefined;
  readonly token?: CredentialFile | undefined;
  readonly login?: ClusterContext | undefined;
  /** CA certificates to use if no CA file is configured. */
  readonly known?: Access['authorities'] | undefined;
}

const ACCESS_TOKEN = /^mct_[\w-]+\.[\w-]+$/;

/** Loads the CA certificates and the token, and reloads each when it changes. Throws BAD_INPUT with a suggested fix. */
export function loadAccessFromFiles({ ca, known, login, token }: CredentialFiles): Access {
  if (ca === undefined && known === undefined)
    throw new MesoError('BAD_INPUT', `${token?.origin} is set, but no CA is configured to verify the masters`, {
      suggestions: ['MESOCTL_CA_FILE=ca.pem', 'mesoctl login HOST:PORT'],
    });
  const fixes = [login === undefined ? 'mesoctl login HOST:PORT' : sh`mesoctl login -c ${login.name}`];
  const readAuthorities = ca && reloadOnChange(ca.path, () => readCaBundle(ca.path, ca.origin, fixes));
  return {
    get authorities() {
      return readAuthorities?.() ?? known;
    },
    authorization: token && reloadOnChange(token.path, () => bearer(readToken(token.path, token.origin, fixes))),
  };
}

/**
 * Returns a warning if the token file is world-readable. The token is still used, because scripts often create such
 * files.
 */
export function tokenPermissionWarning(path: string): string | undefined {
  // On Windows the file mode always appears world-readable.
  if (process.platform === 'win32') return undefined;
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined || !found.isFile() || (found.mode & 0o004) === 0) return undefined;
  return `The token in ${path} is world-readable. To fix this: chmod 600 ${shellQuote(path)}`;
}

/** Reads PEM certificates. `origin` is the setting that named the file, for BAD_INPUT errors. */
export function readCaBundle(path: string, origin: string, suggestions: readonly string[] = []): readonly string[] {
  const authorities = extractCertificates(readNamed(path, origin, suggestions));
  if (authorities.length > 0) return authorities;
  throw new MesoError('BAD_INPUT', `${origin}: ${path} contains no PEM certificate`, { suggestions });
}

function readToken(path: string, origin: string, suggestions: readonly string[]): string {
  const token = normalizePastedToken(readNamed(path, origin, suggestions));
  const problem = validateAccessToken(token);
  if (problem !== undefined) throw new MesoError('BAD_INPUT', `${origin}: ${path} ${problem}`, { suggestions });
  return token;
}

/**
 * Returns why `text` is not an access token, or undefined if it is well formed. Never quotes the text, which may be
 * another secret.
 */
export function validateAccessToken(text: string): string | undefined {
  if (text.startsWith('mcj_')) return 'contains a join token instead of an access token';
  return ACCESS_TOKEN.test(text) ? undefined : 'contains no access token (mct_...)';
}

function readNamed(path: string, origin: string, suggestions: readonly string[]): string {
  try {
    return readTextFileSync(path);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `${origin}: ${getErrorMessage(error)}`, {
      cause: error,
      details: { file: path },
      suggestions,
    });
  }
}

/** Caches `read()` until the file is modified, so that a long-running command picks up a new login. */
function reloadOnChange<Value>(path: string, read: () => Value): () => Value {
  let value = read();
  let version = versionOf(path);
  return () => {
    try {
      const now = versionOf(path);
      if (now !== undefined && now !== version) [value, version] = [read(), now];
    } catch {
      // Keeps the previous value, because the file may be in the middle of a rewrite. The next call tries again.
    }
    return value;
  };
}

/**
 * Returns the modification time of a regular file. Returns undefined for a missing path or any other type, such as a
 * pipe, which can be read only once.
 */
function versionOf(path: string): number | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  return found?.isFile() ? found.mtimeMs : undefined;
}
